//! Checks the version of Node.js, for `cargo xtask` and for the build script of `host/bundled`.
use std::process::Command;

/// Vite needs it.
const VERSION_MIN: [u32; 2] = [20, 19];

pub(crate) fn check() -> Result<(), String> {
    let [major, minor] = VERSION_MIN;
    let advice = format!("install Node.js {major}.{minor} or later to build the web pages");
    let output = Command::new("node").arg("--version").output();
    let output = output.map_err(|_| format!("Node.js is missing; {advice}"))?;

    let version = String::from_utf8_lossy(&output.stdout);
    if is_too_old(&version) {
        return Err(format!("Node.js {} is too old; {advice}", version.trim()));
    }
    Ok(())
}

fn is_too_old(version: &str) -> bool {
    let parts = version.trim().trim_start_matches('v').split('.');
    let numbers = Vec::from_iter(parts.map_while(|part| part.parse::<u32>().ok()));
    numbers[..] < VERSION_MIN[..]
}

#[test]
fn the_minor_version_counts() {
    let versions = ["v18.20.8", "v20.9.0", "v20.19.0\n", "v22.1.0"];
    assert_eq!(versions.map(is_too_old), [true, true, false, false]);
}
