//! Installs minicloud on empty servers with a real systemd, `sshd` and `dpkg`, and upgrades it.
mod from_git;
mod package;
mod releases;
mod script;
mod upgrades;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use crate::support::laptop::Laptop;
use crate::support::programs::{DEVELOPMENT_BUILD, output};
use crate::support::servers::Servers;
use crate::support::{http, quote, wait_for, wait_until};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Takes the answer of DockerCoins to `/json`.
pub(crate) fn shows_coins((_, body): (u16, String)) -> bool {
    let figures = serde_json::from_str::<serde_json::Value>(&body);
    figures.is_ok_and(|figures| {
        figures["hashes"]
            .as_str()
            .is_some_and(|hashes| hashes != "0")
    })
}

/// Adds an archive with this binary to a release, as `cargo xtask dist` does.
pub(crate) fn publish(release: &Path, arch: &str, binary: &Path) {
    let name = format!("minicloud-9.0.0-linux-{arch}");
    let folder = release.join(&name).join("bin");
    fs::create_dir_all(&folder).unwrap();
    fs::copy(binary, folder.join("minicloud")).unwrap();

    let pack = format!("tar c {name} | gzip -1 >{name}.tar.gz && sha256sum *.tar.gz >SHA256SUMS");
    output(&format!(
        "sh -c {}",
        quote(format!("cd {} && {pack}", quote(release)))
    ));
}

/// Writes a copy of the program that has a higher version of the same length, and returns both.
/// This needs the development build, because the optimiser splits short texts.
pub(crate) fn newer_program(program: &Path, folder: &Path) -> (PathBuf, String) {
    let mut parts = Vec::from_iter(VERSION.splitn(3, '.').map(str::to_owned));
    parts[2].replace_range(..1, "9");
    let version = parts.join(".");

    let path = folder.join("newer");
    let script = format!("s/\\Q{VERSION}\\E/{version}/g");
    let patched = std::process::Command::new("perl")
        .args(["-0777", "-pe", &script])
        .arg(program)
        .output();
    fs::write(&path, patched.unwrap().stdout).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    (path, version)
}

#[test]
fn a_wrong_binary_is_refused_before_a_server_is_contacted() {
    let laptop = Laptop::new(None);
    laptop.ok("touch empty; mkfifo pipe; tar czf archive empty");

    for (file, reason) in [
        ("empty", "no executable"),
        ("archive", "unpack"),
        ("pipe", "not a file"),
    ] {
        let line = format!("MINICLOUD_SSH=false minicloud init --ssh admin@server --binary {file}");
        laptop.refused(&line, reason);
    }
}

#[test]
#[ignore = "boots servers; cargo xtask test --full runs it"]
fn a_lone_binary_becomes_a_service_that_survives_reboots_hangs_and_upgrades() {
    let Some(mut world) = Servers::start(2, DEVELOPMENT_BUILD) else {
        return;
    };
    let (newer, version) = newer_program(&world.program(), world.laptop.home());
    let laptop = &world.laptop;
    laptop.refused(
        "minicloud init --ssh root@10.77.0.9",
        "check that 'ssh root@10.77.0.9' works",
    );
    laptop.refused(
        "minicloud init --ssh root@server1 --advertise-addr eth9",
        "on root@server1: ",
    );
    laptop.ok("minicloud init --ssh root@server1 --advertise-addr eth0");
    laptop.refused(
        "minicloud node add --role worker root@server1",
        "has already joined as a manager",
    );
    laptop.ok("minicloud node add --role worker admin@server2");
    laptop
        .ok("minicloud service create -q --name rng -p 80:80 --constraint node.role==manager rng");

    // The user of the service cannot replace the binary, so the new one stays in the data directory.
    laptop.ok(&format!("minicloud upgrade {}", newer.display()));

    // The laptop still has the old binary, and a new node gets that.
    world.servers[1].ok("minicloud leave");
    let added = laptop.run("minicloud node add --role worker admin@server2");
    let warning = format!("warning: it runs {VERSION}, and the manager runs {version}");
    assert!(added.err.contains(&warning), "{added:?}");

    let server = &mut world.servers[0];
    assert_eq!(
        server.ok("minicloud --version"),
        format!("minicloud {VERSION}\n")
    );
    server.pull_plug();
    server.boot();
    let answers = || {
        world
            .machines
            .hub
            .enter(|| http("10.77.0.1:80".parse().unwrap(), "/"))
            .is_some()
    };
    wait_until("the service answers after a reboot", answers);
    assert!(
        laptop
            .ok("minicloud version")
            .contains(&format!("Node:    {version}"))
    );
    assert_eq!(
        server.ok("stat -c %U /proc/$(cat /var/lib/minicloud/minicloud.pid)"),
        "minicloud\n"
    );

    server.ok("minicloud stop");
    assert!(
        server
            .run("minicloud start --foreground")
            .err
            .contains("belongs to the user of the service")
    );
    server.ok("mkdir /etc/systemd/system/minicloud.service.d; cd $_; printf '[Service]\\nWatchdogSec=5\\nWatchdogSignal=KILL\\n' > a.conf");
    server.ok("systemctl daemon-reload; minicloud recover --force-new-cluster; minicloud start");
    server.ok("sleep 7; systemctl show minicloud -p NRestarts | grep =0; kill -STOP $(cat /var/lib/minicloud/minicloud.pid)");
    wait_for("the watchdog restarts the node", || {
        server
            .run(
                "journalctl -u minicloud | grep Watchdog >/dev/null && timeout 2 minicloud node ls",
            )
            .code
            .filter(|code| *code == 0)
    });

    // A user runs a node with its own systemd.
    let worker = &world.servers[1];
    worker.ok("minicloud leave; minicloud system uninstall; ! systemctl cat minicloud");
    laptop.ok("ssh admin@server2 'minicloud system install --user && minicloud init --advertise-addr eth0'");
    laptop.ok("ssh admin@server2 'systemctl --user is-active minicloud && minicloud node ls'");
    worker.ok("loginctl enable-linger admin");
    world.servers[1].pull_plug();
    world.servers[1].boot();
    wait_until("the node of the user returns", || {
        world.servers[1]
            .run("minicloud --data-dir ~admin/.local/share/minicloud node ls")
            .code
            == Some(0)
    });
}
