//! Checks that the golden files of released versions have not changed.

use std::path::Path;
use std::process::Command;

#[test]
fn the_files_of_releases_are_unchanged() {
    let output = Command::new("sha256sum")
        .args(["--check", "--quiet", "host/xtask/tests/frozen.sha256"])
        .current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("../.."))
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "restore these files, and change minicloud instead:\n{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
}
