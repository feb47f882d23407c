//! Runs the scripts in `tests/released`, which were written against earlier releases.
use std::path::Path;
use std::process::Command;

use crate::support::Cluster;
use crate::support::programs::installed;

#[test]
fn a_script_for_the_command_line_of_version_0_2_works() {
    run("v0_2/command_line.sh");
}

#[test]
fn a_script_for_the_command_line_of_version_0_3_works() {
    run("v0_3/command_line.sh");
}

#[test]
fn a_script_for_the_api_of_version_0_3_works() {
    run("v0_3/api.sh");
}

#[test]
fn a_script_for_the_command_line_of_version_0_4_works() {
    run("v0_4/command_line.sh");
}

#[test]
fn a_script_for_the_api_of_version_0_4_works() {
    run("v0_4/api.sh");
}

fn run(script: &str) {
    if !installed(&["bash", "curl", "jq"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let programs = node.program.parent().unwrap().display();
    let released = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../tests/released");

    let output = Command::new("bash")
        .arg(released.join(script))
        .env("MINICLOUD_DATA_DIR", &node.data_dir)
        .env(
            "PATH",
            format!("{programs}:{}", std::env::var("PATH").unwrap()),
        )
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}
