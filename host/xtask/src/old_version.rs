//! Builds earlier releases from the history of the repository, for the tests of upgrades.
use std::fs;
use std::path::Path;

use anyhow::Context;

use crate::{optimised_compiler, run};

/// A version and its commit. The repository has no tags.
#[derive(Clone, Copy)]
struct Release {
    version: &'static str,
    commit: &'static str,
}

const V0_2: Release = Release {
    version: "0.2.0",
    commit: "7196198",
};
const V0_3: Release = Release {
    version: "0.3.0",
    commit: "3fa016c",
};
const V0_4: Release = Release {
    version: "0.4.0",
    commit: "fe804916",
};
const V0_5: Release = Release {
    version: "0.5.0",
    commit: "c467200e",
};

/// Builds the programs from which clusters can be upgraded, unless they exist.
pub(crate) fn old_versions() -> anyhow::Result<()> {
    [V0_2, V0_3, V0_4, V0_5]
        .into_iter()
        .try_for_each(old_version)
}

/// If the clone does not contain the commit, this prints a note, and the tests are skipped.
fn old_version(Release { version, commit }: Release) -> anyhow::Result<()> {
    let folder = run::target_dir().join(format!("v{version}"));
    let program = folder.join("minicloud");
    if program.exists() {
        return Ok(());
    }
    if run::output("git", &["cat-file", "-e", commit]).is_none() {
        eprintln!("note: tests of upgrades are skipped: the history lacks commit {commit}");
        return Ok(());
    }

    run::announce(&format!(
        "Building version {version}, for the tests of upgrades"
    ));
    let source = folder.join("source");
    if !source.exists() {
        clone(&source, commit)?;
        use_the_same_dependencies(&source)?;
    }

    let manifest = source.join("Cargo.toml").display().to_string();
    let target = run::target_dir();
    let (folder, options) = (target.display().to_string(), optimised_compiler::options());
    let mut build = vec![
        "build",
        "--manifest-path",
        &manifest,
        "--target-dir",
        &folder,
    ];
    build.extend(["--package=minicloud", "--package=dev-features"]);
    build.extend(options.iter().map(String::as_str));
    run::cargo(&build)?;

    // The next build of the current version replaces the file in `debug`.
    fs::copy(target.join("debug/minicloud"), &program)
        .with_context(|| format!("cannot create {}", program.display()))?;
    Ok(())
}

fn clone(source: &Path, commit: &str) -> anyhow::Result<()> {
    let folder = source.display().to_string();
    run::program(
        ".",
        "git",
        &[
            "clone",
            "--quiet",
            "--shared",
            "--no-checkout",
            ".",
            &folder,
        ],
    )?;
    run::program(".", "git", &["-C", &folder, "checkout", "--quiet", commit])
}

/// Gives the old version the development profile, the lock file and the package `dev-features` of the
/// current one. Otherwise, Cargo would compile all dependencies again.
///
/// openraft and redb keep their old versions, because they determine what a node sends and stores.
fn use_the_same_dependencies(source: &Path) -> anyhow::Result<()> {
    let current = fs::read_to_string(run::root().join("Cargo.toml"))?;
    let old = fs::read_to_string(source.join("Cargo.toml"))?;
    let (old_start, _, old_end) = around_profile(&old)?;
    let (_, profile, _) = around_profile(&current)?;

    let old_start = old_start
        .replace("\"host/dev-features\", ", "")
        .replace("members = [", "members = [\"host/dev-features\", ")
        .replace("\"=48.0.8\"", "\"48.0.8\"")
        .replace("redb = \"4.5\"", "redb = \"=4.5.0\"");
    fs::write(
        source.join("Cargo.toml"),
        [&old_start, profile, old_end].concat(),
    )?;
    fs::write(source.join("Cargo.lock"), lock_file(source)?)?;

    let package = "host/dev-features";
    let from = run::root().join(package).display().to_string();
    let to = source.join("host").display().to_string();
    run::program(".", "cp", &["-r", &from, &to])
}

/// Returns the current lock file with the packages of openraft from the old one. Its parts do not pin
/// each other, so Cargo would combine an old one with new ones.
fn lock_file(source: &Path) -> anyhow::Result<String> {
    const PACKAGE: &str = "[[package]]\n";
    let is_openraft = |package: &&str| package.starts_with("name = \"openraft");

    let current = fs::read_to_string(run::root().join("Cargo.lock"))?;
    let old = fs::read_to_string(source.join("Cargo.lock"))?;
    let kept = current
        .split(PACKAGE)
        .filter(|package| !is_openraft(package));
    let packages: Vec<_> = kept.chain(old.split(PACKAGE).filter(is_openraft)).collect();
    Ok(packages.join(PACKAGE))
}

/// Returns the parts of a manifest before, in and after the development profile.
fn around_profile(manifest: &str) -> anyhow::Result<(&str, &str, &str)> {
    let start = manifest.find("[profile.dev]");
    let end = manifest.find("[profile.release]");
    let (start, end) = start.zip(end).context("Cargo.toml has no profiles")?;
    Ok((&manifest[..start], &manifest[start..end], &manifest[end..]))
}
