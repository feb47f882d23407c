//! `cargo xtask semver`: compares the public interfaces of the libraries with those of the last release.
use std::fs;

use crate::old_version::V0_5;
use crate::{run, setup};

/// The folders in `host` that have no library for users.
const WITHOUT_LIBRARY: [&str; 7] = [
    "backup",
    "build",
    "bundled",
    "decisions",
    "dev-features",
    "main",
    "xtask",
];

/// Checks the packages in these folders of `host`, or all.
pub fn semver(folders: &[String]) -> anyhow::Result<()> {
    let mut folders = folders.to_vec();
    if folders.is_empty() {
        for entry in fs::read_dir(run::root().join("host"))? {
            folders.push(entry?.file_name().to_string_lossy().into_owned());
        }
        folders.retain(|folder| !WITHOUT_LIBRARY.contains(&folder.as_str()));
    }

    // By the numbers alone, 0.5 could break anything. Packages that are not published must be named.
    let mut arguments = vec![
        "semver-checks",
        "--release-type=minor",
        "--baseline-rev",
        V0_5.commit,
    ];
    let packages = Vec::from_iter(
        folders
            .iter()
            .map(|folder| format!("--package=minicloud-{folder}")),
    );
    arguments.extend(packages.iter().map(String::as_str));
    run::program(".", &setup::cargo_semver_checks()?, &arguments)
}
