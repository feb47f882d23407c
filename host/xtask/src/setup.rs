//! Installs what a machine with Rust and Node.js still needs, or explains how to install it.
mod debian;
#[path = "../../../web/node_js.rs"]
mod node_js;
mod peers;
mod servers;
mod sqlite;
mod tools;

use std::path::PathBuf;

use anyhow::{Context, ensure};

use crate::run;
pub(crate) use debian::MissingPackages;
pub(crate) use peers::{docker, peer_program, peers, wasmtime};
pub(crate) use servers::debian_server;
pub(crate) use sqlite::{NODE_WORKSPACE, SQLITE_WORKSPACE, lint_node, native_sqlite, sqlite};
pub(crate) use tools::{
    build_tools, cargo_about, cargo_deny, cargo_zigbuild, go, lychee, mdbook, mypy,
    mypy_with_frameworks, python_clients, ruff, servers,
};

const WASM_TARGET: &str = "wasm32-wasip2";

/// Installs a target with rustup, if it is missing.
pub(crate) fn target(name: &str) -> anyhow::Result<()> {
    if rustlib().join(name).is_dir() {
        return Ok(());
    }

    ensure!(
        run::exists("rustup"),
        "the Rust target {name} is not installed, and neither is rustup; install Rust with rustup, or the target with the package manager of your system"
    );
    run::program(".", "rustup", &["target", "add", name])
}

/// Returns the target for which Rust compiles on this machine.
pub(crate) fn host_target() -> anyhow::Result<String> {
    run::output("rustc", &["--print", "host-tuple"]).context("cannot run rustc")
}

/// Returns the path of a tool of LLVM that matches the compiler. Installs it with rustup if it is missing.
pub(crate) fn llvm_tool(name: &str) -> anyhow::Result<String> {
    let tool = rustlib().join(host_target()?).join("bin").join(name);
    if !tool.is_file() {
        run::program(".", "rustup", &["component", "add", "llvm-tools"])?;
    }
    Ok(tool.display().to_string())
}

/// The folder of the toolchain that has a subfolder for each target.
fn rustlib() -> PathBuf {
    let sysroot = run::output("rustc", &["--print", "sysroot"]).unwrap_or_default();
    PathBuf::from(sysroot).join("lib/rustlib")
}

/// Checks or installs what the build script of `host/bundled` needs.
pub(crate) fn build_requirements() -> anyhow::Result<()> {
    target(WASM_TARGET)?;
    node_js::check().map_err(anyhow::Error::msg)
}

/// Builds the web page and all guests, including the test guests.
pub(crate) fn guests() -> anyhow::Result<()> {
    build_requirements()?;

    run::announce("Building the web page");
    web()?;
    all_guests()
}

/// Builds all guests. The web page must exist.
pub(crate) fn all_guests() -> anyhow::Result<()> {
    run::announce("Building the WebAssembly components");
    let build = [
        "build",
        "--workspace",
        "--release",
        "--target",
        WASM_TARGET,
        "--target-dir",
        "target",
    ];
    run::program("guests", "cargo", &build)
}

/// Builds the JavaScript job of the shop example. The tests of the book cannot download its build tool.
pub(crate) fn shop_job() -> anyhow::Result<()> {
    run::program("examples/shop/seed", "sh", &["build.sh"])
}

fn web() -> anyhow::Result<()> {
    let modified =
        |file| std::fs::metadata(run::root().join(file)).and_then(|file| file.modified());
    let installed = modified("web/node_modules/.package-lock.json").ok();
    if installed < Some(modified("web/package-lock.json")?) {
        run::program(
            "web",
            "npm",
            &["ci", "--ignore-scripts", "--no-audit", "--no-fund"],
        )?;
    }
    run::program("web", "npm", &["run", "build"])
}
