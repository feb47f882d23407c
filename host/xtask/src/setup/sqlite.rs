//! `cargo xtask sqlite`: builds and lints the guests that contain SQLite, including the test guest. The
//! interpreter for Node.js needs the same compiler.
#[path = "../../../../guests/sqlite/compiler/install.rs"]
mod c_compiler;

use anyhow::{Context, ensure};

use super::{WASM_TARGET, build_requirements};
use crate::run;

/// The Cargo workspace of the guests.
pub(crate) const SQLITE_WORKSPACE: &str = "guests/sqlite";
pub(crate) const NODE_WORKSPACE: &str = "guests/node";

/// Builds `sqlite.wasm`, `migrate.wasm` and `test-sqlite.wasm` in `guests/target/wasm32-wasip2/release`.
///
/// The build script of `host/bundled` sets the same variables, so that SQLite is compiled only once.
pub(crate) fn sqlite() -> anyhow::Result<()> {
    run::announce("Building SQLite for WebAssembly");
    with_c_compiler(SQLITE_WORKSPACE, "build")
}

/// It has code only for WebAssembly, so no build of tests lints it.
pub(crate) fn lint_node() -> anyhow::Result<()> {
    with_c_compiler(NODE_WORKSPACE, "check")
}

fn with_c_compiler(workspace: &str, command: &str) -> anyhow::Result<()> {
    build_requirements()?;
    let cache = run::root().join("guests/target");
    let compiler = c_compiler::install(&cache).map_err(anyhow::Error::msg)?;

    let build = [
        command,
        "--workspace",
        "--locked",
        "--release",
        "--target",
        WASM_TARGET,
        "--target-dir",
        "../target",
    ];
    let status = run::command(workspace, &run::cargo_program(), &build)
        .env_remove("CFLAGS")
        .envs(compiler)
        .env("RUSTC_WORKSPACE_WRAPPER", "clippy-driver")
        .env("CLIPPY_ARGS", "--deny=warnings")
        .status()
        .context("cannot start Cargo")?;

    ensure!(
        status.success(),
        "{workspace} does not compile, or breaks a lint"
    );
    Ok(())
}

/// Builds the test guest for this machine, as `guests/target/release/test-sqlite`.
pub(crate) fn native_sqlite() -> anyhow::Result<()> {
    let build = [
        "build",
        "--package=test-sqlite",
        "--locked",
        "--release",
        "--target-dir",
        "../target",
    ];
    run::program(SQLITE_WORKSPACE, &run::cargo_program(), &build)
}
