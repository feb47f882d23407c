//! Where the private keys are, and what happens when the key that encrypts them is lost.
use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine};
use minicloud_node::manager::seal::SealKeys;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::raft::machine::Machine;
use serde_json::json;

use super::pebble::{Server, is_installed};
use super::site::{
    ECDSA, Pair, SHOP, create_site, local_root, serves, wait_for_line, wait_until_served,
};
use crate::support::programs::{installed, run};
use crate::support::{Cluster, DNS_PORT, Node, quote, wait_until};

/// Stops a manager, and decrypts all private keys with the files in its data directory.
pub(super) fn stolen_keys(manager: &Node) -> BTreeMap<String, Vec<u8>> {
    manager.ok("stop");
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _context = runtime.enter();
    let state = Machine::open(&Env::real(), &manager.data_dir.join("raft"))
        .unwrap()
        .state();
    let seal_key = seal_keys(manager).any().unwrap();

    let mut sealed = Vec::new();
    for row in state.certificates.values() {
        sealed.extend(row.keys().map(|key| (row.name.as_str(), key)));
    }
    let account = &state.acme().unwrap().account;
    sealed.extend(account.iter().map(|account| ("account", &account.key)));

    let mut keys = BTreeMap::new();
    for (name, key) in sealed {
        keys.insert(
            name.to_owned(),
            seal_key.open(key.id, &key.data).unwrap().to_vec(),
        );
    }
    keys
}

fn seal_keys(manager: &Node) -> SealKeys {
    SealKeys::open(&manager.data_dir.join("identity")).unwrap()
}

/// Whether a file in the folder contains the secret part of a P-256 key, as DER or as PEM.
fn contains_key(folder: &Path, pkcs8: &[u8]) -> bool {
    let secret = &pkcs8[48..66];
    // grep reads lines, so the pattern must not contain a line break.
    let piece = secret
        .split(|byte| *byte == b'\n')
        .max_by_key(|piece| piece.len());
    let bytes: String = piece
        .unwrap()
        .iter()
        .map(|byte| format!("\\x{byte:02x}"))
        .collect();
    let pattern = format!("{bytes}|\\Q{}\\E", BASE64_STANDARD.encode(secret));

    let found = run(
        "env",
        &[
            "LC_ALL=C",
            "grep",
            "-rqaP",
            &pattern,
            folder.to_str().unwrap(),
        ],
    );
    assert!(matches!(found.code, Some(0 | 1)), "{found:?}");
    found.code == Some(0)
}

/// Returns the numbers of certificates that the node has had.
fn counts(node: &Node) -> Vec<String> {
    let log = fs::read_to_string(node.data_dir.join("minicloud.log")).unwrap();
    let changes = log
        .lines()
        .filter_map(|line| line.split_once("certificates of this node changed count="));
    changes.map(|(_, count)| count.to_owned()).collect()
}

#[test]
fn only_selected_nodes_have_keys_and_only_in_memory() {
    if !is_installed() {
        return;
    }
    let cluster = Cluster::with_workers(2);
    let [manager, first, second] = &cluster.nodes[..] else {
        unreachable!()
    };
    manager.ok("node update --label-add edge=true node2");
    manager.ok("update --route-nodes edge=true");
    let server = Server::new(&cluster, 100);
    let pebble = server.start(first, &json!({}));
    server.select(manager, "dir");

    // Some tools write the certificate and its key to one file.
    let pair = Pair::create(&cluster, "own", ECDSA, "DNS:own.example.com");
    let both = [&pair.cert, &pair.key].map(|path| fs::read(path).unwrap());
    fs::write(&pair.cert, both.concat()).unwrap();
    manager.ok(&pair.add_command());
    assert!(!manager.ok("cert inspect mine").contains("PRIVATE"));

    create_site(manager, &[SHOP, "own.example.com", "shop.test"]);
    wait_until_served(first, SHOP, &pebble.root);
    wait_until_served(first, "shop.test", &local_root(&cluster));
    assert!(counts(second).is_empty() && counts(manager).is_empty());

    manager.ok("node update --label-rm edge node2");
    manager.ok("node update --label-add edge=true node3");
    wait_until("the first node drops its keys", || {
        counts(first).last().unwrap() == "0"
    });
    wait_until_served(second, "own.example.com", &pair.cert);
    second.log_with("certificates of this node changed");
    assert_eq!(counts(second), ["3"], "all but the authority");

    let keys = stolen_keys(manager);
    assert!(serves(second, SHOP, &pebble.root), "without a manager");
    assert_eq!(keys.len(), 5, "{:?}", keys.keys());
    assert!(contains_key(&pair.key, &keys["mine"]));
    for (name, key) in &keys {
        for node in &cluster.nodes {
            assert!(!contains_key(&node.data_dir, key), "{name} on {}", node.ip);
        }
    }
}

#[test]
fn a_lost_key_is_reported_and_a_backup_has_the_certificates() {
    if !installed(&["curl"]) {
        return;
    }
    let mut cluster = Cluster::new();
    cluster.add_node();
    let (node, restored) = (&cluster.nodes[0], &cluster.nodes[1]);
    create_site(node, &["shop.test"]);
    let root = local_root(&cluster);
    wait_until_served(node, "shop.test", &root);

    let passphrase = cluster.folder().join("passphrase");
    fs::write(&passphrase, "correct horse").unwrap();
    let backup = format!(
        "{} --passphrase-file {}",
        quote(cluster.folder().join("backup")),
        quote(&passphrase)
    );
    node.ok(&format!("backup create {backup}"));
    restored.ok(&format!(
        "init --from-backup {backup} --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}",
        ip = restored.ip
    ));
    wait_until_served(restored, "shop.test", &root);

    node.kill();
    seal_keys(node).remove_all_except(None).unwrap();
    node.ok("start");
    wait_for_line(node, "shop.test", "no reachable manager has the key");
    let error = node.refused(&format!("secret create new {}", quote(&passphrase)));
    assert!(
        error.contains("no reachable manager has the key"),
        "{error}"
    );

    node.ok("cert rm local-authority shop.test");
    wait_until_served(node, "shop.test", &local_root(&cluster));
}
