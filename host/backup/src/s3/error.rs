//! Explains the errors of a bucket in one line.
use std::io;

use minicloud_node_transport::identity::explain_untimely_server;
use object_store::Error;

/// The kind of the error of a server that asks to try again later.
pub(super) const BUSY: io::ErrorKind = io::ErrorKind::ResourceBusy;
/// The kind of the error of a request that got no complete answer.
pub(super) const UNREACHABLE: io::ErrorKind = io::ErrorKind::NotConnected;

/// The error code of S3 for a request whose signature has a wrong time.
const CLOCK_SKEW_CODE: &str = "RequestTimeTooSkewed";
const CHECK_CREDENTIALS: &str =
    "check the credentials in AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or in the AWS profile";

/// Shortens an error of the object store. The original repeats each cause, and contains the whole
/// response.
pub fn explain(error: io::Error) -> io::Error {
    let text = error.to_string();
    let store_error = error.get_ref().and_then(|inner| inner.downcast_ref());
    let status = match store_error {
        Some(Error::NotFound { .. }) => Some(404),
        Some(Error::PermissionDenied { .. } | Error::Unauthenticated { .. }) => Some(403),
        _ => status(&text),
    };

    let (code, reason) = (element(&text, "Code"), reason(&text));
    let (kind, line) = match status {
        Some(404) => (
            io::ErrorKind::NotFound,
            "the bucket or the object does not exist".to_owned(),
        ),
        Some(403) if code.as_deref() == Some(CLOCK_SKEW_CODE) => (
            io::ErrorKind::Other,
            "the server refuses the request, because its clock differs from that of this machine by more than 15 minutes; check 'date -u', and correct the clock".to_owned(),
        ),
        Some(401 | 403) if blames_credentials(&text) => (
            io::ErrorKind::PermissionDenied,
            format!("access denied{reason}; {CHECK_CREDENTIALS}"),
        ),
        Some(401 | 403) => (
            io::ErrorKind::PermissionDenied,
            format!("access denied{reason}"),
        ),
        Some(status @ (408 | 429 | 500 | 502..=599)) => {
            (BUSY, format!("the server answers {status}{reason}"))
        }
        Some(status) => (
            io::ErrorKind::Other,
            format!("the server answers {status}{reason}"),
        ),
        None if store_error.is_some() && code.is_none() => (UNREACHABLE, first_cause(&error)),
        None => (io::ErrorKind::Other, first_cause(&error) + &reason),
    };
    io::Error::new(kind, line)
}

pub(crate) fn explained(error: Error) -> io::Error {
    explain(io::Error::other(error))
}

/// Whether the bucket exists, and lacks the object.
pub(crate) fn is_missing(error: &Error) -> bool {
    matches!(error, Error::NotFound { .. }) && !error.to_string().contains("NoSuchBucket")
}

/// Finds the HTTP status in the text of an error. Its type is private to the library.
pub(super) fn status(text: &str) -> Option<u16> {
    let (_, rest) = text.split_once("status code: ")?;
    rest.get(..3)?.parse().ok()
}

/// A quota that is used up has the same status, and with some servers the same code.
fn blames_credentials(text: &str) -> bool {
    let message = element(text, "Message").unwrap_or_default().to_lowercase();
    match element(text, "Code").as_deref() {
        None | Some("InvalidAccessKeyId" | "SignatureDoesNotMatch" | "ExpiredToken") => true,
        Some("AccessDenied") => message.is_empty() || message.starts_with("access denied"),
        Some(_) => false,
    }
}

/// The code and the message of a response in parentheses, or nothing.
fn reason(text: &str) -> String {
    let parts = ["Code", "Message"].map(|name| element(text, name));
    match Vec::from_iter(parts.into_iter().flatten()).join(": ") {
        reason if reason.is_empty() => reason,
        reason => format!(" ({:.300})", reason.trim_end_matches('.')),
    }
}

/// The text of an XML element, on one line.
fn element(text: &str, name: &str) -> Option<String> {
    let (_, rest) = text.split_once(&format!("<{name}>"))?;
    let (content, _) = rest.split_once('<')?;
    let words = content.split(|letter: char| letter.is_whitespace() || letter.is_control());
    let mut line = Vec::from_iter(words.filter(|word| !word.is_empty())).join(" ");
    for (entity, letter) in [
        ("&apos;", "'"),
        ("&#39;", "'"),
        ("&quot;", "\""),
        ("&#34;", "\""),
        ("&lt;", "<"),
        ("&gt;", ">"),
        ("&amp;", "&"),
    ] {
        line = line.replace(entity, letter);
    }
    (!line.is_empty()).then_some(line)
}

fn first_cause(error: &io::Error) -> String {
    let mut cause: &dyn std::error::Error = error;
    while let Some(next) = cause.source() {
        cause = next;
    }
    let text = cause.to_string();
    let mut text = explain_untimely_server(&text).unwrap_or(text);
    text.truncate(text.find(": <").unwrap_or(text.len()));
    text
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use rustls::CertificateError::ExpiredContext;
    use rustls::pki_types::UnixTime;

    use super::*;

    fn line(error: Error) -> String {
        explain(io::Error::other(error)).to_string()
    }

    #[test]
    fn errors_that_a_wrong_clock_causes_name_it() {
        let day = |number: u64| UnixTime::since_unix_epoch(Duration::from_secs(number * 86_400));
        let expired = rustls::Error::InvalidCertificate(ExpiredContext {
            time: day(9),
            not_after: day(6),
        });
        let error = line(Error::Generic {
            store: "S3",
            source: io::Error::other(expired).into(),
        });
        assert!(error.contains("3 days ago by the clock"), "{error}");

        let denied = |code: &str| {
            line(Error::PermissionDenied {
                path: "backup".into(),
                source: format!("403 Forbidden: <Code>{code}</Code>").into(),
            })
        };
        assert!(denied(CLOCK_SKEW_CODE).contains("correct the clock"));
        assert!(denied("AccessDenied").contains("check the credentials"));
    }
}
