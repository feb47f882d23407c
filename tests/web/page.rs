//! The page of DockerCoins in a real browser: it draws its chart and shows a speed, logs no error,
//! and sends no request to another host.
use std::time::{Duration, Instant};

use fantoccini::Locator;
use serde_json::Value;

use crate::browser::{Driver, read_log, text_of};
use crate::support::programs::installed;
use crate::support::{Cluster, TIMEOUT, deploy_dockercoins, wait_until};

/// Reads the number in `Current mining speed: ~3.3 hashes/second`.
fn parse_speed(text: &str) -> Option<f64> {
    text.strip_prefix("Current mining speed: ~")?
        .strip_suffix(" hashes/second")?
        .parse()
        .ok()
}

#[test]
fn the_page_shows_the_speed_and_uses_no_other_host() {
    if !installed(&["chromedriver", "chromium"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    deploy_dockercoins(node);
    wait_until("the page answers", || {
        node.http(8000, "/json")
            .is_some_and(|(status, _)| status == 200)
    });

    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(check_page(&format!("http://{}:8000/", node.ip)));
}

async fn check_page(page: &str) {
    let home = tempfile::tempdir().unwrap();
    let driver = Driver::start(home.path());
    let browser = driver.open_browser(&[]).await;
    browser.goto(page).await.unwrap();
    let url = browser.current_url().await.unwrap();
    assert!(url.path().ends_with("/index.html"), "{url}");

    let deadline = Instant::now() + TIMEOUT;
    let mut shown = text_of(&browser, "#speed").await;
    while parse_speed(&shown).is_none_or(|speed| speed <= 0.0) {
        assert!(
            Instant::now() < deadline,
            "the page shows no speed: '{shown}'"
        );
        tokio::time::sleep(Duration::from_millis(200)).await;
        shown = text_of(&browser, "#speed").await;
    }
    browser
        .find(Locator::Css("canvas"))
        .await
        .expect("the page has a chart");

    for entry in read_log(&browser, "browser").await {
        assert_ne!(entry["level"], "SEVERE", "{entry}");
    }
    for entry in read_log(&browser, "performance").await {
        if let Some(url) = requested_url(&entry) {
            // The browser loads such pages in its first tab.
            let is_internal = ["chrome://", "chrome-untrusted://", "data:"]
                .iter()
                .any(|scheme| url.starts_with(scheme));
            assert!(
                is_internal || url.starts_with(page),
                "a request to another host: {url}"
            );
        }
    }
    browser.close().await.unwrap();
}

/// The URL in an entry of the performance log, if the entry is about a request.
fn requested_url(entry: &Value) -> Option<String> {
    let event: Value = serde_json::from_str(entry["message"].as_str()?).ok()?;
    let message = &event["message"];
    if message["method"] != "Network.requestWillBeSent" {
        return None;
    }
    Some(message["params"]["request"]["url"].as_str()?.to_owned())
}
