//! A webhook and a collector that answer with errors.
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener};
use std::sync::mpsc::{self, Receiver};
use std::time::{Duration, Instant};

use super::why::says;
use crate::support::{Cluster, TIMEOUT};

/// The time and the body of a request.
type Received = (Instant, Vec<u8>);

/// Sends each answer once, and the last one for good. An answer has a status with further headers, and a body.
fn serve(cluster: &Cluster, answers: &'static [(&str, &[u8])]) -> (SocketAddr, Receiver<Received>) {
    let listener = TcpListener::bind((cluster.address(201), 0)).unwrap();
    let (address, (sender, requests)) = (listener.local_addr().unwrap(), mpsc::channel());

    std::thread::spawn(move || {
        for (number, stream) in listener.incoming().flatten().enumerate() {
            let (mut stream, mut head) = (BufReader::new(stream), String::new());
            while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head)? > 0 {}
            let length = head
                .lines()
                .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
            let mut request = vec![0; length.unwrap_or(0)];
            stream.read_exact(&mut request)?;
            sender.send((Instant::now(), request)).ok();

            let (status, body) = answers[number.min(answers.len() - 1)];
            let head = format!(
                "HTTP/1.1 {status}\r\ncontent-length: {}\r\nconnection: close\r\n\r\n",
                body.len()
            );
            stream
                .get_mut()
                .write_all(&[head.as_bytes(), body].concat())?;
        }
        std::io::Result::Ok(())
    });
    (address, requests)
}

#[test]
fn a_node_waits_as_its_collector_asks_and_reports_what_that_rejects() {
    // An `ExportMetricsServiceResponse` with 50 rejected data points.
    const PARTIAL: &[u8] = b"\x0a\x0b\x08\x32\x12\x07too old";
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let (address, requests) = serve(
        &cluster,
        &[("429 \r\nretry-after: 4", b""), ("200 ", PARTIAL)],
    );
    node.ok(&format!("update --otlp-endpoint http://{address}"));

    let [(first_at, first), (second_at, second)] =
        [(); 2].map(|()| requests.recv_timeout(TIMEOUT).unwrap());
    assert!(second_at - first_at >= Duration::from_secs(4));
    assert!(first == second, "the batch is sent again");
    says(
        node,
        "",
        &[
            "does not take all data of node1",
            "ago, it rejected 50 data points: too old.",
        ],
    );
}

#[test]
fn a_new_webhook_gets_a_test_message_and_its_error_shows_without_the_token() {
    let cluster = Cluster::new();
    let (address, requests) = serve(
        &cluster,
        &[
            ("404 Not Found", b"no channel\nfor /hooks/sesame"),
            ("204 ", b""),
        ],
    );
    let set = || {
        let output =
            cluster.nodes[0].cli(&format!("update --notify http://{address}/hooks/sesame"));
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stderr).unwrap()
    };

    let warning = set();
    assert!(
        warning.contains("status 404 Not Found: no channel for /"),
        "{warning}"
    );
    assert!(!warning.contains("sesame"), "{warning}");
    let message: serde_json::Value =
        serde_json::from_slice(&requests.try_recv().unwrap().1).unwrap();
    assert_eq!(message["status"], "test");
    assert_eq!(set(), "");
}
