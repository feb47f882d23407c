//! SHA-512 digests, in the registry and in `minicloud pull`.
use serde_json::json;
use sha2::{Digest, Sha512};

use super::{MANIFEST, Registry, digest, manifest};
use crate::support::guest;

#[test]
fn content_can_have_sha512_digests() {
    let registry = Registry::start();
    check_blobs(&registry);
    check_manifests(&registry);
    check_pull(&registry);
}

fn check_blobs(registry: &Registry) {
    let start =
        |query: &str| registry.send("POST", &format!("/v2/a/blobs/uploads/{query}"), &[], b"");
    let blob = sha512(b"one two");

    // The digest at the end decides, whatever the client has announced.
    for (query, digest, status) in [
        ("", &blob, 201),
        ("?digest-algorithm=sha512", &blob, 201),
        ("?digest-algorithm=sha512", &digest(b"one two"), 201),
        ("?digest-algorithm=sha512", &sha512(b"other"), 400),
    ] {
        let upload = start(query).header("location");
        assert_eq!(registry.send("PATCH", &upload, &[], b"one ").status, 202);
        let response = registry.send("PUT", &format!("{upload}?digest={digest}"), &[], b"two");
        assert_eq!(response.status, status, "{query} {response:?}");
    }
    assert_eq!(start("?digest-algorithm=md5").status, 400);

    let mount = format!("/v2/b/blobs/uploads/?mount={blob}&from=a");
    assert_eq!(registry.send("POST", &mount, &[], b"").status, 201);
    let response = registry.get(&format!("/v2/b/blobs/{blob}"));
    assert_eq!(response.header("docker-content-digest"), blob);
    assert_eq!(response.body, b"one two");
}

fn check_manifests(registry: &Registry) {
    let subject = sha512(b"subject");
    let more = format!(r#","subject":{{"digest":"{subject}","size":7}}"#);
    let content = manifest(&push(registry, b"{}"), 2, &[], &more);
    let digest = sha512(&content);

    assert_eq!(registry.push_manifest("a", &subject, &content).status, 400);
    let response = registry.push_manifest("a", &digest, &content);
    assert_eq!(response.header("docker-content-digest"), digest);

    let path = format!("/v2/a/manifests/{digest}");
    let referrers = || registry.get(&format!("/v2/a/referrers/{subject}")).json();
    assert_eq!(registry.get(&path).body, content);
    assert_eq!(referrers()["manifests"][0]["digest"], digest);

    assert_eq!(registry.send("DELETE", &path, &[], b"").status, 202);
    assert_eq!(referrers()["manifests"], json!([]));
}

fn check_pull(registry: &Registry) {
    let component = std::fs::read(guest("test_lifecycle")).unwrap();
    let descriptor = |media_type: &str, content: &[u8]| json!({"mediaType": media_type, "digest": push(registry, content), "size": content.len()});
    let content = json!({
        "schemaVersion": 2,
        "mediaType": MANIFEST,
        "config": descriptor("application/vnd.wasm.config.v0+json", b"{}"),
        "layers": [descriptor("application/wasm", &component)],
    });
    let content = content.to_string().into_bytes();

    for (separator, reference) in [('@', sha512(&content)), (':', "v1".to_owned())] {
        assert_eq!(
            registry.push_manifest("a", &reference, &content).status,
            201
        );
        let pulled =
            registry.cluster.nodes[0].ok(&format!("pull 127.0.0.1:5000/a{separator}{reference}"));
        assert!(pulled.contains(&digest(&component)[..19]), "{pulled}");
    }
}

/// Pushes a blob in one request and returns its digest.
fn push(registry: &Registry, content: &[u8]) -> String {
    let path = format!("/v2/a/blobs/uploads/?digest={}", sha512(content));
    registry
        .send("POST", &path, &[], content)
        .header("docker-content-digest")
}

fn sha512(content: &[u8]) -> String {
    let mut text = String::from("sha512:");
    for byte in Sha512::digest(content) {
        text.push_str(&format!("{byte:02x}"));
    }
    text
}
