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
pub(crate) fn peers() -> anyhow::Result<()> {
    MissingPackages::find()?.install()?;
    for (program, package) in [
        ("docker-registry", "docker-registry"),
        ("etcd", "etcd-server"),
        ("haproxy", "haproxy"),
    ] {
        unpack_if_possible(program, package);
    }
    postgres();
    redis_server()
}

pub(super) fn postgres() {
    unpack_if_possible("pg_ctlcluster", "postgresql");
}

/// The engine of Docker, and a program for its containers.
pub(crate) fn docker() {
    unpack_if_possible("dockerd", "docker.io");
    unpack_if_possible("busybox", "busybox-static");
}

fn unpack_if_possible(program: &str, package: &str) {
    if let Err(error) = unpacked(program, package) {
        eprintln!("note: what needs {package} is skipped: {error:#}");
    }
}

pub(crate) fn peer_program(name: &str) -> PathBuf {
    run::target_dir().join(PEERS).join("usr/bin").join(name)
}

/// The version of `wasmtime serve`, and the features that this command needs.
const WASMTIME: (&str, &str) = (
    "48.0.8",
    "run,serve,cranelift,component-model-async,pooling-allocator,parallel-compilation,gc-drc",
);
/// `wasmtime serve` has no `wasi:tls`, which each Python component imports, and no option to leave it out.
/// These lines give it functions that trap.
const WASMTIME_EDIT: &str = r#"/^ *self.add_to_linker(&mut linker)?;/a\
    let mut tls = linker.instance("wasi:tls/types@0.2.0-draft")?;\
    for name in ["client-handshake", "client-connection", "future-client-streams"] {\
        tls.resource(name, wasmtime::component::ResourceType::host::<()>(), |_, _| Ok(()))?;\
    }\
    for name in ["[constructor]client-handshake", "[static]client-handshake.finish",\
        "[method]client-connection.close-output", "[method]future-client-streams.subscribe",\
        "[method]future-client-streams.get"] {\
        tls.func_new(name, |_, _, _, _| wasmtime::bail!("no TLS"))?;\
    }"#;

/// Builds wasmtime, unless it was built before. One on the search path could have another version.
/// Like the releases of its makers, it aborts on a panic and has no link-time optimisation.
pub(crate) fn wasmtime() -> anyhow::Result<()> {
    if peer_program("wasmtime").is_file() {
        return Ok(());
    }

    run::announce("Building wasmtime for the benchmark; this takes 15 minutes on 2 cores");
    let (version, features) = WASMTIME;
    let script = format!(
        r#"set -e
        mkdir -p "$1/src"; cd "$1/src"
        cargo info --quiet wasmtime-cli@{version} >/dev/null
        cp -R "${{CARGO_HOME:-$HOME/.cargo}}"/registry/src/*/wasmtime-cli-{version}/. .
        sed -i '{WASMTIME_EDIT}' src/commands/serve.rs
        printf '\n[workspace]\n' >> Cargo.toml
        export CARGO_PROFILE_RELEASE_PANIC=abort
        cargo install --locked --path . --no-default-features --features {features} --root "$1""#
    );
    let root = run::target_dir().join(PEERS).join("usr");
    run::program(".", "sh", &["-c", &script, "sh", &root.to_string_lossy()])
}

/// Unpacks a Debian package and those of its dependencies that are not installed.
fn unpacked(program: &str, package: &str) -> anyhow::Result<()> {
    let folder = run::target_dir().join(PEERS);
    let is_in = |subfolder| folder.join(subfolder).join(program).is_file();
    if run::exists(program) || ["usr/bin", "usr/sbin", "bin"].into_iter().any(is_in) {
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
