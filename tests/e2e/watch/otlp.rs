//! Traces, metrics and logs at a receiver for OTLP, and the access log.
use std::process::{Command, Stdio};

use rustix::process::Signal;
use serde_json::Value;

use super::create;
use crate::connect::routes::site::Site;
use crate::support::laptop::Laptop;
use crate::support::programs::{Background, in_target};
use crate::support::{Cluster, in_repository, wait_for, wait_until};

const TRACE: &str = "0af7651916cd43dd8448eb211c80319c";
const CLIENT_SPAN: &str = "b7ad6b7169203331";

struct Receiver {
    process: Background,
    records: Vec<Value>,
}

impl Receiver {
    /// Waits for a record that has these values.
    #[track_caller]
    fn find(&mut self, values: &[(&str, &str)]) -> Value {
        wait_for(&format!("{values:?}"), || {
            let lines = std::iter::from_fn(|| self.process.pending_line());
            self.records
                .extend(lines.map(|line| serde_json::from_str::<Value>(&line).unwrap()));
            let fits = |record: &&Value| values.iter().all(|(key, value)| record[key] == *value);
            self.records.iter().find(fits).cloned()
        })
    }
}

#[test]
fn a_request_is_one_trace_across_nodes_and_a_stuck_collector_costs_no_request() {
    let Some(site) = Site::start(2) else {
        return;
    };
    let node = &site.cluster.nodes[0];
    let mut python = Command::new(in_target("route-clients/bin/python"));
    let ip = site.cluster.address(200);
    python
        .arg(in_repository("tests/e2e/watch/receiver.py"))
        .arg(ip.to_string())
        .stderr(Stdio::null());
    let process = Background::start(python);
    let port = process.next_line().expect("oteltest is installed");
    let mut receiver = Receiver {
        process,
        records: Vec::new(),
    };

    node.ok("network create back");
    create(
        node,
        "web",
        "--network back --constraint node.role==manager --route shop.test",
        "http3",
    );
    create(
        node,
        "api",
        "--network back --constraint node.role==worker",
        "http2",
    );
    create(
        node,
        "store",
        "--network back --constraint node.role==worker",
        "http3",
    );
    let visitor = site.serving(&["shop.test"]).remove(0);
    assert!(!visitor.get("shop.test/headers").contains("traceparent"));

    site.ok(&format!(
        "update --otlp-endpoint http://{ip}:{port} --access-log on"
    ));
    for host in ["node1", "node2"] {
        receiver.find(&[
            ("name", "minicloud.node.memory"),
            ("unit", "By"),
            ("host.name", host),
        ]);
    }

    // While this request waits, another one passes through the same instance of WASI 0.3.
    let traced = format!("-H 'traceparent: 00-{TRACE}-{CLIENT_SPAN}-01'");
    let mut slow = Background::start(visitor.curl("shop.test/get?url=http://store/slow?ms=500"));
    let headers = visitor.get(&format!(
        "{traced} 'shop.test/get?url=http://api/get?url=http://store/headers?password=sesame'"
    ));
    assert_eq!(slow.code(), Some(0));

    let mut parent = CLIENT_SPAN.to_owned();
    for (service, kind, path) in [
        ("minicloud", "SERVER", "/get"),
        ("web", "SERVER", "/get"),
        ("web", "CLIENT", "/get"),
        ("api", "SERVER", "/get"),
        ("api", "CLIENT", "/headers"),
        ("store", "SERVER", "/headers"),
    ] {
        let span = receiver.find(&[
            ("signal", "span"),
            ("traceId", TRACE),
            ("parentSpanId", &parent),
        ]);
        assert_eq!(
            [&span["service.name"], &span["kind"], &span["url.path"]],
            [service, &format!("SPAN_KIND_{kind}"), path]
        );
        assert_eq!(
            [&span["name"], &span["http.response.status_code"]],
            ["GET", "200"]
        );
        parent = span["spanId"].as_str().unwrap().to_owned();
    }
    assert!(
        headers.contains(&format!("00-{TRACE}-{parent}-01")),
        "{headers}"
    );
    assert_ne!(
        receiver.find(&[("service.name", "store"), ("url.path", "/slow")])["traceId"],
        TRACE
    );

    create(node, "job", "--mode replicated-job", "cli2 stderr");
    let line = receiver.find(&[("service.name", "job"), ("log.iostream", "stderr")]);
    assert_eq!(line["body"]["stringValue"], "to stderr");
    receiver.find(&[("eventName", "minicloud.access"), ("traceId", TRACE)]);
    let durations = receiver.find(&[
        ("name", "http.server.request.duration"),
        ("service.name", "web"),
    ]);
    assert_eq!(
        durations["histogram"]["dataPoints"][0]["bucketCounts"]
            .as_array()
            .unwrap()
            .len(),
        17
    );

    assert_eq!(
        visitor.status("'shop.test/status?code=502&sesame' -H 'host: other.test'"),
        "404"
    );
    let access_log =
        || std::fs::read_to_string(node.data_dir.join("monitoring/access.log")).unwrap();
    wait_until("a refusal is in the access log", || {
        access_log().contains(r#""status":404"#)
    });
    let entry = access_log()
        .lines()
        .find(|line| line.contains(TRACE))
        .unwrap()
        .to_owned();
    let entry: Value = serde_json::from_str(&entry).unwrap();
    assert_eq!(
        [&entry["service"], &entry["path"], &entry["host"]],
        ["web", "/get", "shop.test"]
    );
    // The guests print their own requests.
    for record in receiver
        .records
        .iter()
        .filter(|record| record.get("log.iostream").is_none())
        .map(Value::to_string)
        .chain([access_log()])
    {
        assert!(!record.contains("sesame"), "{record}");
    }

    receiver.process.signal(Signal::STOP);
    visitor.h2load(500, "https://shop.test/get?url=http://store/");
    drop(receiver);
    visitor.h2load(100, "https://shop.test/");
    wait_until("why names the collector", || {
        node.ok("why")
            .contains("The collector gets no data from node1")
    });

    site.ok("update --otlp-endpoint off");
    wait_until("traces are off", || {
        !visitor.get("shop.test/headers").contains("traceparent")
    });
}

#[test]
fn only_administrators_see_the_path_of_the_endpoint() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let origin = format!("http://{}:9", node.ip);
    node.ok(&format!("update --otlp-endpoint {origin}/receiver/sesame"));
    assert!(node.ok("info").contains("/receiver/sesame"));

    let viewer = Laptop::of_user(node, "--role viewer vic");
    let shown = viewer.ok("minicloud info; minicloud info --format json; minicloud why");
    assert!(
        shown.contains(&origin) && !shown.contains("sesame"),
        "{shown}"
    );
}
