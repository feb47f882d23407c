//! Provides the programs that the benchmark compares with minicloud.
use std::path::PathBuf;

use anyhow::ensure;

use super::MissingPackages;
use crate::run;

/// Directory inside the target directory for the programs that the benchmark compares with
/// minicloud. It is used for programs that are not on the search path.
const PEERS: &str = "peers";

/// Downloads the programs that the benchmark compares with minicloud. Without them, their
/// measurements are skipped.
///
/// The Debian packages are only unpacked, not installed. Debian would start each program as a
/// service, on the ports that minicloud needs.
pub fn peers() -> anyhow::Result<()> {
    MissingPackages::find()?.install()?;
    for (program, package) in [
        ("docker-registry", "docker-registry"),
        ("etcd", "etcd-server"),
        ("haproxy", "haproxy"),
        ("pg_ctlcluster", "postgresql"),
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
