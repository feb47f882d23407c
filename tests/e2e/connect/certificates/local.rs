//! The authority for local names.
use rcgen::{CertificateParams, Issuer, KeyPair};

use super::keys::stolen_keys;
use super::site::{create_site, inspect, local_root, wait_until_served};
use crate::support::programs::{installed, run_with_input};
use crate::support::{Cluster, quote};

#[test]
fn local_names_are_signed_and_the_root_is_valid_for_nothing_else() {
    if !installed(&["curl", "openssl"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let root = local_root(&cluster);
    let hosts = [
        "localhost",
        "a.localhost",
        "*.apps.test",
        "a.internal",
        "a.local",
        "a.home.arpa",
        "a.example",
        "a.invalid",
    ];
    create_site(node, &hosts);
    for host in hosts {
        wait_until_served(node, &host.replace('*', "any"), &root);
    }

    let verify = |options: &str, pem: &str| {
        let command = format!("openssl verify {options} -CAfile {}", quote(&root));
        let outcome = run_with_input(&command, pem.as_bytes());
        outcome.out + &outcome.err
    };
    let leaf = inspect(node, "a.localhost");
    assert_eq!(
        verify(
            "-x509_strict -purpose sslserver",
            leaf["chain"].as_str().unwrap()
        ),
        "stdin: OK\n"
    );

    let old_root = node.ok("cert ca");
    node.ok("cert rm local-authority");
    let new_root = node.ok("cert ca");
    assert_ne!(new_root, old_root);
    wait_until_served(node, "a.localhost", &local_root(&cluster));

    // Even a thief of the key can sign only local names.
    let key = KeyPair::try_from(stolen_keys(node)["local-authority"].as_slice()).unwrap();
    let thief = Issuer::from_ca_cert_pem(&new_root, key).unwrap();
    for (name, expected) in [
        ("other.test", "OK"),
        ("bank.example.com", "permitted subtree violation"),
        ("a.contest", "permitted subtree violation"),
        ("192.0.2.1", "excluded subtree violation"),
        ("2001:db8::1", "excluded subtree violation"),
    ] {
        let params = CertificateParams::new(vec![name.to_owned()]).unwrap();
        let forged = params
            .signed_by(&KeyPair::generate().unwrap(), &thief)
            .unwrap();
        let verdict = verify("", &forged.pem());
        assert!(verdict.contains(expected), "{name}: {verdict}");
    }
}
