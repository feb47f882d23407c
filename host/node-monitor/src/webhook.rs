//! Fits a message to the service behind the URL of the webhook.
use minicloud_core::time::Timestamp;
use reqwest::Url;
use serde_json::{Value, json};

use crate::post::{Failure, Poster};

const JSON: &str = "application/json";
/// The domains of the workflows and connectors of Microsoft Teams.
const TEAMS: [&str; 3] = [
    ".logic.azure.com",
    ".api.powerplatform.com",
    ".webhook.office.com",
];

/// The message that a new webhook gets at once.
pub fn test_message(cluster: &str, now: Timestamp) -> Value {
    let text =
        format!("This is a test. The minicloud cluster {cluster} will report its problems here.");
    json!({
        "status": "test",
        "cluster": cluster,
        "at_ms": now,
        "kind": "test",
        "subject": "cluster",
        "name": "",
        "severity": null,
        "summary": text,
        "advice": null,
        "text": text,
        "content": text,
        "allowed_mentions": { "parse": [] },
    })
}

/// `message` is the test message, or the body of a notice.
pub async fn send(poster: &Poster, url: &Url, message: Value) -> Result<(), Failure> {
    let (content_type, body) = fitted(url, message);
    poster.post(url, content_type, body.into()).await
}

fn fitted(url: &Url, mut message: Value) -> (&'static str, String) {
    let host = url.host_str().unwrap_or_default();
    let plain = message["content"].as_str().unwrap_or_default().to_owned();

    // Google Chat refuses unknown fields, and takes `<users/all>` for a mention.
    if host == "chat.googleapis.com" {
        return (
            JSON,
            json!({ "text": plain.replace('<', "<\u{200b}") }).to_string(),
        );
    }
    // ntfy shows the body as it is.
    if host.starts_with("ntfy.") {
        return ("text/plain; charset=utf-8", plain);
    }

    // Without a card, Teams answers with 202 and shows nothing. Other workflows there may read the usual fields.
    if TEAMS.iter().any(|domain| host.ends_with(domain)) {
        message["type"] = "message".into();
        message["attachments"] = json!([{
            "contentType": "application/vnd.microsoft.card.adaptive",
            "content": {
                "type": "AdaptiveCard",
                "version": "1.2",
                "body": [{ "type": "RichTextBlock", "inlines": [{ "type": "TextRun", "text": plain }] }],
            },
        }]);
    }
    (JSON, message.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_service_gets_a_body_that_it_shows() {
        let message = test_message("c", Timestamp(1));
        let body = |url: &str| fitted(&url.parse().unwrap(), message.clone()).1;
        let json = |url| serde_json::from_str::<Value>(&body(url)).unwrap();

        assert_eq!(json("https://chat.example.com/hooks/a"), message);
        assert_eq!(
            json("https://chat.googleapis.com/v1/spaces/a"),
            json!({ "text": message["text"] })
        );
        assert_eq!(body("https://ntfy.example.com/topic"), message["text"]);

        let teams = json("https://prod-1.westeurope.logic.azure.com:443/workflows/a");
        let card = &teams["attachments"][0]["content"];
        assert_eq!(card["body"][0]["inlines"][0]["text"], message["text"]);
        assert_eq!([&teams["type"], &teams["status"]], ["message", "test"]);
    }
}
