//! Tests of requests that do not end: timeouts, blocked instances and clients that leave.
use std::time::Duration;

use http_body_util::BodyExt;
use minicloud_engine::{HostMount, RunSpec};
use minicloud_net::{Connection, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

use crate::support::{
    CLI2, HTTP2, HTTP3, HttpClient, NETWORK, Node, Running, eventually, get, in_time, options,
    rest, send,
};

const TIMEOUT: Duration = Duration::from_secs(2);
const FOREVER: &str = "/slow?ms=3600000";

fn with_timeout(spec: &mut RunSpec) {
    spec.request_timeout = Some(TIMEOUT);
}

fn serial_with_timeout(spec: &mut RunSpec) {
    spec.concurrency = Some(1);
    with_timeout(spec);
}

/// Sends a request, and waits until the guest has it.
async fn begin(net: &TaskNet, server: &Running, path: &str) -> Connection {
    let requests = server.task.usage().requests;
    let connection = send(net, server, &format!("GET {path} HTTP/1.1\r\n\r\n")).await;
    eventually("the request", || server.task.usage().requests > requests).await;
    connection
}

async fn compute_for_a_while(server: &Running) {
    let before_us = server.task.usage().cpu_us;
    eventually("the guest to compute", || {
        server.task.usage().cpu_us > before_us + 50_000
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_without_a_response_gets_status_504_and_makes_room_for_the_next() {
    let node = Node::new();
    let net = node.client(NETWORK);
    for guest in [HTTP2, HTTP3] {
        let server = node.run_with(guest, guest, &[], serial_with_timeout).await;

        let (status, body) = get(&net, guest, FOREVER).await;
        assert_eq!(
            (status, &*body),
            (504, &b"the component did not respond within 2s\n"[..])
        );
        assert!(server.log.text().contains("raise --request-timeout"));
        assert_eq!(get(&net, guest, "/").await.0, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_ends_after_a_timeout_even_if_the_guest_keeps_the_body() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node.run_with("web", HTTP3, &[], with_timeout).await;

    let head = format!("POST {FOREVER} HTTP/1.1\r\ncontent-length: 9\r\n\r\nx");
    let response = rest(send(&net, &server, &head).await).await;
    assert!(response.starts_with("HTTP/1.1 504 "), "{response}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_fails_if_its_instance_ends_in_the_middle_of_the_body() {
    let node = Node::new();
    let net = node.client(NETWORK);
    for (guest, path) in [(HTTP2, "/trap-in-body"), (HTTP3, "/endless")] {
        let _server = node.run(guest, guest, &[]).await;
        let mut client = HttpClient::connect(&net, guest).await;
        let response = client.send("GET", path, "").await;
        get(&net, guest, "/trap").await;

        let body = in_time("the end of the body", response.into_body().collect()).await;
        assert!(body.is_err(), "{guest}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn an_upload_can_take_longer_than_the_timeout() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let upload = async |guest| {
        let server = node.run_with(guest, guest, &[], with_timeout).await;
        let mut connection = send(
            &net,
            &server,
            "POST /body HTTP/1.0\r\ncontent-length: 3\r\n\r\n",
        )
        .await;
        for byte in b"abc" {
            sleep(TIMEOUT * 2 / 3).await;
            connection.write_all(&[*byte]).await.unwrap();
        }

        let response = rest(connection).await;
        assert!(response.ends_with("\r\n\r\nabc"), "{guest}: {response}");
    };
    tokio::join!(upload(HTTP2), upload(HTTP3));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_instance_is_replaced_for_the_requests_that_wait() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let patient = |spec: &mut RunSpec| spec.request_timeout = Some(TIMEOUT * 4);
    let server = node.run_with("web", HTTP3, &[], patient).await;

    let _spinning = begin(&net, &server, "/spin").await;
    compute_for_a_while(&server).await;

    assert_eq!(get(&net, "web", "/").await.1, "GET / on web request 1\n");
    assert!(
        server
            .log
            .text()
            .contains("an instance was blocked for 2s and is replaced")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_may_block_while_nobody_else_needs_it() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let patient = |spec: &mut RunSpec| spec.request_timeout = Some(TIMEOUT * 3);
    let _server = node.run_with("web", HTTP3, &[], patient).await;

    assert_eq!(get(&net, "web", "/block?ms=3000").await.0, 200);
    assert_eq!(get(&net, "web", "/").await.1, "GET / on web request 2\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_instance_is_replaced_after_its_request_has_timed_out() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node.run_with("web", HTTP3, &[], serial_with_timeout).await;

    assert_eq!(get(&net, "web", "/block-on").await.0, 504);
    eventually("a new instance", || {
        server.log.text().contains("is replaced")
    })
    .await;
    assert_eq!(get(&net, "web", "/").await.1, "GET / on web request 1\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_0_3_handler_that_spins_or_blocks_ends_when_its_client_leaves() {
    for path in ["/spin", "/block?ms=3600000", "/block-on"] {
        let node = Node::new();
        let net = node.client(NETWORK);
        let patient = |spec: &mut RunSpec| spec.request_timeout = Some(TIMEOUT * 2);
        let server = node.run_with("web", HTTP3, &[], patient).await;

        // The server sends the first bytes in advance, after it has passed the request on.
        let mut connection = begin(&net, &server, path).await;
        connection.shutdown().await.unwrap();
        connection.read_exact(&mut [0; 3]).await.unwrap();
        drop(connection);

        eventually("a new instance", || {
            server.log.text().contains("is replaced")
        })
        .await;
        assert!(!server.log.text().contains("got no response"), "{path}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_instance_of_a_0_2_request_ends_when_its_client_leaves() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let unlimited = |spec: &mut RunSpec| spec.request_timeout = None;
    let server = node.run_with("web", HTTP2, &[], unlimited).await;

    for path in ["/spin", FOREVER] {
        drop(begin(&net, &server, path).await);
        eventually("the request to end", || server.task.usage().active == 0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_outgoing_request_of_a_0_3_handler_ends_when_its_client_leaves() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let unlimited = |spec: &mut RunSpec| spec.request_timeout = None;
    let front = node.run_with("front", HTTP3, &[], unlimited).await;
    let back = node.run_with("back", HTTP2, &[], unlimited).await;
    let active = || (front.task.usage().active, back.task.usage().active);

    let path = format!("/get?url=http://{}{FOREVER}", back.address);
    let (leaves, stays) = (
        begin(&net, &front, &path).await,
        begin(&net, &front, &path).await,
    );
    eventually("both outgoing requests", || active() == (2, 2)).await;

    drop(leaves);
    eventually("one request to end", || active() == (1, 1)).await;

    // Later calls get the id of the cancelled one.
    for _ in 0..3 {
        let head = format!("GET /get?url=http://{}/ HTTP/1.0\r\n\r\n", back.address);
        let response = rest(send(&net, &front, &head).await).await;
        assert!(response.starts_with("HTTP/1.0 200"), "{response}");
    }
    eventually("only the other request to remain", || active() == (1, 1)).await;

    drop(stays);
    eventually("all requests to end", || active() == (0, 0)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_closes_its_sending_half_gets_the_whole_response() {
    let node = Node::new();
    let net = node.client(NETWORK);
    for guest in [HTTP2, HTTP3] {
        let server = node.run(guest, guest, &[]).await;
        for (delay_ms, version) in [
            (0, "HTTP/1.0"),
            (0, "HTTP/1.1"),
            (500, "HTTP/1.0"),
            (500, "HTTP/1.1"),
        ] {
            let head = format!("GET /slow?ms={delay_ms} {version}\r\n\r\n");
            let mut connection = send(&net, &server, &head).await;
            connection.shutdown().await.unwrap();

            let response = rest(connection).await;
            assert!(
                response.starts_with(&format!("{version} 200 OK\r\n")),
                "{response}"
            );
            assert!(response.ends_with("\r\n\r\nslow\n"), "{response}");
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopping_task_finishes_the_work_that_follows_a_response() {
    let node = Node::new();
    let net = node.client(NETWORK);
    for guest in [HTTP2, HTTP3] {
        let server = node.run(guest, guest, &[]).await;
        assert_eq!(get(&net, guest, "/after?ms=1000").await.0, 200);

        in_time("the stop", server.task.stop(Duration::from_secs(3600))).await;
        assert!(
            server.log.text().contains("the work is finished"),
            "{guest}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_0_2_instance_ends_one_timeout_after_its_response() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let _server = node.run_with("web", HTTP2, &[], serial_with_timeout).await;

    assert_eq!(get(&net, "web", "/after?ms=3600000").await.0, 200);
    assert_eq!(get(&net, "web", "/").await.0, 200);
}

/// With a share for each instance, the service would get eight times as much as the command.
#[tokio::test(flavor = "multi_thread")]
async fn the_instances_of_a_task_share_its_cpu_time() {
    let mut one_thread = options();
    one_thread.guest_threads = 1;
    let node = Node::with(one_thread);
    let net = node.client(NETWORK);
    let command = node.run("command", CLI2, &["spin"]).await;
    let server = node.run("web", HTTP2, &[]).await;

    let mut connections = Vec::new();
    for _ in 0..8 {
        connections.push(begin(&net, &server, "/spin").await);
    }

    let cpu_us = || [&command, &server].map(|running| running.task.usage().cpu_us);
    let before = cpu_us();
    eventually("many turns", || cpu_us()[1] > before[1] + 400_000).await;

    let after = cpu_us();
    let (command_us, server_us) = (after[0] - before[0], after[1] - before[1]);
    assert!(
        server_us < 3 * command_us,
        "{server_us} and {command_us} µs"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn the_lock_of_a_database_is_removed_when_the_client_of_its_instance_leaves() {
    let (node, folder) = (Node::new(), tempfile::tempdir().unwrap());
    std::fs::write(folder.path().join("db"), "SQLite format 3\0").unwrap();
    let mount = HostMount {
        host: folder.path().to_owned(),
        guest: "/data".to_owned(),
        read_only: false,
        size_bytes: None,
    };
    let net = node.client(NETWORK);
    let server = node
        .run_with("web", HTTP2, &[], |spec| spec.mounts = vec![mount])
        .await;

    let is_locked = || folder.path().join("db.lock").exists();
    let connection = begin(&net, &server, "/lock?ms=3600000").await;
    eventually("the lock", is_locked).await;
    assert_eq!(get(&net, "web", "/lock").await.0, 409);

    drop(connection);
    eventually("the removal of the lock", || !is_locked()).await;
    assert_eq!(get(&net, "web", "/lock").await.0, 200);
}
