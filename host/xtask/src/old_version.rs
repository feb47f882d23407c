//! Builds the previous release from the history of the repository, for the test of upgrades and for
//! the benchmark.
use std::fs;
use std::path::Path;

use anyhow::{Context, ensure};

use crate::run;

/// Version 0.2.0. The repository has no tags.
const COMMIT: &str = "7196198";
/// The folder for the source code and the program, inside the target directory.
const FOLDER: &str = "v0.2.0";

/// Builds the program, unless it exists. If the clone does not contain the commit, this prints a
/// note, and the test is skipped.
pub fn old_version() -> anyhow::Result<()> {
    let folder = run::target_dir().join(FOLDER);
    let program = folder.join("minicloud");
    if program.exists() {
        return Ok(());
    }
    if run::output("git", &["cat-file", "-e", COMMIT]).is_none() {
        eprintln!("note: the test of upgrades is skipped: the history lacks commit {COMMIT}");
        return Ok(());
    }

    run::announce("Building version 0.2.0, for the test of upgrades");
    let source = folder.join("source");
    if !source.exists() {
        clone(&source)?;
        use_the_same_dependencies(&source)?;
    }

    let manifest = source.join("Cargo.toml").display().to_string();
    let target = run::target_dir();
    run::cargo(&[
        "build",
        "--manifest-path",
        &manifest,
        "--target-dir",
        &target.display().to_string(),
        "--package",
        "minicloud",
        "--package",
        "dev-features",
    ])?;
    // The next build of the current version replaces the file in `debug`.
    fs::copy(target.join("debug/minicloud"), &program)
        .with_context(|| format!("cannot create {}", program.display()))?;
    Ok(())
}

/// Builds the release binary with its own settings and dependencies, unless `program` exists.
pub fn release(program: &Path) -> anyhow::Result<()> {
    if program.exists() {
        return Ok(());
    }
    ensure!(
        run::output("git", &["cat-file", "-e", COMMIT]).is_some(),
        "the history lacks commit {COMMIT}, which is version 0.2.0: run 'git fetch --unshallow'"
    );

    run::announce("Building version 0.2.0 for the benchmark; this takes 20 minutes on 2 cores");
    let source = run::target_dir().join(FOLDER).join("release-source");
    if !source.exists() {
        clone(&source)?;
    }

    let manifest = source.join("Cargo.toml").display().to_string();
    let target = source.join("target").display().to_string();
    run::cargo(&[
        "build",
        "--release",
        "--locked",
        "--manifest-path",
        &manifest,
        "--target-dir",
        &target,
    ])?;
    fs::copy(source.join("target/release/minicloud"), program)
        .with_context(|| format!("cannot create {}", program.display()))?;
    Ok(())
}

fn clone(source: &Path) -> anyhow::Result<()> {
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
    run::program(".", "git", &["-C", &folder, "checkout", "--quiet", COMMIT])
}

/// Copies the development profile and the package `dev-features` of the current version to the old
/// one. With other settings, Cargo would compile all dependencies again.
fn use_the_same_dependencies(source: &Path) -> anyhow::Result<()> {
    let current = fs::read_to_string(run::root().join("Cargo.toml"))?;
    let old = fs::read_to_string(source.join("Cargo.toml"))?;
    let (old_start, _, old_end) = around_profile(&old)?;
    let (_, profile, _) = around_profile(&current)?;

    let members = "members = [";
    ensure!(old_start.contains(members), "Cargo.toml has no members");
    let old_start = old_start.replacen(members, "members = [\"host/dev-features\", ", 1);
    fs::write(
        source.join("Cargo.toml"),
        [&old_start, profile, old_end].concat(),
    )?;

    let package = "host/dev-features";
    let from = run::root().join(package).display().to_string();
    let to = source.join("host").display().to_string();
    run::program(".", "cp", &["-r", &from, &to])
}

/// Returns the parts of a manifest before, in and after the development profile.
fn around_profile(manifest: &str) -> anyhow::Result<(&str, &str, &str)> {
    let start = manifest.find("[profile.dev]");
    let end = manifest.find("[profile.release]");
    let (start, end) = start.zip(end).context("Cargo.toml has no profiles")?;
    Ok((&manifest[..start], &manifest[start..end], &manifest[end..]))
}
