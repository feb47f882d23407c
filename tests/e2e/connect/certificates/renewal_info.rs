//! Renewal information (RFC 9773). Pebble 2.4 has none, so `renewal_info.py` adds it.
use std::process::Command;
use std::time::UNIX_EPOCH;

use base64::prelude::{BASE64_URL_SAFE_NO_PAD, Engine};
use serde_json::json;

use super::pebble::{ACME_PORT, Server, is_installed};
use super::site::{SHOP, create_site, inspect, wait_until_served};
use crate::support::programs::{Background, installed, output, run_with_input};
use crate::support::{Cluster, Node, wait_until};

const PORT: u16 = 14001;
const DAY_S: u64 = 24 * 3600;

#[test]
fn a_certificate_is_replaced_in_the_window_that_the_server_suggests() {
    if !is_installed() || !installed(&["python3", "faketime"]) {
        return;
    }
    let mut cluster = Cluster::new();
    let server = Server::new(&cluster, 100);
    let pebble = server.start(&cluster.nodes[0], &json!({}));

    let (settings, today_s) = (cluster.folder().join("renewal.json"), now_s());
    let suggest = |first_day: u64, is_replaced: bool| {
        let [start_s, end_s] = [first_day, first_day + 1].map(|day| today_s + day * DAY_S);
        let window = json!({ "start": date(start_s), "end": date(end_s) });
        let text = json!({ "suggestedWindow": window, "isReplaced": is_replaced });
        std::fs::write(&settings, text.to_string()).unwrap();
        start_s * 1_000..end_s * 1_000
    };

    let window_ms = suggest(10, false);
    let mut python = Command::new("python3");
    python.args([
        "-c",
        include_str!("renewal_info.py"),
        &server.ip.to_string(),
    ]);
    python.args([PORT, ACME_PORT].map(|port| port.to_string()));
    python.args([&server.pair.cert, &server.pair.key, &settings]);
    let proxy = Background::start(python);
    proxy.line_with("listening");

    let node = &cluster.nodes[0];
    server.select_at(node, PORT, "dir");
    create_site(node, &[SHOP]);
    assert_eq!(proxy.next_line().unwrap(), "ordered None");
    wait_until_served(node, SHOP, &pebble.root);
    let first = identifier(node);
    // Pebble rejects some nonces on purpose, and the node then repeats its order.
    assert_eq!(proxy.line_with("asked"), format!("asked {first}"));
    wait_until("the renewal is in the window", || {
        window_ms.contains(&inspect(node, SHOP)["renew_at_ms"].as_u64().unwrap_or(0))
    });

    // The server moves the window into the past, as before it revokes a certificate.
    suggest(1, false);
    restart(&mut cluster, "+3d");
    assert_eq!(proxy.line_with("ordered"), format!("ordered {first}"));

    let asked = proxy.line_with("asked");
    let second = identifier(&cluster.nodes[0]);
    assert!(second != first && asked.ends_with(&second), "{asked}");
    wait_until("the renewal is within two days", || {
        let at_ms = inspect(&cluster.nodes[0], SHOP)["renew_at_ms"].as_u64();
        at_ms.is_some_and(|at_ms| at_ms < (today_s + 5 * DAY_S) * 1_000)
    });

    // A server that refuses the replacement gets an ordinary order.
    suggest(1, true);
    restart(&mut cluster, "+6d");
    assert_eq!(proxy.line_with("ordered"), format!("ordered {second}"));
    assert_eq!(proxy.line_with("ordered"), "ordered None");
    wait_until("a third certificate", || {
        identifier(&cluster.nodes[0]) != second
    });
}

fn restart(cluster: &mut Cluster, clock_offset: &'static str) {
    cluster.nodes[0].clock_offset = Some(clock_offset);
    cluster.nodes[0].kill();
    cluster.nodes[0].ok("start");
}

/// Builds the identifier of the current certificate from what `openssl` reads (RFC 9773, section 4.1).
fn identifier(node: &Node) -> String {
    let chain = inspect(node, SHOP)["chain"].as_str().unwrap().to_owned();
    let field = |flag: &str| {
        let text = run_with_input(&format!("openssl x509 -noout {flag}"), chain.as_bytes()).out;
        let value = text.trim().rsplit([' ', '=']).next().unwrap();
        let digits = value.trim_start_matches("keyid").replace(':', "");

        let byte = |at| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
        (0..digits.len()).step_by(2).map(byte).collect::<Vec<u8>>()
    };

    // DER has a leading zero where the number would look negative.
    let mut serial = field("-serial");
    if serial[0] >= 0x80 {
        serial.insert(0, 0);
    }
    let parts = [field("-ext authorityKeyIdentifier"), serial];
    parts
        .map(|bytes| BASE64_URL_SAFE_NO_PAD.encode(bytes))
        .join(".")
}

fn now_s() -> u64 {
    UNIX_EPOCH.elapsed().unwrap().as_secs()
}

fn date(time_s: u64) -> String {
    let text = output(&format!("date --utc --iso-8601=seconds --date @{time_s}"));
    text.trim().to_owned()
}
