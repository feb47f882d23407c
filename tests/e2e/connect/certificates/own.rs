//! The certificates that users add.
use std::path::Path;

use super::site::{
    ECDSA, HTTPS_PORT, Pair, SHOP, create_site, inspect, local_root, serves, wait_for_line,
    wait_until_served,
};
use crate::support::programs::{installed, output, run_command};
use crate::support::{Cluster, quote, wait_until};

#[test]
fn an_own_certificate_wins_and_is_replaced_without_a_gap() {
    if !installed(&["curl", "openssl"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    create_site(node, &["*.example.com", "shop.test"]);
    wait_until_served(node, "shop.test", &local_root(&cluster));

    let names = "DNS:*.Example.com,DNS:shop.test";
    let old = Pair::create(&cluster, "old", "rsa:2048", names);
    let new = Pair::create(&cluster, "new", ECDSA, names);
    for key in [&old.key, &new.key] {
        // Other tests use keys in the format PKCS #8.
        let traditional = output(&format!("openssl pkey -traditional -in {}", quote(key)));
        std::fs::write(key, traditional).unwrap();
    }
    node.ok(&old.add_command());
    wait_until_served(node, SHOP, &old.cert);
    assert!(serves(node, "shop.test", &old.cert));

    std::thread::scope(|scope| {
        scope.spawn(|| node.ok(&new.add_command()));
        wait_until("the old one is gone", || !serves(node, SHOP, &old.cert));
        assert!(serves(node, SHOP, &new.cert));
    });

    let warning = String::from_utf8(node.cli("cert rm mine").stderr).unwrap();
    assert!(
        warning.contains("*.example.com has no valid certificate"),
        "{warning}"
    );
    wait_until_served(node, "shop.test", &local_root(&cluster));
    assert!(!serves(node, SHOP, &new.cert));
}

#[test]
fn an_automatic_certificate_replaces_an_expired_one() {
    if !installed(&["openssl", "faketime"]) {
        return;
    }
    let mut cluster = Cluster::new();
    let pair = Pair::create(&cluster, "own", ECDSA, "DNS:shop.test");
    cluster.nodes[0].ok(&pair.add_command());
    create_site(&cluster.nodes[0], &["shop.test"]);
    cluster.nodes[0].kill();

    cluster.nodes[0].clock_offset = Some("+31d");
    let node = &cluster.nodes[0];
    node.ok("start");
    wait_for_line(node, "mine", "expired");
    wait_for_line(node, "shop.test", "valid");

    let automatic = inspect(node, "shop.test");
    let client = format!(
        "openssl s_client -servername shop.test -connect {}:{HTTPS_PORT}",
        node.ip
    );
    wait_until("the node sends the automatic certificate", || {
        run_command(&client)
            .out
            .contains(automatic["chain"].as_str().unwrap())
    });
}

#[test]
fn unusable_certificates_are_refused() {
    if !installed(&["openssl"]) {
        return;
    }
    let cluster = Cluster::new();
    let good = Pair::create(&cluster, "good", ECDSA, "DNS:a.test");
    let nameless = Pair::create(&cluster, "nameless", ECDSA, "IP:10.0.0.1");
    let mixed = |cert: &Path, key: &Path| Pair {
        cert: cert.into(),
        key: key.into(),
    };

    for (pair, expected) in [
        (mixed(&good.cert, &nameless.key), "does not belong"),
        (mixed(&good.key, &good.key), "invalid certificate"),
        (mixed(&good.cert, &good.cert), "invalid private key"),
        (mixed(Path::new("/dev/zero"), &good.key), "invalid file"),
        (
            Pair::create(&cluster, "weak", "rsa:1024", "DNS:a.test"),
            "invalid private key",
        ),
        (Pair::for_years(&cluster, SHOP, 2001, 2002), "expired"),
        (Pair::for_years(&cluster, SHOP, 2201, 2202), "not valid yet"),
        (nameless, "names no host"),
        (
            Pair::create(&cluster, "wide", ECDSA, "DNS:*.localhost"),
            "names no host",
        ),
        (
            Pair::create(
                &cluster,
                "client",
                ECDSA,
                "DNS:a.test -addext extendedKeyUsage=clientAuth",
            ),
            "not for servers",
        ),
    ] {
        let error = cluster.nodes[0].refused(&pair.add_command());
        assert!(error.contains(expected), "{expected}: {error}");
    }
    assert!(cluster.nodes[0].rows("cert ls").is_empty());
}

#[test]
fn a_chain_with_a_foreign_intermediate_is_accepted_with_a_warning() {
    if !installed(&["openssl"]) {
        return;
    }
    let cluster = Cluster::new();
    let pair = Pair::create(
        &cluster,
        "own",
        ECDSA,
        "DNS:a.test,DNS:b.test,DNS:c.test,DNS:d.test",
    );
    let other = Pair::create(&cluster, "other", ECDSA, "DNS:other.test");
    let [leaf, foreign] =
        [&pair.cert, &other.cert].map(|path| std::fs::read_to_string(path).unwrap());

    for (issuer, is_warned) in [(&leaf, false), (&foreign, true)] {
        std::fs::write(&pair.cert, format!("\u{feff}{leaf}{issuer}")).unwrap();
        let output = cluster.nodes[0].cli(&pair.add_command());
        assert!(output.status.success(), "{output:?}");
        assert_eq!(
            String::from_utf8_lossy(&output.stderr).contains("its issuer"),
            is_warned
        );
    }
    wait_for_line(&cluster.nodes[0], "mine", "a.test, b.test and 2 more");
}
