//! Installs what a machine with Rust and Node.js still needs, or explains how to install it.
use std::path::PathBuf;

use anyhow::{Context, bail, ensure};

use crate::run;

const WASM_TARGET: &str = "wasm32-wasip2";
/// Oldest major version of Node.js that can build the web page.
const NODE_JS_MAJOR_MIN: u32 = 20;

/// Installs the WebAssembly target with rustup, if it is missing.
pub fn wasm_target() -> anyhow::Result<()> {
    if rustlib().join(WASM_TARGET).is_dir() {
        return Ok(());
    }

    ensure!(
        run::exists("rustup"),
        "the Rust target {WASM_TARGET} is not installed, and neither is rustup; install Rust with rustup, or the target with the package manager of your system"
    );
    run::program(".", "rustup", &["target", "add", WASM_TARGET])
}

/// Returns the target for which Rust compiles on this machine.
pub fn host_target() -> anyhow::Result<String> {
    run::output("rustc", &["--print", "host-tuple"]).context("cannot run rustc")
}

/// Returns the path of a tool of LLVM that matches the compiler. Installs it with rustup if it is missing.
pub fn llvm_tool(name: &str) -> anyhow::Result<String> {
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

/// Checks that Node.js is installed and new enough to build the web page.
pub fn node_js() -> anyhow::Result<()> {
    let version = run::output("node", &["--version"]).unwrap_or_default();
    let major = version
        .trim_start_matches('v')
        .split('.')
        .next()
        .and_then(|major| major.parse::<u32>().ok());

    match major {
        Some(major) if major >= NODE_JS_MAJOR_MIN => Ok(()),
        Some(_) => {
            bail!("Node.js {version} is too old; install Node.js {NODE_JS_MAJOR_MIN} or later")
        }
        None => bail!(
            "Node.js is not installed; install Node.js {NODE_JS_MAJOR_MIN} or later to build the web page"
        ),
    }
}

/// Builds the web page and all guests, including the test guests.
pub fn guests() -> anyhow::Result<()> {
    build_guests(&["--workspace"])
}

/// Builds the web page and the guests that the binary contains. The build script of `host/cli`
/// would do the same, but Cargo does not show its progress.
pub fn bundled_guests() -> anyhow::Result<()> {
    build_guests(&[])
}

fn build_guests(packages: &[&str]) -> anyhow::Result<()> {
    wasm_target()?;
    node_js()?;

    run::announce("Building the web page");
    web()?;

    run::announce("Building the WebAssembly components that minicloud contains");
    let build = [
        "build",
        "--release",
        "--target",
        WASM_TARGET,
        "--target-dir",
        "target",
    ];
    run::program("guests", "cargo", &[&build, packages].concat())
}

/// Builds the JavaScript job of the shop example. The tests of the book cannot download its build tool.
pub fn shop_job() -> anyhow::Result<()> {
    run::program("examples/shop/seed", "sh", &["build.sh"])
}

fn web() -> anyhow::Result<()> {
    run::program("web", "npm", &["ci", "--no-audit", "--no-fund"])?;
    run::program("web", "npm", &["run", "build"])
}

/// The client programs that tests use, and their Debian packages.
const CLIENTS: &[(&str, &str)] = &[
    ("chromium", "chromium"),
    ("chromedriver", "chromium-driver"),
    ("certutil", "libnss3-tools"),
    ("curl", "curl"),
    ("dig", "dnsutils"),
    ("redis-cli", "redis-tools"),
    ("h2load", "nghttp2-client"),
    ("httping", "httping"),
    ("ip", "iproute2"),
    ("iptables", "iptables"),
    ("faketime", "faketime"),
    ("jq", "jq"),
    ("shellcheck", "shellcheck"),
    ("skopeo", "skopeo"),
    ("docker-registry", "docker-registry"),
    ("nginx", "nginx"),
    ("openssl", "openssl"),
    ("pebble", "pebble"),
    ("strace", "strace"),
    ("wrk", "wrk"),
    ("zsh", "zsh"),
    ("fish", "fish"),
];

/// The directory of a virtual environment inside the target directory, the package on PyPI, and the
/// module to import.
type PythonPackage = (&'static str, &'static str, &'static str);

/// The Python packages that tests use as clients and servers.
const PYTHON: &[PythonPackage] = &[
    ("oras", "oras", "oras"),
    ("moto", "moto[server]==5.2.7", "moto"),
    ("route-clients", "grpcio", "grpc"),
    ("route-clients", "h2", "h2"),
    ("route-clients", "websockets>=15", "websockets"),
];

/// Another version of the linter can have other rules.
const RUFF: &str = "ruff==0.17.8";

/// The Python package that builds components from Python.
const COMPONENTIZE_PY: PythonPackage = (
    "componentize-py",
    "componentize-py==0.25.1",
    "componentize_py",
);

/// The npm package that builds components from JavaScript, with its directory inside the target
/// directory.
const JCO: (&str, &str) = ("jco", "@bytecodealliance/jco@1.42.0");

/// Installs the clients, if possible. Tests without their client are skipped.
pub fn clients() -> anyhow::Result<()> {
    debian_clients()?;
    for package in PYTHON {
        python_if_possible(*package);
    }
    Ok(())
}

/// Installs the tools that build components from Python and JavaScript, if possible.
pub fn build_tools() {
    python_if_possible(COMPONENTIZE_PY);
    if let Err(error) = jco() {
        eprintln!(
            "note: tests that need the npm package {} are skipped: {error:#}",
            JCO.1
        );
    }
}

/// Returns the path of the linter for Python. Installs it if it is missing.
pub fn ruff() -> anyhow::Result<String> {
    python("ruff", RUFF, "ruff")?;
    Ok(run::target_dir()
        .join("ruff/bin/ruff")
        .display()
        .to_string())
}

fn python_if_possible((folder, package, module): PythonPackage) {
    if let Err(error) = python(folder, package, module) {
        eprintln!("note: tests that need the Python package {folder} are skipped: {error:#}");
    }
}

fn python(folder: &str, package: &str, module: &str) -> anyhow::Result<()> {
    let venv = run::target_dir().join(folder).display().to_string();
    let python = format!("{venv}/bin/python");
    if run::output(&python, &["-c", &format!("import {module}")]).is_some() {
        return Ok(());
    }

    ensure!(run::exists("python3"), "python3 is not installed");
    run::program(".", "python3", &["-m", "venv", &venv])?;
    run::program(
        ".",
        &python,
        &[
            "-m",
            "pip",
            "install",
            "--quiet",
            "--disable-pip-version-check",
            package,
        ],
    )
}

fn jco() -> anyhow::Result<()> {
    let (folder, package) = JCO;
    let folder = run::target_dir().join(folder);
    let (name, version) = package.rsplit_once('@').expect("the package has a version");
    let manifest = folder.join("node_modules").join(name).join("package.json");
    let manifest = std::fs::read_to_string(manifest).unwrap_or_default();
    if manifest.contains(&format!(r#""version": "{version}""#)) {
        return Ok(());
    }

    ensure!(run::exists("npm"), "npm is not installed");
    let prefix = folder.display().to_string();
    run::program(
        ".",
        "npm",
        &[
            "install",
            "--silent",
            "--no-audit",
            "--no-fund",
            "--prefix",
            &prefix,
            package,
        ],
    )
}

/// The package that checks dependencies, with its directory inside the target directory.
const CARGO_DENY: (&str, &str) = ("cargo-deny", "cargo-deny@0.19.0");

/// Returns the path of `cargo-deny`. Builds it if it is not on the search path.
pub fn cargo_deny() -> anyhow::Result<String> {
    let (name, package) = CARGO_DENY;
    if run::exists(name) {
        return Ok(name.to_owned());
    }

    let folder = run::target_dir().join(name);
    let program = folder.join("bin").join(name);
    if !program.is_file() {
        run::announce("Building cargo-deny");
        let root = folder.display().to_string();
        run::cargo(&["install", "--locked", "--debug", "--root", &root, package])?;
    }
    Ok(program.display().to_string())
}

/// Directory inside the target directory for the programs that the benchmark compares with
/// minicloud. It is used for programs that are not on the search path.
const PEERS: &str = "peers";

/// Downloads the programs that the benchmark compares with minicloud. Without them, their
/// measurements are skipped.
///
/// The Debian packages are only unpacked, not installed. Debian would start each program as a
/// service, on the ports that minicloud needs.
pub fn peers() -> anyhow::Result<()> {
    debian_clients()?;
    for (program, package) in [
        ("docker-registry", "docker-registry"),
        ("etcd", "etcd-server"),
        ("haproxy", "haproxy"),
    ] {
        if let Err(error) = unpacked(program, package) {
            eprintln!("note: measurements that need {package} are skipped: {error:#}");
        }
    }
    redis_server()
}

pub fn peer_program(name: &str) -> PathBuf {
    run::target_dir().join(PEERS).join("usr/bin").join(name)
}

/// The package of `wasmtime serve`, and the features that this command needs.
const WASMTIME: (&str, &str) = (
    "wasmtime-cli@48.0.12",
    "run,serve,cranelift,component-model-async,pooling-allocator,parallel-compilation,gc-drc",
);

/// Builds wasmtime, unless it was built before. One on the search path could have another version.
pub fn wasmtime() -> anyhow::Result<()> {
    if peer_program("wasmtime").is_file() {
        return Ok(());
    }

    run::announce("Building wasmtime for the benchmark; this takes 15 minutes on 2 cores");
    let (package, features) = WASMTIME;
    let root = run::target_dir()
        .join(PEERS)
        .join("usr")
        .display()
        .to_string();
    run::cargo(&[
        "install",
        "--locked",
        "--no-default-features",
        "--features",
        features,
        "--root",
        &root,
        package,
    ])
}

/// Unpacks a Debian package and those of its dependencies that are not installed.
fn unpacked(program: &str, package: &str) -> anyhow::Result<()> {
    let folder = run::target_dir().join(PEERS);
    let is_in = |subfolder| folder.join(subfolder).join(program).is_file();
    if run::exists(program) || is_in("usr/bin") || is_in("usr/sbin") {
        return Ok(());
    }

    ensure!(
        run::exists("apt-get") && run::exists("dpkg-deb"),
        "this needs apt-get and dpkg-deb from Debian"
    );
    let missing = format!(
        "$(apt-get --simulate --no-install-recommends install {package} | awk '/^Inst/ {{ print $2 }}')"
    );
    let script = format!(
        "cd \"$(mktemp -d)\" && apt-get -qq -o APT::Sandbox::User=root download {package} {missing} && ls | xargs -I FILE dpkg-deb -x FILE '{}' && rm -r \"$PWD\"",
        folder.display()
    );
    run::program(".", "sh", &["-c", &script])
}

/// Creates `redis-server` as a link to `redis-check-rdb`. Both are the same program, which acts
/// according to the name of its file.
fn redis_server() -> anyhow::Result<()> {
    let link = run::target_dir().join(PEERS).join("usr/bin/redis-server");
    if run::exists("redis-server") || !run::exists("redis-check-rdb") || link.exists() {
        return Ok(());
    }
    let folder = link.with_file_name("").display().to_string();
    let script = format!(
        "mkdir -p '{folder}' && ln -sf \"$(command -v redis-check-rdb)\" '{}'",
        link.display()
    );
    run::program(".", "sh", &["-c", &script])
}

/// Installs the missing [`CLIENTS`] with apt-get. If that is not possible, prints the command.
fn debian_clients() -> anyhow::Result<()> {
    let missing: Vec<_> = CLIENTS
        .iter()
        .filter(|(program, _)| !run::exists(program))
        .collect();
    if missing.is_empty() {
        return Ok(());
    }

    let packages: Vec<_> = missing.iter().map(|(_, package)| *package).collect();
    let is_root = run::output("id", &["-u"]).as_deref() == Some("0");
    if !is_root || !run::exists("apt-get") {
        eprintln!(
            "note: tests that need {} are skipped; to install the packages on Debian, run as root: apt-get install {}",
            packages.join(", "),
            packages.join(" ")
        );
        return Ok(());
    }

    run::program(".", "apt-get", &["-qq", "update"])?;
    let mut install = vec![
        "DEBIAN_FRONTEND=noninteractive",
        "apt-get",
        "-qq",
        "install",
        "--yes",
        "--no-install-recommends",
    ];
    install.extend(packages);
    run::program(".", "env", &install)
}
