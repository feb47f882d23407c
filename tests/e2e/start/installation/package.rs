//! The files of `cargo xtask dist`.
use std::path::Path;
use std::time::Duration;

use super::{VERSION, newer_program};
use crate::support::programs::{DEVELOPMENT_BUILD, in_target, output};
use crate::support::servers::Servers;
use crate::support::{http, quote, wait_at_most, wait_until};

/// A new version compiles all five components again, and the compiler of the development build is slow.
const COMPILING_TIMEOUT: Duration = Duration::from_secs(300);

fn dist(program: &Path, out: &Path) {
    let xtask = quote(in_target("debug/xtask"));
    output(&format!(
        "{xtask} dist --program {} --out {}",
        quote(program),
        quote(out)
    ));
}

#[test]
#[ignore = "boots a server; cargo xtask test --full runs it"]
fn the_package_installs_upgrades_and_removes() {
    let Some(mut world) = Servers::start(1, DEVELOPMENT_BUILD) else {
        return;
    };
    let (newer, version) = newer_program(&world.program(), world.laptop.home());
    dist(&world.program(), &world.servers[0].root.join("srv/old"));
    dist(&newer, &world.servers[0].root.join("srv/new"));

    let server = &mut world.servers[0];
    server.ok("cd /srv/old; sha256sum --check SHA256SUMS; tar xzf *.tar.gz");
    assert_eq!(
        server.ok("/srv/old/minicloud-*/bin/minicloud --version"),
        format!("minicloud {VERSION}\n")
    );
    server.ok("dpkg --install /srv/old/*.deb");
    server.ok("for name in wasmtime imbl wasip3 preact uplot; do zgrep -qw $name /usr/share/doc/minicloud/notices.gz || exit; done");
    assert_eq!(
        server.ok("systemd-analyze verify --man=no minicloud.service 2>&1"),
        ""
    );
    server.ok("systemd-analyze security --threshold=25 minicloud.service");
    server.ok("zgrep replicas /usr/share/man/man1/minicloud-service-create.1.gz; . /usr/share/bash-completion/completions/minicloud");

    // Scripts that name a folder work as without the package.
    server.ok("minicloud --data-dir /tmp/own init --listen-addr 127.0.0.1:2400; ! systemctl is-active minicloud");
    server.ok("minicloud --data-dir /tmp/own leave --force");
    let error = server.run("minicloud init --listen-addr 192.0.2.1").err;
    assert!(
        error.contains("192.0.2.1") && error.lines().count() == 1,
        "{error}"
    );

    server.ok("minicloud init --advertise-addr eth0; systemctl is-active minicloud; minicloud network create coins");
    server.ok("for name in redis rng hasher worker; do minicloud service create -q --network coins --name $name $name; done");
    server.ok("minicloud service create -q --network coins --name webui -p 80:80 webui");
    let mines = || {
        let answer = world
            .machines
            .hub
            .enter(|| http("10.77.0.1:80".parse().unwrap(), "/json"));
        answer.is_some_and(super::shows_coins)
    };
    wait_until("DockerCoins mines", mines);

    server.pull_plug();
    server.boot();
    wait_until("DockerCoins mines after a reboot", mines);
    server.ok("dpkg --install /srv/new/*.deb");
    wait_until("the node has the new version", || {
        server
            .run("minicloud version")
            .out
            .matches(&version)
            .count()
            == 2
    });

    server.ok(
        "dpkg --remove minicloud; ! systemctl is-active minicloud; ! test -e /usr/bin/minicloud",
    );
    server.ok("dpkg --install /srv/new/*.deb");
    wait_at_most(
        COMPILING_TIMEOUT,
        "DockerCoins mines after a new installation",
        || mines().then_some(()),
    );
    assert!(
        server
            .ok("dpkg --purge minicloud")
            .contains("remain in /var/lib/minicloud")
    );

    // The unit of a lone binary hides that of the package. The warning says what to do.
    server.ok("/srv/old/minicloud-*/bin/minicloud system install");
    let installed = server.ok("dpkg --install /srv/new/*.deb 2>&1");
    assert!(
        installed.contains("warning: the service still runs /usr/local/bin/minicloud"),
        "{installed}"
    );
    server.ok(
        "minicloud system uninstall; rm /usr/local/bin/minicloud; systemctl enable --now minicloud",
    );
    wait_until("DockerCoins mines with the package", mines);
    assert_eq!(server.ok("minicloud version").matches(&version).count(), 2);
}
