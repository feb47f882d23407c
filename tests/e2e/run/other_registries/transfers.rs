//! The connection to a registry: without root certificates, and with uploads that are slow or stall.
use std::thread::sleep;
use std::time::Duration;

use super::stand_in::StandIn;
use super::{User, assert_contains, component};
use crate::run::corrupt_registry::digest;
use crate::support::quote;

/// More than the sockets of a connection on loopback hold.
const LARGE_BYTES: usize = 8 << 20;

/// Returns the name of an image that has a custom section of this size.
fn build_image(user: &User, registry: &StandIn, padding_bytes: usize) -> String {
    let mut content = component("test_lifecycle");
    content.push(0);
    for shift in [0, 7, 14] {
        content.push((padding_bytes >> shift) as u8 | 0x80);
    }
    content.push((padding_bytes >> 21) as u8);
    content.resize(content.len() + padding_bytes, 0);

    let path = user.cluster.folder().join("padded.wasm");
    std::fs::write(&path, &content).unwrap();
    let image = registry.image("v1");
    user.ok(&format!("service create --replicas 0 {}", quote(&path)));
    user.ok(&format!("tag {} {image}", digest(&content)));
    image
}

fn push_slowly(padding_bytes: usize) {
    let user = User::new();
    let registry = StandIn::start(&user);
    let image = build_image(&user, &registry, padding_bytes);

    registry.read_bodies_with(|stream, body| {
        for piece in body.chunks_mut(body.len().div_ceil(200).max(2_000)) {
            sleep(Duration::from_millis(225));
            stream.read_exact(piece)?;
        }
        Ok(())
    });
    user.ok(&format!("push {image}"));
    assert_eq!(registry.requests("POST").len(), 2, "each blob is sent once");
}

#[test]
fn a_plain_registry_needs_no_root_certificates() {
    let empty = tempfile::tempdir().unwrap();
    let user = User::with_variables(&[
        ("SSL_CERT_FILE", "/dev/null"),
        ("SSL_CERT_DIR", empty.path().to_str().unwrap()),
    ]);
    let registry = StandIn::start(&user);
    let image = registry.image("v1");

    user.ok(&format!("tag rng {image}"));
    user.ok(&format!("push {image}"));
    user.ok(&format!("pull {image}"));
}

#[test]
#[ignore = "takes 45 s"]
fn a_slow_upload_of_a_large_component_succeeds() {
    push_slowly(LARGE_BYTES);
}

#[test]
#[ignore = "takes 45 s"]
fn a_slow_upload_that_fits_into_the_sockets_succeeds() {
    push_slowly(600 << 10);
}

#[test]
#[ignore = "takes 35 s"]
fn an_upload_that_stalls_fails() {
    let user = User::new();
    let registry = StandIn::start(&user);
    let image = build_image(&user, &registry, LARGE_BYTES);

    // The push succeeds if it is still waiting when the stall ends.
    registry.read_bodies_with(|stream, body| {
        if body.len() > LARGE_BYTES {
            sleep(Duration::from_secs(90));
        }
        stream.read_exact(body)
    });
    let error = user.refused(&format!("push {image}"));
    assert_contains(&error, &["cannot reach the registry", "it does not answer"]);
}
