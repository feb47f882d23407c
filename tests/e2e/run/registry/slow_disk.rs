//! The registry on a slow disk. `strace` holds up the system calls of its node.
use std::process::Command;
use std::thread;

use rustix::process::Signal;

use super::Registry;
use crate::support::programs::{Background, installed, output, skip};
use crate::support::quote;

const REPOSITORY: &str = "slow";

#[test]
fn a_pull_is_answered_while_a_push_waits_for_the_disk() {
    if !installed(&["strace"]) {
        return;
    }

    let registry = Registry::start();
    let digest = registry.push_blob(REPOSITORY, b"first");
    let strace = hold_up_syncs_of_links(&registry);
    let first_line = strace.next_line().unwrap_or_default();
    if !first_line.contains("attached") {
        return skip(&first_line);
    }

    thread::scope(|scope| {
        let push = scope.spawn(|| registry.push_blob(REPOSITORY, b"second"));
        strace.line_with("(DELAYED)");

        let pull = registry.try_send("GET", &format!("/v2/{REPOSITORY}/blobs/{digest}"), &[], b"");
        let was_pushing = !push.is_finished();
        strace.signal(Signal::KILL);

        assert_eq!(pull.unwrap().body, b"first");
        assert!(was_pushing);
    });
}

/// Each `fsync` of the folder that lists the blobs of the repository returns only when `strace` ends.
fn hold_up_syncs_of_links(registry: &Registry) -> Background {
    let (folder, node) = (registry.cluster.folder(), &registry.cluster.nodes[0]);
    let links = output(&format!("find {} -type d -name _blobs", quote(folder)));

    let mut strace = Command::new("sh");
    strace.arg("-c").arg(format!(
        "exec strace -f -p {} -P {} -e trace=fsync -e inject=fsync:delay_exit=3600s 2>&1",
        node.pid().unwrap().as_raw_nonzero(),
        quote(links.trim())
    ));
    Background::start(strace)
}
