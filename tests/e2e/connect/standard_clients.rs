//! Common programs as clients of real nodes: curl, dig, redis-cli, redis-benchmark and httping.
use std::collections::BTreeSet;

use crate::support::programs::{Background, installed, output, run_command, run_with_input};
use crate::support::{Cluster, DNS_PORT, Node, deploy_dockercoins, wait_for, wait_until};

/// The SHA-256 digest of an empty body, in hexadecimal.
const EMPTY_SHA256: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

#[test]
fn curl_and_httping_reach_services_through_every_node_and_through_the_proxy() {
    if !installed(&["curl", "httping"]) {
        return;
    }
    let cluster = Cluster::with_workers(2);
    let manager = &cluster.nodes[0];
    deploy_dockercoins(manager);

    for node in &cluster.nodes {
        wait_for("the page answers", || node.http(8000, "/json"));
        let ip = node.ip;
        assert!(curl(&format!("http://{ip}:8001/")).starts_with("RNG running on rng-1"));
        assert_eq!(
            curl(&format!("--data-binary '' http://{ip}:8002/")),
            EMPTY_SHA256
        );

        let redirect = curl(&format!(
            "--output /dev/null --write-out '%{{http_code}} %{{redirect_url}}' http://{ip}:8000/"
        ));
        assert_eq!(redirect, format!("302 http://{ip}:8000/index.html"));

        let page_data = curl(&format!("http://{ip}:8000/json"));
        let page_data: serde_json::Value = serde_json::from_str(&page_data).unwrap();
        assert!(
            page_data["now"].is_f64() && page_data["coins"].is_u64(),
            "{page_data}"
        );
    }

    for port in [8001, 8002] {
        let report = output(&format!(
            "httping -c 3 http://{}:{port}/",
            cluster.nodes[2].ip
        ));
        assert!(
            report.contains("3 connects, 3 ok, 0.00% failed"),
            "{report}"
        );
    }

    let listener = format!("{}:1080", cluster.address(100));
    for node in [manager, &cluster.nodes[1]] {
        check_proxy(node, &listener);
    }
    let refused = manager.refused(&format!("proxy --listen {listener} --network absent"));
    assert!(refused.contains("absent"), "{refused}");
}

/// Starts a SOCKS proxy into the network of DockerCoins and reaches services by their names.
fn check_proxy(node: &Node, listener: &str) {
    let proxy = Background::start(
        node.command(&format!("proxy --listen {listener} --network dockercoins")),
    );
    proxy.line_with(listener);

    let through_proxy =
        |arguments: &str| curl(&format!("--socks5-hostname {listener} {arguments}"));
    assert!(through_proxy("http://rng/").starts_with("RNG running on rng-1"));
    assert_eq!(
        through_proxy("--output /dev/null --write-out %{size_download} http://rng/32"),
        "32"
    );
    assert_eq!(
        through_proxy("--data-binary '' http://hasher.dockercoins.minicloud/"),
        EMPTY_SHA256
    );
    assert!(through_proxy("http://webui/index.html").contains("DockerCoins"));

    let unknown_name = run_command(&format!(
        "curl --silent --show-error --socks5-hostname {listener} http://absent/"
    ));
    assert_eq!(
        unknown_name.code,
        Some(97),
        "the proxy reports an unknown name: {unknown_name:?}"
    );
    let closed_port = run_command(&format!(
        "curl --silent --show-error --socks5-hostname {listener} http://rng:81/"
    ));
    assert_eq!(
        closed_port.code,
        Some(97),
        "the proxy reports a closed port: {closed_port:?}"
    );
}

fn curl(arguments: &str) -> String {
    output(&format!(
        "curl --silent --show-error --fail --max-time 30 {arguments}"
    ))
}

#[test]
fn dig_resolves_the_names_of_services_on_every_node() {
    if !installed(&["dig"]) {
        return;
    }
    let cluster = Cluster::with_workers(1);
    let manager = &cluster.nodes[0];
    deploy_dockercoins(manager);
    manager.ok("service scale hasher=3");

    let rng = manager.rows("service inspect rng");
    let virtual_ip = rng[0]["vips"][0]["address"].as_str().unwrap();
    let task_ips: BTreeSet<String> = manager
        .running("hasher")
        .iter()
        .map(|task| task["networks"]["dockercoins"].as_str().unwrap().to_owned())
        .collect();
    assert_eq!(task_ips.len(), 3);

    for node in &cluster.nodes {
        wait_until("the name resolves to three tasks", || {
            let answer = dig(node, "+short tasks.hasher.dockercoins.minicloud");
            answer.lines().count() == 3
        });
        for transport in ["+notcp", "+tcp"] {
            check_names(node, transport, virtual_ip, &task_ips);
        }

        let ipv6 = dig(node, "AAAA rng.dockercoins.minicloud");
        assert!(
            ipv6.contains("status: NOERROR") && ipv6.contains("ANSWER: 0"),
            "{ipv6}"
        );
    }

    manager.ok("service rm hasher");
    for node in &cluster.nodes {
        wait_until("the name of the removed service no longer resolves", || {
            dig(node, "hasher.dockercoins.minicloud").contains("status: NXDOMAIN")
        });
    }
}

fn check_names(node: &Node, transport: &str, virtual_ip: &str, task_ips: &BTreeSet<String>) {
    let short = |name: &str| dig(node, &format!("{transport} +short {name}"));
    assert_eq!(short("rng.dockercoins.minicloud").trim(), virtual_ip);
    assert_eq!(short("RNG.DockerCoins.minicloud.").trim(), virtual_ip);

    let answer = short("tasks.hasher.dockercoins.minicloud");
    let resolved: BTreeSet<String> = answer.lines().map(str::to_owned).collect();
    assert_eq!(&resolved, task_ips);

    for (name, status) in [
        ("absent.dockercoins.minicloud", "NXDOMAIN"),
        ("rng.absent.minicloud", "NXDOMAIN"),
        ("example.com", "REFUSED"),
        ("rng.dockercoins.minicloud", "NOERROR"),
    ] {
        let answer = dig(node, &format!("{transport} {name}"));
        assert!(
            answer.contains(&format!("status: {status}")),
            "{name}: {answer}"
        );
    }
}

fn dig(node: &Node, arguments: &str) -> String {
    output(&format!(
        "dig @{} -p {DNS_PORT} +tries=1 +time=5 {arguments}",
        node.ip
    ))
}

#[test]
fn the_clients_of_redis_work_with_the_redis_image() {
    if !installed(&["redis-cli", "redis-benchmark"]) {
        return;
    }
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    node.ok("service create --name redis --constraint node.hostname==node2 -p 6379:6379 redis");
    for node in &cluster.nodes {
        wait_until("redis answers", || {
            run_command(&format!("redis-cli -h {} PING", node.ip)).out == "PONG\n"
        });
    }

    check_redis_cli(node);

    let benchmark = run_command(&format!(
        "redis-benchmark -h {} -t ping,set,get,incr,lpush,hset -n 2000 -q",
        node.ip
    ));
    assert_eq!(benchmark.code, Some(0), "{benchmark:?}");

    for name in [
        "PING_INLINE",
        "PING_MBULK",
        "SET",
        "GET",
        "INCR",
        "LPUSH",
        "HSET",
    ] {
        assert!(
            benchmark.out.contains(&format!("{name}: ")),
            "{name} is missing: {benchmark:?}"
        );
    }
    // redis-benchmark prints a warning if the server does not support `CONFIG GET`.
    let report = benchmark.out + &benchmark.err;
    assert!(!report.to_lowercase().contains("warning"), "{report}");

    assert_eq!(
        redis_cli(&cluster.nodes[1], "GET counter:__rand_int__"),
        "2000\n"
    );
}

fn check_redis_cli(node: &Node) {
    for (command, answer) in [
        ("SET greeting hello", "OK\n"),
        ("GET greeting", "hello\n"),
        ("INCR count", "1\n"),
        ("INCRBY count 41", "42\n"),
        ("LPUSH list a b c", "3\n"),
        ("LRANGE list 0 -1", "c\nb\na\n"),
        ("HSET wallet field value", "1\n"),
        ("HLEN wallet", "1\n"),
        ("TYPE wallet", "hash\n"),
    ] {
        assert_eq!(redis_cli(node, command), answer, "{command}");
    }

    let info = redis_cli(node, "INFO");
    assert!(
        info.contains("redis_version:") && info.contains("db0:keys=4"),
        "{info}"
    );
    let unknown = redis_cli(node, "NOSUCH x");
    assert!(
        unknown.starts_with("ERR unknown command 'NOSUCH'"),
        "{unknown}"
    );
    let map = redis_cli(node, "-3 HGETALL wallet");
    assert_eq!(map, "field value\n", "RESP3 has maps");

    let commands: String = (0..1_000)
        .map(|number| format!("SET key{number} value{number}\r\n"))
        .collect();
    let piped = run_with_input(
        &format!("redis-cli -h {} --pipe", node.ip),
        commands.as_bytes(),
    );
    assert!(piped.out.contains("errors: 0, replies: 1000"), "{piped:?}");
    assert_eq!(redis_cli(node, "GET key999"), "value999\n");
}

/// Sends a command to port 6379 of this node.
fn redis_cli(node: &Node, command: &str) -> String {
    output(&format!("redis-cli -h {} {command}", node.ip))
}
