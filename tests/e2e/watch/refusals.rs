//! What a node refuses to tasks that keep running, and to their clients. `why` must name each case without load.
use std::io::{BufRead, BufReader, Write};
use std::net::TcpStream;

use super::create;
use super::why::says;
use crate::connect::routes::site::Site;
use crate::run::copies::ask;
use crate::support::{Cluster, Node, quote, wait_for, wait_until};

/// Runs the first command of `why` that starts with `start`, after filling in its placeholder.
#[track_caller]
fn follow_advice(node: &Node, name: &str, start: &str, (placeholder, value): (&str, &str)) {
    let answer = node.ok(&format!("why {name}"));
    let mut commands = answer
        .split('\'')
        .filter_map(|part| part.strip_prefix("minicloud "));
    let command = commands.find(|command| command.starts_with(start));
    node.ok(&command.expect(&answer).replace(placeholder, value));
}

#[test]
fn names_and_connections_of_a_task() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("network create back");
    node.ok("network create other");
    create(
        node,
        "web",
        "--network back --egress kept.invalid:1 -p 8000:80",
        "http3",
    );
    create(node, "stoore", "--network back", "http3");
    create(node, "far", "--network other", "http3");
    says(node, "", &["Nothing is wrong."]);
    let get = |url: &str| wait_for(url, || node.http(8000, &format!("/get?url=http://{url}/"))).0;

    assert_eq!([get("store"), get("store")], [502, 502]);
    let typo = "web looked up store, which does not exist: 2 times, last ";
    says(
        node,
        "",
        &[
            typo,
            " ago. The name stoore is similar.",
            "web failed with the status 502",
        ],
    );

    // What is mended stays in the history of the service.
    create(node, "store", "--network back", "http3");
    says(
        node,
        "web",
        &["web looked up store while that had no address: 2 times"],
    );
    assert!(!node.ok("why").contains("looked up"));

    get("far");
    says(node, "web", &["far, which is on none of its networks"]);
    follow_advice(node, "web", "service update --network-add", ("", ""));
    assert_eq!(get("far"), 200);

    // The node refuses the name before it would ask a name server.
    get("new.invalid:9");
    says(
        node,
        "web",
        &["connection to new.invalid:9 denied, ", " ago."],
    );
    follow_advice(node, "web", "service update --egress", ("", ""));
    let spec = node.ok("service inspect web");
    let (current, _) = spec.split_once("previous_spec").unwrap();
    assert!(
        current.contains("new.invalid:9") && current.contains("kept.invalid:1"),
        "{spec}"
    );
    says(node, "", &["Nothing is wrong."]);
}

#[test]
fn ports_and_the_clients_of_routes() {
    let Some(site) = Site::start(1) else { return };
    let node = &site.cluster.nodes[0];
    let routes = "--route web.localhost,port=3000 --route ok.localhost/a --route team.localhost,allow=192.0.2.7";
    create(node, "web", routes, "http3");
    create(node, "shy", "-p 8000:80", "cli2 bind-loopback 80");

    let wrong_port = [
        "leads to port 3000. The tasks of web listen on 80.",
        "such as 80",
    ];
    says(node, "web.localhost", &wrong_port);
    says(
        node,
        "shy",
        &[
            "port 8000 leads to port 80",
            "only on their loopback address",
            "0.0.0.0:80",
        ],
    );
    site.ok("service update --route-add web.localhost web");
    node.ok("service rm shy");

    // What strangers cause, or what the user has asked for, is no problem of the cluster.
    let visitor = &site.serving(&["web.localhost"])[0];
    visitor.wait_for("team.localhost", "403");
    visitor.wait_for("ok.localhost/b", "404");
    assert!(visitor.status("typo.localhost").starts_with("000"));
    says(
        node,
        "team.localhost",
        &["whose address its allow= does not cover", " ago."],
    );
    says(
        node,
        "ok.localhost",
        &["no route for a request to ok.localhost"],
    );
    says(
        node,
        "node1",
        &["no certificate for a client of typo.localhost"],
    );
    says(node, "", &["Nothing is wrong."]);

    assert_eq!(visitor.status("web.localhost/status?code=507"), "507");
    says(
        node,
        "",
        &["A request to web failed with the status 507, ", " ago."],
    );
    assert_eq!(node.ok("why").matches("507").count(), 1);

    site.ok("update --route-rate-limit 1/h");
    visitor.wait_for("web.localhost", "429");
    says(
        node,
        "web",
        &["a client of web.localhost that had sent too many requests"],
    );
}

#[test]
fn paths_space_and_memory() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let mounts =
        "--mount source=data,target=/data,size=2m --mount source=fixed,target=/fixed,readonly";
    create(node, "db", &format!("{mounts} -p 7000:7000"), "files");
    create(node, "lost", "--detach", "cli2 write /data/a text");
    create(node, "hungry", "--detach --limit-memory 16m", "cli2 eat 64");

    says(
        node,
        "lost",
        &["keeps crashing", "can write only in /tmp.", "--mount-add"],
    );
    says(
        node,
        "hungry",
        &[
            "was refused memory at its limit",
            "--limit-memory SIZE hungry",
        ],
    );

    assert!(ask(node, "put /fixed/a text").starts_with("error"));
    says(
        node,
        "db",
        &[
            "tried to change 'a' in /fixed, which is read-only",
            "only in /data and /tmp.",
        ],
    );

    assert!(ask(node, "write /data/large 0 3000000 1").starts_with("error"));
    says(
        node,
        "",
        &["Problem: db could not write, because volume data had reached its size limit of 2 MiB"],
    );
    follow_advice(
        node,
        "db",
        "service update --mount-add source=data",
        ("SIZE", "9m"),
    );
    assert_eq!(ask(node, "write /data/large 0 3000000 1"), "ok");
    wait_until("the problem is over", || {
        !node.ok("why").contains("size limit")
    });
}

#[test]
fn the_bundled_redis_reports_that_it_is_full() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create -q --name cache -p 6379:6379 redis --maxmemory 1mb");

    let mut client = BufReader::new(wait_for("redis", || {
        TcpStream::connect((node.ip, 6379)).ok()
    }));
    let is_refused = (0..200).any(|number| {
        let (command, mut reply) = (
            format!("SET k{number} {}\r\n", "x".repeat(30_000)),
            String::new(),
        );
        client.get_mut().write_all(command.as_bytes()).unwrap();
        client.read_line(&mut reply).unwrap();
        reply.starts_with("-OOM")
    });
    assert!(is_refused);
    says(
        node,
        "",
        &[
            "cache refused writes",
            " ago.",
            "Raise its argument --maxmemory",
        ],
    );
}

#[test]
fn a_volume_shows_how_full_it_is() {
    let cluster = Cluster::new();
    let (node, file) = (&cluster.nodes[0], cluster.folder().join("file"));
    std::fs::write(&file, vec![1; 1_950 << 10]).unwrap();
    node.ok("volume create data");
    node.ok(&format!("volume cp {} data:", quote(&file)));
    create(
        node,
        "db",
        "--mount source=data,target=/data,size=2m",
        "files",
    );

    wait_until("the list has the size", || {
        node.ok("volume ls").contains("1.9 MiB (95 %)")
    });
    wait_until("its JSON has the size", || {
        node.rows("volume ls")[0]["used_bytes"].as_u64() >= Some(1_990_000)
    });
    says(
        node,
        "",
        &["Volume data is nearly full: it uses 1.9 MiB of 2 MiB."],
    );
    wait_until("the metrics have it", || {
        let (_, metrics) = node.http(9323, "/metrics").unwrap_or_default();
        metrics.contains(r#"minicloud_volume_used_bytes{volume="data"} 199"#)
    });
}
