//! Other machines than that of the test: a laptop that cannot run a node, and a server with arm64.
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::run::copies::{ask, wait_for_copies};
use crate::start::installation::{newer_program, publish, shows_coins};
use crate::support::laptop::Laptop;
use crate::support::programs::{DEVELOPMENT_BUILD, in_target, output, run, skip};
use crate::support::{Cluster, DNS_PORT, guest, quote, wait_at_most, wait_until};

/// An unoptimised compiler under an emulator is very slow.
const EMULATED_TIMEOUT: Duration = Duration::from_secs(15 * 60);
/// Runs its arguments where the kernel starts programs for arm64 with qemu, with the pages of a Raspberry Pi 5.
/// qemu needs memory for each page of addresses, of which a node without a limit reserves terabytes.
const WITH_QEMU: &str = r#"#!/bin/sh
ulimit -v 8000000
export QEMU_LD_PREFIX=/usr/aarch64-linux-gnu QEMU_PAGESIZE=16384
exec unshare --map-root-user --mount sh -c '
    mount -t binfmt_misc none /proc/sys/fs/binfmt_misc &&
    grep ^: /usr/lib/binfmt.d/qemu-aarch64.conf >/proc/sys/fs/binfmt_misc/register &&
    exec "$@"' sh PROGRAM "$@"
"#;

fn built(path: &str, platform: &str) -> Option<PathBuf> {
    let program = in_target(path);
    if !program.exists() {
        skip(&format!(
            "the program is missing; run 'cargo xtask platforms {platform}'"
        ));
    }
    program.exists().then_some(program)
}

#[test]
fn a_laptop_without_a_node_builds_and_deploys_and_says_what_needs_linux() {
    let Some(program) = built("without-node/minicloud", "without-node") else {
        return;
    };
    let cluster = Cluster::new();
    let (node, laptop) = (&cluster.nodes[0], Laptop::with_program(&program, None));
    laptop.ok("mkdir -p shop/site && echo hello > shop/site/index.html");
    let compose = "services:\n  web:\n    build: site\n    ports: ['8000:80']\n";
    fs::write(laptop.home().join("shop/compose.yml"), compose).unwrap();

    for command in [
        "init",
        "join --token x 192.0.2.1",
        "start --foreground",
        "leave --force",
        "recover --force-new-cluster",
        "system install",
        "demo",
        "--data-dir here stop",
        "--data-dir here service ls",
        "--data-dir here doctor",
        "--data-dir here compose -f shop/compose.yml up -d",
    ] {
        laptop.refused(&format!("minicloud {command}"), "needs Linux");
    }
    assert!(!laptop.home().join("here").exists());

    laptop.log_in(node, "--role administrator admin");
    laptop.ok("cd shop && minicloud deploy");
    wait_until("the site answers", || {
        node.http(8000, "/") == Some((200, "hello\n".into()))
    });

    // This needs the engine.
    laptop.ok(r#"echo '(module (memory (export "memory") 1) (func (export "_start")))' > job.wat"#);
    laptop.ok("minicloud build -t job job.wat && minicloud run --rm job");
    assert!(laptop.ok("minicloud service ls").contains("shop_web"));
}

#[test]
#[ignore = "emulates another processor for minutes; cargo xtask test --full runs it"]
fn an_arm64_node_runs_dockercoins_holds_a_copy_and_gets_its_own_binary_in_an_upgrade() {
    let Some(arm64) = built("aarch64-unknown-linux-gnu/debug/minicloud", "arm64") else {
        return;
    };
    let mut cluster = Cluster::empty();
    let folder = cluster.folder().to_owned();
    let (own, emulated) = (
        folder.join("x86_64/minicloud"),
        folder.join("aarch64/minicloud"),
    );
    for program in [&own, &emulated] {
        fs::create_dir(program.parent().unwrap()).unwrap();
    }
    output(&format!(
        "strip -o {} {}",
        quote(&own),
        quote(DEVELOPMENT_BUILD)
    ));
    fs::copy(arm64, &emulated).unwrap();
    let Some(with_qemu) = with_qemu(&emulated) else {
        return;
    };

    let ip = cluster.add_node().ip;
    cluster.nodes[0].program = own.clone();
    cluster.nodes[0].ok(&format!(
        "init --listen-addr {ip} --dns-addr {ip}:{DNS_PORT} --hostname node1"
    ));
    let files = quote(guest("test-files"));
    cluster.nodes[0].ok(&format!(
        "service create -q --name files -p 7000:7000 --mount source=data,target=/data,copies=2 {files}"
    ));

    let token = cluster.nodes[0].ok("join-token -q worker");
    let other = cluster.add_node().ip;
    cluster.nodes[1].program = with_qemu;
    cluster.nodes[1].ok(&format!(
        "join --listen-addr {other} --dns-addr off --hostname node2 --token {token} {ip}"
    ));
    let manager = &cluster.nodes[0];
    assert!(manager.ok("node inspect node2").contains("aarch64"));

    wait_for_copies(manager, 2);
    assert_eq!(ask(manager, "put /data/kept text"), "ok");
    manager.ok("volume verify data");

    manager.ok("network create coins");
    for (name, port) in [
        ("redis", ""),
        ("rng", ""),
        ("hasher", ""),
        ("worker", ""),
        ("webui", "-p 8000:80"),
    ] {
        manager.ok(&format!(
            "service create -d --network coins --constraint node.hostname==node2 --name {name} {port} {name}"
        ));
    }
    let mines = || {
        manager
            .http(8000, "/json")
            .filter(|answer| shows_coins(answer.clone()))
    };
    wait_at_most(EMULATED_TIMEOUT, "DockerCoins mines on arm64", mines);

    manager.ok("service rm redis rng hasher worker webui files");
    let release = folder.join("release");
    let (newer, version) = newer_program(&own, own.parent().unwrap());
    publish(&release, "x86_64", &newer);
    for incomplete in [&newer, &release] {
        let refusal = manager.refused(&format!("upgrade {}", quote(incomplete)));
        assert!(
            refusal.contains("node2") && refusal.contains("aarch64"),
            "{refusal}"
        );
    }
    publish(
        &release,
        "aarch64",
        &newer_program(&emulated, emulated.parent().unwrap()).0,
    );
    let upgraded = manager.ok(&format!("upgrade {}", quote(&release)));
    assert!(
        upgraded.ends_with(&format!("All nodes run {version}.\n")),
        "{upgraded}"
    );
    assert!(manager.ok("node inspect node2").contains("aarch64"));
}

/// Returns a script that starts the program. The machine keeps its own handlers for executables.
fn with_qemu(program: &Path) -> Option<PathBuf> {
    let script = program.with_file_name("with-qemu");
    fs::write(&script, WITH_QEMU.replace("PROGRAM", &quote(program))).unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();

    let tried = run("sh", &[script.to_str().unwrap(), "--version"]);
    if tried.err.contains("mount:") || tried.err.contains("unshare:") {
        skip("binfmt_misc in a user namespace needs Linux 6.7");
        return None;
    }
    assert!(tried.out.starts_with("minicloud "), "{tried:?}");
    Some(script)
}
