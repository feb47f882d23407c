//! `/metrics`, as Prometheus reads it, with the rules and the queries of `examples/monitoring`.
use std::collections::BTreeSet;
use std::net::{SocketAddr, TcpListener};
use std::process::{Command, Stdio};

use serde_json::Value;

use super::{Clients, create};
use crate::connect::routes::site::Site;
use crate::support::programs::{Background, installed, output, run_command, run_with_input};
use crate::support::{Cluster, Node, http, in_repository, quote, wait_for, wait_until};

fn scrape(node: &Node) -> String {
    node.http(9323, "/metrics").unwrap().1
}

fn series(text: &str) -> BTreeSet<&str> {
    let lines = text.lines().filter(|line| !line.starts_with('#'));
    lines
        .filter_map(|line| Some(line.rsplit_once(' ')?.0))
        .collect()
}

fn value(text: &str, series: &str) -> f64 {
    let found = text
        .lines()
        .find_map(|line| line.strip_prefix(series)?.trim().parse().ok());
    found.unwrap_or_else(|| panic!("no {series} in {text}"))
}

/// Returns the texts of all keys `expr`.
fn queries(value: &Value) -> Vec<String> {
    match value {
        Value::Object(object) if object.contains_key("expr") => {
            vec![object["expr"].as_str().unwrap().to_owned()]
        }
        Value::Object(object) => object.values().flat_map(queries).collect(),
        Value::Array(array) => array.iter().flat_map(queries).collect(),
        _ => Vec::new(),
    }
}

#[test]
fn prometheus_reads_the_metrics_and_answers_the_queries_of_the_examples() {
    let Some(site) = Site::start(2).filter(|_| installed(&["prometheus", "promtool"])) else {
        return;
    };
    let [manager, worker] = &site.cluster.nodes[..] else {
        unreachable!()
    };
    manager.ok("network create back");
    create(
        manager,
        "api",
        "--network back --constraint node.role==worker --mount source=data,target=/data,copies=2",
        "http2",
    );
    create(
        manager,
        "web",
        "--network back --constraint node.role==manager -p 8000:80 --route shop.test",
        "http3",
    );
    let visitor = site.serving(&["shop.test"]).remove(0);

    // Each kind of flow has been used once, and one request has failed. Nothing else that a client sends may add a series.
    manager.http(8000, "/get?url=http://api/");
    manager.http(8000, "/status?code=503");
    let before = scrape(manager);
    for number in 0..20 {
        assert_eq!(
            manager
                .http(8000, "/get?url=http://api/status?code=503")
                .unwrap()
                .0,
            503
        );
        visitor.status(&format!("-X M{number} shop.test/{number}"));
        manager.http(8000, &format!("/status?code={}", 400 + number));
    }
    let after = scrape(manager);
    assert_eq!(series(&before), series(&after));

    let added = |series: &str| value(&after, series) - value(&before, series);
    assert_eq!(
        added(r#"minicloud_request_duration_seconds_count{service="web"}"#),
        60.0
    );
    assert_eq!(
        added(r#"minicloud_request_errors_total{service="web"}"#),
        20.0
    );
    assert_eq!(
        added(r#"minicloud_route_duration_seconds_count{service="web"}"#),
        20.0
    );
    assert_eq!(
        added(r#"minicloud_call_errors_total{service="web",target="api"}"#),
        20.0
    );
    assert_eq!(
        value(
            &scrape(worker),
            r#"minicloud_request_errors_total{service="api"}"#
        ),
        20.0
    );
    for text in [after, scrape(worker)] {
        let checked = run_with_input("promtool check metrics", text.as_bytes());
        assert_eq!(
            (checked.code, checked.out + &checked.err),
            (Some(0), String::new())
        );
    }

    let rules = in_repository("examples/monitoring/alerts.yml");
    let example =
        std::fs::read_to_string(in_repository("examples/monitoring/prometheus.yml")).unwrap();
    let (example, _) = example.split_once("- targets:").unwrap();
    let example = example
        .replace("alerts.yml", rules.to_str().unwrap())
        .replace("15s", "1s");
    let config = format!(
        "{example}- targets: ['{}:9323', '{}:9323']",
        manager.ip, worker.ip
    );
    std::fs::write(site.file("prometheus.yml"), config).unwrap();

    let address = SocketAddr::new(site.cluster.address(200), 9090);
    let mut prometheus = Command::new("prometheus");
    prometheus
        .arg("--config.file")
        .arg(site.file("prometheus.yml"))
        .arg("--storage.tsdb.path")
        .arg(site.file("tsdb"));
    prometheus
        .arg(format!("--web.listen-address={address}"))
        .stderr(Stdio::null());
    let _prometheus = Background::start(prometheus);
    let _clients = Clients::start(1, manager, 8000, "/get?url=http://api/");

    let results = |query: &str| {
        let query = quote(format!("query={query}"));
        let answer = run_command(&format!(
            "curl -s --noproxy * --data-urlencode {query} http://{address}/api/v1/query"
        ));
        let answer: Value = serde_json::from_str(&answer.out).unwrap_or_default();
        answer["data"]["result"].as_array().map_or(0, Vec::len)
    };
    let dashboard =
        std::fs::read_to_string(in_repository("examples/monitoring/grafana.json")).unwrap();
    let queries = queries(
        &serde_json::from_str(
            &dashboard
                .replace("$__rate_interval", "1m")
                .replace("$service", ".*"),
        )
        .unwrap(),
    );
    assert!(queries.len() > 10);
    for query in queries {
        wait_until(&query, || results(&query) > 0);
    }

    output(&format!("promtool check rules {}", quote(&rules)));
    assert_eq!(
        results("ALERTS{alertname=~'MinicloudNodeDown|MinicloudServiceLacksTasks'}"),
        0
    );
    worker.kill();
    for alert in ["NodeDown", "ServiceLacksTasks", "VolumeLacksCopies"] {
        wait_until(alert, || {
            results(&format!("ALERTS{{alertname='Minicloud{alert}'}}")) == 1
        });
    }
}

#[test]
fn a_busy_port_does_not_stop_a_node_and_the_address_is_kept() {
    let mut cluster = Cluster::empty();
    let node = cluster.add_node();
    let occupant = TcpListener::bind((node.ip, 0)).unwrap();
    let address = occupant.local_addr().unwrap();
    node.ok(&format!(
        "init --listen-addr {}:2377 --dns-addr off --metrics-addr {address}",
        node.ip
    ));
    assert!(node.ok("info").contains("use --metrics-addr"));

    drop(occupant);
    wait_for("the node opens the port", || http(address, "/metrics"));
    node.ok("stop");
    node.ok("start");
    assert_eq!(http(address, "/metrics").unwrap().0, 200);

    node.ok("stop");
    node.ok("start --metrics-addr off");
    assert_eq!(
        (http(address, "/metrics"), node.http(9323, "/metrics")),
        (None, None)
    );
}
