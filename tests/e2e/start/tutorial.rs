//! Runs `examples/dockercoins/tutorial.sh`, which builds DockerCoins and deploys it from a
//! registry.
use std::path::Path;
use std::process::Command;

use crate::start::dockercoins::hashes;
use crate::support::programs::installed;
use crate::support::{Cluster, wait_until};

#[test]
fn the_script_of_the_tutorial_works() {
    if !installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::with_workers(1);
    let (manager, worker) = (&cluster.nodes[0], &cluster.nodes[1]);
    let script =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../../examples/dockercoins/tutorial.sh");

    let output = Command::new(script)
        .env("MINICLOUD", &manager.program)
        .env("MINICLOUD_DATA_DIR", &manager.data_dir)
        .env("ADDRESS", manager.ip.to_string())
        .output()
        .unwrap();
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{out}{err}");
    assert!(out.contains(r#"{"repositories":[]}"#), "{out}");
    assert!(
        out.contains(r#"{"repositories":["hasher","rng","webui","worker"]}"#),
        "{out}"
    );

    assert_eq!(manager.running("worker").len(), 10);
    wait_until("more than 20 hashes are counted", || {
        hashes(worker) > Some(20)
    });
}
