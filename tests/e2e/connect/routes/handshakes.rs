//! The cost of a new TLS connection, as `openssl` sees it.
use std::process::{Command, Stdio};

use super::site::{HTTPS_PORT, Site, assert_contains};
use crate::support::programs::installed;
use crate::support::words;

fn handshake(site: &Site, options: &str) -> String {
    let address = format!("{}:{HTTPS_PORT}", site.cluster.nodes[0].ip);
    let output = Command::new("openssl")
        .args(words(
            "s_client -msg -verify_return_error -servername shop.localhost",
        ))
        .args(["-connect", &address, "-CAfile"])
        .arg(site.file("ca.pem"))
        .args(words(options))
        .stdin(Stdio::null())
        .output()
        .unwrap();
    assert!(output.status.success(), "{options}: {output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}

#[test]
fn each_client_sends_one_hello_and_gets_a_certificate_with_p256() {
    if !installed(&["openssl"]) {
        return;
    }
    let Some(site) = Site::start(1) else { return };
    site.create("web", "test_http3", "--route shop.localhost");
    site.serving(&["shop.localhost"]);

    // The first line has the groups of browsers. `openssl` sends a key only for its first group.
    for options in [
        "-groups X25519:P-256:P-384",
        "-groups P-256:X25519:P-384",
        "-groups P-384",
        "-groups X25519:P-256:P-384 -tls1_2",
    ] {
        let printed = handshake(&site, options);
        assert_eq!(printed.matches(", ClientHello").count(), 1, "{options}");
        assert_contains(&printed, "Server public key is 256 bit");
    }
}
