//! `minicloud tap` and `minicloud profile`.
use serde_json::{Value, json};

use super::create;
use crate::connect::routes::site::Site;
use crate::support::laptop::Laptop;
use crate::support::programs::{Background, installed, output};
use crate::support::{Cluster, quote, wait_for};

#[test]
fn tap_shows_each_request_once_with_its_caller_and_without_its_query() {
    let Some(site) = Site::start(2) else {
        return;
    };
    let node = &site.cluster.nodes[0];
    node.ok("network create back");
    create(
        node,
        "web",
        "--network back --constraint node.role==manager -p 8000:80",
        "http3",
    );
    let health = "--health-http / --health-interval 100ms";
    create(
        node,
        "api",
        &format!(
            "--network back --constraint node.role==worker -p 8001:80 --route api.test {health}"
        ),
        "http2",
    );
    let visitor = site.serving(&["api.test"]).remove(0);
    let tasks = node.running("api");

    let mut tap = Background::start(node.command("tap api"));
    tap.line_with("CALLER");
    let next = || {
        Vec::from_iter(
            tap.next_line()
                .unwrap()
                .split_whitespace()
                .skip(1)
                .map(String::from),
        )
    };
    let shown = |line: Vec<String>| format!("{} {} {} {}", line[1], line[2], line[5], line[6]);

    node.http(8000, "/get?url=http://api/status?code=418");
    let line = next();
    assert_eq!(
        (line[0].clone(), shown(line)),
        ("web.1".into(), "api.1 418 GET /status".into())
    );
    visitor.status("-X PUT api.test/a%20b?password=sesame");
    assert!(shown(next()).starts_with("route@node1 "));
    node.http(8001, "/slow?ms=200");
    let line = next();
    assert!(
        line[0].starts_with("127.") && line[3].parse::<f64>().unwrap() >= 200.0,
        "{line:?}"
    );

    let json = Background::start(node.command("tap -n 1 --format json api"));
    let line = wait_for("a request", || {
        node.http(8001, "/?sesame").and(json.pending_line())
    });
    let request: Value = serde_json::from_str(&line).unwrap();
    assert_eq!(
        json!([request["path"], request["status"], request["node"]]),
        json!(["/", 200, "node2"])
    );
    assert_eq!(node.running("api"), tasks);

    let mut unread = node
        .command("tap api")
        .stdout(std::process::Stdio::piped())
        .spawn()
        .unwrap();
    drop(unread.stdout.take());
    wait_for("tap ends without a reader", || {
        node.http(8001, "/").and(unread.try_wait().unwrap())
    });

    node.ok("service rm api");
    assert_eq!(tap.code(), Some(1));
}

#[test]
fn tap_shows_each_request_to_a_server_on_sockets_once() {
    let Some(site) = Site::start(2) else { return };
    let node = &site.cluster.nodes[0];
    node.ok("network create back");
    create(node, "web", "--network back -p 8000:80", "http3");
    let flags =
        "--network back -p 8001:8000 --route api.test,port=8000 --constraint node.role==worker";
    site.create("api", "test_server", flags);
    let visitor = site.serving(&["api.test"]).remove(0);

    let tap = Background::start(node.command("tap api"));
    tap.line_with("CALLER");
    let next = || {
        let line = tap.next_line().unwrap();
        let words = Vec::from_iter(line.split_whitespace());
        [&words[2..4], &words[6..]].concat().join(" ")
    };

    visitor.status("-X PUT api.test/routed");
    assert_eq!(next(), "route@node1 200 PUT /routed");
    node.http(8000, "/get?url=http://api:8000/sicken");
    assert_eq!(next(), "api.1 200 GET /sicken");
    node.http(8001, "/health");
    assert_eq!(next(), "api.1 500 GET /health");
    node.http(8001, "/a?password=sesame");
    assert_eq!(next(), "api.1 200 GET /a");
    node.http(8001, "/garbage");
    assert_eq!(next(), "api.1 - (TCP)");
}

#[test]
fn a_profile_names_the_functions_of_a_task_that_keeps_running() {
    if !installed(&["python3"]) {
        return;
    }
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    create(
        node,
        "shop_busy",
        "--constraint node.role==worker --limit-cpu 0.3",
        "cli2 spin",
    );
    create(node, "shop_idle", "", "cli2 sleep 600000");
    let tasks = node.running("shop_busy");

    let folded = node.ok("profile -d 1s --format folded -o - shop_busy");
    assert!(
        folded.lines().all(|line| line.contains("test_cli2::main")),
        "{folded}"
    );
    let file = cluster.folder().join("flame graph.svg");
    let summary = node.ok(&format!("profile -d 1s -o {} shop_busy", quote(&file)));
    assert!(
        summary.contains("100.0 %") && summary.contains("from 1 task of shop_busy"),
        "{summary}"
    );
    let parse =
        "import sys, xml.etree.ElementTree as e; print(*e.parse(sys.argv[1]).getroot().itertext())";
    assert!(
        output(&format!("python3 -c {} {}", quote(parse), quote(&file)))
            .contains("test_cli2::main")
    );
    assert_eq!(node.running("shop_busy"), tasks);

    for (flags, reason) in [
        ("-d 100ms -o - shop_idle", "used almost no CPU"),
        ("-d 61s -o - shop_busy", "at most 60 seconds"),
        ("-d 60s -o /tmp shop_busy", "it is a folder"),
        ("-o /no/such/folder.svg shop_busy", "cannot write"),
    ] {
        assert!(
            node.refused(&format!("profile {flags}")).contains(reason),
            "{flags}"
        );
    }

    for (user, reason) in [
        ("--role viewer vic", "role deployer"),
        ("--role deployer --stack bank dana", "shop_busy"),
    ] {
        let laptop = Laptop::of_user(node, user);
        laptop.refused("minicloud profile -d 100ms shop_busy", reason);
        laptop.refused("minicloud tap shop_busy", reason);
    }
}
