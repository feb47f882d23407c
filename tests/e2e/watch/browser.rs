//! The dashboard in Chromium, with axe-core. The steps are in `web/browser`.
use std::process::Command;

use crate::connect::routes::site::{HTTP_PORT, HTTPS_PORT};
use crate::support::programs::{finish, installed};
use crate::support::{Cluster, in_repository};

#[test]
fn a_visitor_sees_the_cluster_and_changes_it() {
    if !installed(&["chromium", "node"]) {
        return;
    }
    let cluster = Cluster::with_managers(3);

    let mut script = Command::new("node");
    script
        .arg(in_repository("web/browser/check.mjs"))
        .arg(&cluster.nodes[0].program);
    script.args(cluster.nodes.iter().map(|node| &node.data_dir));
    let outcome = finish(script, b"");
    assert_eq!(outcome.code, Some(0), "{}{}", outcome.out, outcome.err);
}

#[test]
fn a_person_signs_in_tries_a_preview_and_works_in_the_dashboard() {
    if !installed(&["chromium", "node"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "update --http-port {HTTP_PORT} --https-port {HTTPS_PORT}"
    ));

    let mut script = Command::new("node");
    script
        .arg(in_repository("web/browser/work.mjs"))
        .arg(&node.program)
        .arg(&node.data_dir);
    let outcome = finish(script, b"");
    assert_eq!(outcome.code, Some(0), "{}{}", outcome.out, outcome.err);
}
