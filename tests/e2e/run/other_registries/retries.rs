//! Registries and token servers that are busy or fail.
use std::collections::BTreeSet;
use std::time::Duration;

use super::stand_in::{Answer, StandIn};
use super::{User, assert_contains, component};

const USES_EXISTING: &str = "using the image that has this name on this node";

#[test]
fn every_request_of_a_push_and_a_pull_is_repeated() {
    let user = User::new();
    let registry = StandIn::start(&user);
    let image = registry.image("v1");
    user.ok(&format!("tag rng {image}"));

    let mut seen = BTreeSet::new();
    registry.rule(move |request| {
        let kind: String = request.line.chars().take("GET /v2/app/b".len()).collect();
        let status = [429, 500, 502, 503][seen.len() % 4];
        seen.insert(kind).then(|| Answer::new(status))
    });
    user.ok(&format!("push {image}"));
    assert_eq!(registry.requests("PUT /v2/app/manifests").len(), 2);

    registry.add_component("v1", &component("test_lifecycle"));
    user.ok(&format!("pull {image}"));
    assert_eq!(registry.requests("GET /v2/app/blobs").len(), 2);
}

#[test]
fn retry_after_is_honoured_and_the_attempts_are_limited() {
    let user = User::new();
    let registry = StandIn::start(&user);
    registry.add_component("v1", &component("rng"));
    let pull = format!("pull {}", registry.image("v1"));

    let mut busy = Some(Answer::new(429).header("retry-after", "5"));
    registry.rule(move |_| busy.take());
    assert_contains(&user.ok(&pull), &["status 429; trying again in 5 s"]);
    let requests = registry.requests("GET");
    assert!(requests[1].at - requests[0].at >= Duration::from_secs(5));

    let limit = r#"{"errors":[{"code":"TOOMANYREQUESTS","message":"pull\nless\u001b"}]}"#;
    registry.rule(move |_| Some(Answer::new(429).header("retry-after", "3600").body(limit)));
    assert_contains(
        &user.refused(&pull),
        &["status 429 (pull less); try again in 3600 s"],
    );
    assert_eq!(registry.requests("").len(), 1);

    registry.rule(|_| Some(Answer::new(500)));
    assert_contains(&user.refused(&pull), &["status 500"]);
    assert_eq!(registry.requests("").len(), 5);

    registry.rule(|_| Some(Answer::new(404)));
    assert_contains(&user.refused(&pull), &["no such image"]);
    assert_eq!(registry.requests("").len(), 1);
}

#[test]
fn a_node_uses_its_image_while_the_registry_fails() {
    let user = User::new();
    let (registry, tokens) = (StandIn::start(&user), StandIn::start(&user));
    let image = registry.image("v1");
    user.ok(&format!("tag rng {image}"));
    registry.add_component("v1", &component("test_lifecycle"));
    let create = format!("service create --replicas 0 {image}");

    for status in [429, 500] {
        registry.rule(move |_| Some(Answer::new(status)));
        assert_contains(&user.ok(&create), &[USES_EXISTING]);
    }

    // Only the download of the newer image is refused.
    for limited in ["GET /v2/app/manifests", "GET /v2/app/blobs"] {
        registry.rule(move |request| {
            let answer = Answer::new(429).header("retry-after", "3600");
            request.line.starts_with(limited).then_some(answer)
        });
        assert_contains(&user.ok(&create), &[USES_EXISTING]);
    }

    let challenge = format!(r#"Bearer realm="http://{}/token""#, tokens.address);
    registry.rule(move |_| Some(Answer::new(401).header("www-authenticate", &challenge)));
    for status in [200, 404, 429, 503] {
        tokens.rule(move |_| Some(Answer::new(status).body("<html>")));
        assert_contains(&user.ok(&create), &[USES_EXISTING]);
    }

    registry.rule(|_| Some(Answer::new(404)));
    assert_contains(&user.refused(&create), &["no such image"]);
}

#[test]
fn a_download_continues_where_its_connection_broke() {
    let user = User::new();
    let registry = StandIn::start(&user);
    let content = component("test_lifecycle");
    registry.add_component("v1", &content);

    // Seven connections are more than the attempts of a request that makes no progress.
    let step = content.len().div_ceil(7);
    registry.rule(move |request| {
        let range = request.header("range").trim_start_matches("bytes=");
        let start = range.trim_end_matches('-').parse().unwrap_or(0);
        let range = format!("bytes {start}-{}/{}", content.len() - 1, content.len());
        let answer = Answer::new(if start == 0 { 200 } else { 206 })
            .header("content-range", &range)
            .body(&content[start..])
            .cut_after(step.min(content.len() - start));
        request.line.contains("/blobs/").then_some(answer)
    });
    user.ok(&format!("pull {}", registry.image("v1")));
    assert_eq!(registry.requests("GET /v2/app/blobs").len(), 7);
}
