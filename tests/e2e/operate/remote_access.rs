//! A laptop operates a cluster: logins, contexts, roles, failover and the audit log.
use std::process::Stdio;

use rustix::process::{Signal, kill_process};

use crate::support::laptop::Laptop;
use crate::support::machines::Machines;
use crate::support::programs::{Background, installed, output};
use crate::support::{Cluster, guest, quote, wait_for};

const COMPOSE: &str = "services:
  web:
    build: ./web
    ports: ['8000:80']
    volumes: ['data:/data']
    secrets: [key]
networks: {default: {attachable: true}}
volumes: {data: {}}
secrets: {key: {file: ./key}}
";

#[test]
fn a_deployer_runs_its_stack_from_a_laptop_until_it_is_removed() {
    if !installed(&["curl"]) {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let laptop = Laptop::of_user(node, "--role deployer --stack shop --ports 8000 ci");

    laptop.ok(&format!("mkdir -p shop/web; echo 1 > shop/key; echo hello > shop/web/index.html; echo {} > shop/compose.yml", quote(COMPOSE)));
    laptop.ok("cd shop; minicloud deploy");
    assert_eq!(node.http(8000, "/").unwrap().1, "hello\n");
    laptop.refused(
        "cd shop; minicloud deploy -p bank",
        "'bank_web' is not in your stacks",
    );
    laptop.refused(
        "minicloud join-token worker",
        "needs the role administrator",
    );

    let cli = quote(guest("test-cli2"));
    laptop.ok(&format!("minicloud build -t shop_cli {cli}; mkdir job; echo 'services: {{job: {{image: shop_cli}}}}' > job/compose.yml"));
    assert!(
        laptop
            .ok("cd job; minicloud compose -p shop_job up")
            .contains("hello")
    );
    laptop.ok("minicloud run -d --name shop_once shop_cli");
    Background::start(laptop.command("exec minicloud service logs -f shop_once"))
        .line_with("hello");
    assert_eq!(
        laptop.ok(&format!("echo ping | minicloud run --rm -i {cli} tee")),
        "ping\n"
    );
    laptop.ok("head -c 5000000 /dev/urandom > a; minicloud volume cp a shop_data:a; minicloud volume cp shop_data:a b; cmp a b");

    let socks = format!("{}:1080", cluster.address(100));
    let _proxy = Background::start(laptop.command(&format!(
        "exec minicloud proxy --network shop_default --listen {socks}"
    )));
    let fetch = format!("curl -sf --socks5-hostname {socks} http://web/");
    assert_eq!(
        wait_for("the proxy answers", || Some(laptop.run(&fetch).out)
            .filter(|out| !out.is_empty())),
        "hello\n"
    );

    let mut events = Background::start(laptop.command("exec minicloud events --since 1h 2>&1"));
    events.line_with("shop_web");
    node.ok("user rm ci");
    events.line_with("error: this login has expired, or was revoked");
    assert_eq!(events.code(), Some(1));

    // A new user with the same name does not inherit the certificate.
    node.ok("user create --role administrator ci");
    laptop.refused("minicloud service ls", "revoked");
    let audit = node.ok("audit --format '{{.User}} {{.Outcome}} {{.Action}} {{.Object}}'");
    for line in [
        "(local) allowed user create ci",
        "ci allowed login",
        "ci allowed deploy shop",
        "ci refused GET /v1/join-token/worker",
    ] {
        assert!(audit.contains(line), "{line}: {audit}");
    }
}

#[test]
fn run_shortens_its_name_for_a_long_stack() {
    let cluster = Cluster::new();
    let (node, stack) = (&cluster.nodes[0], "s".repeat(50));
    let laptop = Laptop::of_user(node, &format!("--role deployer --stack {stack} ci"));

    let run = format!("minicloud run -d {}", quote(guest("test-cli2")));
    laptop.ok(&format!("{run}; {run}"));
    let names = node.ok("service ls --format '{{.Name}}'");
    let is_own = |name: &&str| name.starts_with(&format!("{stack}_")) && name.len() == 63;
    assert_eq!(names.lines().filter(is_own).count(), 2, "{names}");
}

#[test]
fn logins_and_contexts_explain_mistakes() {
    let (cluster, other) = (Cluster::with_workers(1), Cluster::new());
    let (node, laptop) = (&cluster.nodes[0], Laptop::new(None));
    let token = node.ok("user create -q reader").trim().to_owned();
    let login =
        |address: std::net::IpAddr| format!("minicloud login --name cloud {token} {address}");

    laptop.refused("minicloud login ghcr.io", "Docker's config file");
    laptop.refused("minicloud login -u name ghcr.io", "Docker's config file");
    laptop.refused(
        &format!("minicloud login {} {}", &token[..50], node.ip),
        "incomplete",
    );
    laptop.refused(
        &format!("minicloud login {} {token}", node.ip),
        "comes first",
    );
    laptop.refused(
        &format!("minicloud login --context cloud {token} {}", node.ip),
        "with --name",
    );
    laptop.refused(&login(other.nodes[0].ip), "belongs to another cluster");
    laptop.refused(&login(cluster.nodes[1].ip), "is a worker");
    laptop.ok(&login(node.ip));
    laptop.refused(&login(node.ip), "was used already");

    assert_eq!(laptop.ok("minicloud node ls -q").lines().count(), 2);
    assert_eq!(
        laptop.ok("stat -c %a .config/minicloud/contexts/cloud.json"),
        "600\n"
    );
    assert!(
        !laptop
            .ok("minicloud context inspect; minicloud context ls")
            .contains("PRIVATE")
    );
    laptop.refused("minicloud service rm web", "needs the role deployer");
    laptop.refused("minicloud --context cloud stop", "without --context");
    laptop.refused("minicloud --context missing node ls", "no such context");
    laptop.refused("minicloud context rm cloud", "current one");
    laptop.refused("MINICLOUD_DATA_DIR=nothing minicloud node ls", "no node in");

    let ci = Laptop::new(None);
    ci.ok(&format!(
        "echo {} | minicloud context import prod -",
        quote(laptop.ok("minicloud context export cloud"))
    ));
    ci.ok("MINICLOUD_CONTEXT=prod minicloud node ls; minicloud context use prod");

    let mut events = Background::start(ci.command("exec minicloud events --since 1h 2>&1"));
    events.line_with("node");
    node.ok("user update --expires 1s reader");
    events.line_with("expired");
    assert_eq!(events.code(), Some(1));
    node.ok("user update --expires never reader");
    laptop.ok("minicloud node ls");
    node.ok("user update --revoke reader");
    laptop.refused("minicloud node ls", "revoked");
    laptop.refused("minicloud version", "revoked");

    laptop.ok("head -c 99 /bin/sh > .config/minicloud/current-context");
    laptop.refused("minicloud stack rm shop", "minicloud context use");
    laptop.ok("minicloud context use default");
}

#[test]
fn a_new_login_neither_replaces_nor_revives_another() {
    let cluster = Cluster::new();
    let (node, laptop) = (&cluster.nodes[0], Laptop::new(None));
    let log_in = |command: &str| {
        let token = node.ok(command);
        laptop.ok(&format!("minicloud login {} {}", token.trim(), node.ip));
        laptop.ok("minicloud context show").trim().to_owned()
    };

    let first = log_in("user create -q --role administrator admin");
    assert_eq!(log_in("user create -q ci"), format!("{first}-2"));
    laptop.ok(&format!(
        "minicloud --context {first} user update --expires 1ms ci"
    ));
    laptop.refused("minicloud node ls", "expired");

    node.ok("user update --new-token --expires 1h ci");
    laptop.refused("minicloud node ls", "revoked");
    let audit = node.ok("audit --format '{{.User}} {{.Outcome}} {{.Detail}}'");
    for line in [
        "ci refused",
        "(local) allowed expiry, logins revoked, new token",
    ] {
        assert!(audit.contains(line), "{line}: {audit}");
    }
}

#[test]
fn each_login_keeps_its_key() {
    let cluster = Cluster::new();
    let (node, laptop) = (&cluster.nodes[0], Laptop::new(None));
    let users = || {
        let users = laptop.ok("minicloud context ls --format '{{.User}}' | sort");
        Vec::from_iter(users.split_whitespace()).join(" ")
    };

    for user in ["a", "b", "c", "d", "e", "f"] {
        let token = node.ok(&format!("user create -q {user}"));
        std::fs::write(laptop.home().join(format!("{user}.token")), token).unwrap();
    }
    laptop.ok(&format!(
        "cat *.token | xargs -P 6 -I TOKEN minicloud login TOKEN {}",
        node.ip
    ));
    assert_eq!(users(), "a b c d e f");

    laptop.log_in(node, "first");
    laptop.log_in(node, "second");
    assert_eq!(users(), "a b c d e f first second");
    assert!(
        laptop
            .ok("minicloud context inspect cloud")
            .contains("second")
    );
    laptop.ok("minicloud --context cloud-old node ls");
}

#[test]
fn a_context_fails_over_and_the_audit_log_survives() {
    let cluster = Cluster::with_managers(3);
    let laptop = Laptop::of_user(&cluster.nodes[0], "--role administrator admin");
    laptop.ok("minicloud network create first");
    laptop.refused("minicloud user rm admin", "your own access");

    let pid = cluster.nodes[0].pid().unwrap();
    kill_process(pid, Signal::STOP).unwrap();
    laptop.ok("minicloud network create second");
    for node in &cluster.nodes {
        node.kill();
    }

    let restarts = [1, 2].map(|index| {
        cluster.nodes[index]
            .command("start")
            .stdout(Stdio::null())
            .spawn()
            .unwrap()
    });
    for mut restart in restarts {
        assert!(restart.wait().unwrap().success());
    }
    let audit = laptop.ok("minicloud audit -f user=admin -f action=network --format '{{.Object}}'");
    assert_eq!(audit, "first\nsecond\n");
}

#[test]
fn tcp_carries_everything_where_udp_is_blocked() {
    let Some(machines) = Machines::new(1).filter(|_| installed(&["iptables"])) else {
        return;
    };
    let cluster = machines.prepare_nodes();
    let (node, laptop) = (&cluster.nodes[0], Laptop::new(Some(&machines.hub)));
    node.ok(&format!("init --advertise-addr {}", node.ip));
    output(&format!(
        "ip netns exec {} iptables --wait -A OUTPUT -p udp -j DROP",
        machines.hub.name()
    ));

    laptop.log_in(node, "--role administrator admin");
    laptop.ok("minicloud volume create data; head -c 9000000 /dev/urandom > a");
    laptop.ok("minicloud volume cp a data:a; minicloud volume cp data:a b; cmp a b");
    laptop.ok(&format!(
        "head -c 3000000 a > c; minicloud run --rm -i {} tee < c 2>/dev/null | cmp c",
        quote(guest("test-cli2"))
    ));
    laptop.refused(
        "tar c a | minicloud volume import missing -",
        "no such volume",
    );

    let mut events = Background::start(laptop.command("exec minicloud events --since 1h 2>&1"));
    events.line_with("volume");
    node.ok("user rm admin");
    events.line_with("revoked");
    assert_eq!(events.code(), Some(1));
}

#[test]
fn a_user_is_served_as_soon_as_a_starting_node_has_its_socket() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let laptop = Laptop::of_user(node, "--role viewer guest");
    let socket = quote(node.data_dir.join("minicloud.sock"));

    for _ in 0..3 {
        node.ok("stop");
        let line = format!("until [ -S {socket} ]; do sleep 0.005; done; minicloud service ls");
        let mut asking = Background::start(laptop.command(&line));
        node.ok("start");
        assert_eq!(asking.code(), Some(0));
    }
}
