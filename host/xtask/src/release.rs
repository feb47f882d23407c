//! `cargo xtask release`: builds the fastest binary, with profile-guided optimisation.
//!
//! A first build counts which code runs during a training. The second build uses these counts. See
//! `host/decisions/0026-releases-are-optimised-with-a-profile.md`.
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, ensure};

use crate::{run, setup};

/// The folder for both builds and their results, inside the target directory.
const FOLDER: &str = "optimised";
/// The programs that the training runs.
const TRAINING_CLIENTS: [&str; 5] = ["wrk", "h2load", "openssl", "redis-benchmark", "npm"];

/// Returns the path of the binary. It is built again only if the source code has changed.
pub(crate) fn release() -> anyhow::Result<PathBuf> {
    let folder = run::target_dir().join(FOLDER);
    let program = folder.join("minicloud");
    if !program.exists() {
        run::announce("The first optimised build takes about an hour on 2 cores.");
    }

    let merger = setup::llvm_tool("llvm-profdata")?;
    setup::guests()?;
    setup::peers()?;
    for client in TRAINING_CLIENTS {
        let exists = run::exists(client) || setup::peer_program(client).exists();
        ensure!(exists, "the training needs {client}: install it");
    }

    // The last two options only shorten the build. They do not change the counts.
    let samples = folder.join("samples");
    let generate = format!("-Cprofile-generate={}", samples.display());
    let counting = build(&folder, &generate, &["-Clto=thin", "-Copt-level=1"])?;
    let training = run::root().join("tests/bench/training.rs");
    if modified(&program) > modified(&counting).max(modified(&training)) {
        return Ok(program);
    }

    let profile = folder.join("profile").display().to_string();
    train(&counting, &samples)?;
    let samples = samples.display().to_string();
    run::program(".", &merger, &["merge", "--output", &profile, &samples])?;

    let optimised = build(&folder, &format!("-Cprofile-use={profile}"), &[])?;
    let partial = program.with_extension("partial");
    fs::copy(optimised, &partial)
        .and_then(|_| fs::rename(&partial, &program))
        .with_context(|| format!("cannot create {}", program.display()))?;
    Ok(program)
}

/// Builds the binary with one option for all of its packages, and further ones for the last step.
fn build(folder: &Path, option: &str, link_options: &[&str]) -> anyhow::Result<PathBuf> {
    // With a target, the option does not apply to macros and build scripts.
    let target = setup::host_target()?;
    let target_dir = folder.display().to_string();
    let mut args = vec!["rustc", "--release", "--package", "minicloud"];
    args.extend(["--bin", "minicloud", "--target", &target]);
    args.extend(["--config", "profile.release.lto='fat'"]);
    args.extend(["--target-dir", &target_dir, "--"]);
    args.extend(link_options);

    let mut cargo = run::command(".", &run::cargo_program(), &args);
    let status = cargo.env("CARGO_ENCODED_RUSTFLAGS", option).status()?;
    ensure!(status.success(), "the build with {option} failed");
    Ok(folder.join(target).join("release/minicloud"))
}

/// Each process of the training adds its counts to a file in `samples`.
fn train(program: &Path, samples: &Path) -> anyhow::Result<()> {
    let _ = fs::remove_dir_all(samples);
    run::cargo(&["build", "--release", "--package", "minicloud-bench"])?;

    run::announce("Training");
    let figures = run::target_dir().join("release/figures");
    let args = ["--program", &program.to_string_lossy(), "--train"];
    run::program(".", &figures.to_string_lossy(), &args)
}

fn modified(path: &Path) -> Option<std::time::SystemTime> {
    path.metadata().ok()?.modified().ok()
}
