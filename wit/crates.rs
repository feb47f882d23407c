//! Finds the crates that ship the definitions of WASI. Build scripts include this file.
use std::path::{Path, PathBuf};
use std::process::Command;

/// Returns the folder of each crate in `names`. The crates are dependencies of `workspace` for the
/// platform `target`. Cargo downloads those that are missing.
pub(crate) fn folders<const N: usize>(
    workspace: &Path,
    target: &str,
    names: [&str; N],
) -> Result<[PathBuf; N], String> {
    let metadata = metadata(workspace, target)?;
    let packages = metadata["packages"]
        .as_array()
        .ok_or("cargo metadata lists no packages")?;

    let lock_file = workspace.join("Cargo.lock");
    println!("cargo::rerun-if-changed={}", lock_file.display());

    let mut folders = names.map(|_| PathBuf::new());
    for (name, folder) in names.into_iter().zip(&mut folders) {
        let mut manifests = packages
            .iter()
            .filter(|package| package["name"] == name)
            .filter_map(|package| package["manifest_path"].as_str());
        let (Some(manifest), None) = (manifests.next(), manifests.next()) else {
            return Err(format!(
                "{} must contain exactly one version of {name}",
                lock_file.display()
            ));
        };
        folder.push(manifest);
        folder.pop();
    }
    Ok(folders)
}

fn metadata(workspace: &Path, target: &str) -> Result<serde_json::Value, String> {
    let output = Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()))
        .args([
            "metadata",
            "--format-version=1",
            "--filter-platform",
            target,
        ])
        // These variables from the outer Cargo apply only to its own workspace.
        .env_remove("CARGO_ENCODED_RUSTFLAGS")
        .env_remove("RUSTC_WORKSPACE_WRAPPER")
        .current_dir(workspace)
        .output()
        .map_err(|error| format!("cannot start cargo: {error}"))?;
    if !output.status.success() {
        let reason = String::from_utf8_lossy(&output.stderr).replace('\n', " ");
        return Err(format!(
            "cargo metadata failed in {}: {reason}",
            workspace.display()
        ));
    }

    serde_json::from_slice(&output.stdout)
        .map_err(|error| format!("invalid output of cargo metadata: {error}"))
}
