//! `cargo xtask sqlite`: builds and lints the guests that contain SQLite, including the test guest.
#[path = "../../../../guests/sqlite/compiler/install.rs"]
mod c_compiler;

use anyhow::{Context, ensure};

use super::{WASM_TARGET, build_requirements};
use crate::run;

/// The Cargo workspace of the guests.
pub const SQLITE_WORKSPACE: &str = "guests/sqlite";

/// Builds `sqlite.wasm`, `migrate.wasm` and `test-sqlite.wasm` in `guests/target/wasm32-wasip2/release`.
///
/// The build script of `host/bundled` sets the same variables, so that SQLite is compiled only once.
pub fn sqlite() -> anyhow::Result<()> {
    build_requirements()?;
    let cache = run::root().join("guests/target");
    let compiler = c_compiler::install(&cache).map_err(anyhow::Error::msg)?;

    run::announce("Building SQLite for WebAssembly");
    let build = [
        "build",
        "--workspace",
        "--locked",
        "--release",
        "--target",
        WASM_TARGET,
        "--target-dir",
        "../target",
    ];
    let status = run::command(SQLITE_WORKSPACE, &run::cargo_program(), &build)
        .env_remove("CFLAGS")
        .envs(compiler)
        .env("RUSTC_WORKSPACE_WRAPPER", "clippy-driver")
        .env("CLIPPY_ARGS", "--deny=warnings")
        .status()
        .context("cannot start Cargo")?;

    ensure!(
        status.success(),
        "{SQLITE_WORKSPACE} does not compile, or breaks a lint"
    );
    Ok(())
}

/// Builds the test guest for this machine, as `guests/target/release/test-sqlite`.
pub fn native_sqlite() -> anyhow::Result<()> {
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
