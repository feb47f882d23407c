//! `cargo xtask platforms`: builds minicloud for the machines that differ from this one, so that tests can try it.
use std::fs;

use anyhow::{Context, bail, ensure};

use crate::setup::{self, MissingPackages};
use crate::{run, test_programs};

const ARM64: &str = "aarch64-unknown-linux-gnu";
const MACOS: &str = "aarch64-apple-darwin";
const ARM64_COMPILER: &str = "aarch64-linux-gnu-gcc";
const ARM64_PACKAGES: [&str; 3] = [
    "gcc-aarch64-linux-gnu",
    "libc6-dev-arm64-cross",
    "qemu-user-static",
];
/// With these, Cargo shares as much as it can with the build of the tests.
const PACKAGES: [&str; 2] = ["--package=minicloud", "--package=dev-features"];

pub(crate) fn platforms(args: &[String]) -> anyhow::Result<()> {
    setup::build_requirements()?;
    match args.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["arm64"] => arm64(),
        ["macos"] => macos(),
        ["without-node"] => without_node(),
        _ => bail!("usage: cargo xtask platforms arm64 | macos | without-node"),
    }
}

/// Builds for Linux what macOS gets. This replaces the binary in `debug` until the next build.
pub(crate) fn without_node() -> anyhow::Result<()> {
    let variant = [
        "--package=minicloud-cli",
        "--features=minicloud-cli/without-node",
    ];
    let status =
        test_programs::with_lints(".", &[&["build"][..], &PACKAGES, &variant].concat()).status()?;
    ensure!(
        status.success(),
        "the command line without the node does not compile, or breaks a lint"
    );

    let (built, folder) = (
        run::target_dir().join("debug/minicloud"),
        run::target_dir().join("without-node"),
    );
    let program = folder.join("minicloud");
    fs::create_dir_all(&folder)
        .and_then(|()| fs::rename(built, &program))
        .with_context(|| format!("cannot create {}", program.display()))
}

/// Builds the binary that the tests run under `qemu-user`.
pub(crate) fn arm64() -> anyhow::Result<()> {
    if !run::exists(ARM64_COMPILER) || !run::exists("qemu-aarch64-static") {
        MissingPackages::ask_for(&ARM64_PACKAGES)?.install()?;
    }
    setup::target(ARM64)?;

    let linker = format!("--config=target.{ARM64}.linker='{ARM64_COMPILER}'");
    let options = [
        "--target",
        ARM64,
        &linker,
        "--config=profile.dev.incremental=false",
        "--config=profile.dev.strip=true",
    ];
    run::cargo(&[&["build"][..], &PACKAGES, &options].concat())
}

/// Checks the types. Linking would need the libraries of Apple.
pub(crate) fn macos() -> anyhow::Result<()> {
    setup::target(MACOS)?;
    let zigbuild = setup::cargo_zigbuild()?;

    let mut check = run::command(
        ".",
        &zigbuild,
        &[&["check", "--target", MACOS][..], &PACKAGES].concat(),
    );
    check.env(
        "CARGO_ZIGBUILD_PYTHON_PATH",
        zigbuild.replace("bin/cargo-zigbuild", "bin/python"),
    );
    ensure!(
        check.status()?.success(),
        "minicloud does not compile for macOS"
    );
    Ok(())
}
