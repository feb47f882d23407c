//! Tests of clients that send their requests slowly, never complete them, or read no response.
use std::time::Duration;

use minicloud_engine::limits::{
    CONNECTIONS_PER_TASK_MAX, CONNECTIONS_PER_TASK_MIN, HTTP_BUFFER_BYTES_MAX, HTTP_LAG_MAX,
    HTTP_WAIT_MIN, REQUESTS_QUEUED_MAX,
};
use minicloud_net::Connection;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{
    HTTP2, HTTP3, HttpClient, NETWORK, Node, Running, eventually, get, in_time, send,
};

const HALF_A_HEAD: &[u8] = b"GET / HTTP/1.1\r\nhost: web\r\nx-slow: ";
const HALF_A_BODY: &[u8] = b"POST /body HTTP/1.1\r\nhost: web\r\ncontent-length: 9999\r\n\r\nx";

/// Starts a task that handles one request at a time.
async fn serial_server(node: &Node, guest: &str) -> Running {
    node.run_with("web", guest, &[], |spec| spec.concurrency = Some(1))
        .await
}

/// Sends the rest of a request, and returns the status. Returns `None` if the connection is closed.
async fn status_after(connection: &mut Connection, rest: &[u8]) -> Option<String> {
    connection.write_all(rest).await.ok();
    let mut start = [0; b"HTTP/1.1 200".len()];
    in_time("a response", connection.read_exact(&mut start))
        .await
        .ok()?;
    Some(String::from_utf8_lossy(&start).replace("HTTP/1.1 ", ""))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_deadline_of_a_head_starts_with_its_first_byte() {
    let node = Node::new();
    let server = node.run("web", "hasher", &[]).await;
    let net = node.client(NETWORK);

    let mut kept_alive = HttpClient::connect(&net, "web").await;
    assert_eq!(kept_alive.get("/").await.0, 200);
    let upload = b"POST / HTTP/1.1\r\nhost: web\r\ncontent-length: 2\r\n\r\na";
    let mut upload = send(&net, &server, upload).await;

    let mut slow = send(&net, &server, HALF_A_HEAD).await;
    in_time("the slow connection to be closed", async {
        while slow.write_all(b"x").await.is_ok() {
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    })
    .await;

    assert_eq!(kept_alive.get("/").await.0, 200);
    assert_eq!(status_after(&mut upload, b"b").await.unwrap(), "200");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_oldest_incomplete_requests_are_closed_when_connections_run_out() {
    let node = Node::new();
    let server = node.run("web", "hasher", &[]).await;
    let net = node.client(NETWORK);
    let mut kept_alive = HttpClient::connect(&net, "web").await;
    assert_eq!(kept_alive.get("/").await.0, 200);

    let mut slow = Vec::new();
    for _ in 0..CONNECTIONS_PER_TASK_MAX + 300 {
        slow.push(send(&net, &server, HALF_A_HEAD).await);
    }
    assert_eq!(get(&net, "web", "/").await.0, 200);

    let rest = b"x\r\n\r\n";
    assert_eq!(status_after(&mut slow[0], rest).await, None);
    let newer = &mut slow[CONNECTIONS_PER_TASK_MAX];
    assert_eq!(status_after(newer, rest).await.unwrap(), "200");
    assert_eq!(kept_alive.get("/").await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_head_that_is_too_large_is_refused() {
    let node = Node::new();
    let server = node.run("web", "hasher", &[]).await;
    let net = node.client(NETWORK);

    let mut connection = send(&net, &server, HALF_A_HEAD).await;
    let value = vec![b'x'; HTTP_BUFFER_BYTES_MAX];
    assert_eq!(status_after(&mut connection, &value).await.unwrap(), "431");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_that_arrives_slowly_is_cut_off_if_another_request_waits() {
    for guest in [HTTP2, HTTP3] {
        let node = Node::new();
        let server = serial_server(&node, guest).await;
        let net = node.client(NETWORK);

        let mut slow = send(&net, &server, HALF_A_BODY).await;
        eventually("the upload to begin", || server.task.usage().active == 1).await;
        let dripping = tokio::spawn(async move {
            while slow.write_all(b"x").await.is_ok() {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        });

        assert_eq!(get(&net, "web", "/").await.0, 200, "{guest}");
        in_time("the end of the upload", dripping).await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn stalled_uploads_are_cut_off_if_another_request_waits_for_their_memory() {
    /// More than the memory has room for.
    const UPLOADS: usize = 10;

    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node
        .run_with("web", HTTP2, &[], |spec| spec.memory_bytes = 8 << 20)
        .await;

    // The status 100 shows that an upload has got an instance.
    let head = "POST /body HTTP/1.1\r\ncontent-length: 9\r\nexpect: 100-continue\r\n\r\n";
    let mut stalled = Vec::new();
    for _ in 0..UPLOADS {
        let mut upload = send(&net, &server, head).await;
        assert_eq!(status_after(&mut upload, b"").await.unwrap(), "100");
        stalled.push(upload);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_body_that_stops_inside_the_size_of_a_chunk_is_cut_off_too() {
    let node = Node::new();
    let server = serial_server(&node, HTTP3).await;
    let net = node.client(NETWORK);

    let head = "POST /body HTTP/1.1\r\ntransfer-encoding: chunked\r\nexpect: 100-continue\r\n\r\n";
    let mut slow = send(&net, &server, head.as_bytes()).await;
    assert_eq!(status_after(&mut slow, b"").await.unwrap(), "100");
    slow.write_all(b"1").await.unwrap();

    assert_eq!(get(&net, "web", "/").await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unread_response_is_cut_off_if_another_request_waits() {
    for guest in [HTTP2, HTTP3] {
        let node = Node::new();
        let _server = serial_server(&node, guest).await;
        let net = node.client(NETWORK);

        let mut slow = HttpClient::connect(&net, "web").await;
        let _unread = slow.send("POST", "/body", vec![1; 3_000_000]).await;

        assert_eq!(get(&net, "web", "/").await.0, 200, "{guest}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_body_is_not_cut_off_while_no_request_waits() {
    let node = Node::new();
    let server = serial_server(&node, HTTP3).await;
    let net = node.client(NETWORK);

    let mut slow = send(&net, &server, HALF_A_BODY).await;
    tokio::time::sleep(HTTP_LAG_MAX * 2).await;

    let status = status_after(&mut slow, &[b'x'; 9_998]).await;
    assert_eq!(status.unwrap(), "200");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_client_that_fills_the_queue_does_not_keep_others_out() {
    let node = Node::new();
    let server = serial_server(&node, HTTP3).await;
    let attacker = node.client(NETWORK);
    let other = node.second_client(NETWORK);

    let mut slow = Vec::new();
    for _ in 0..REQUESTS_QUEUED_MAX + 100 {
        slow.push(send(&attacker, &server, HALF_A_BODY).await);
    }
    eventually("a full queue", || {
        server.task.usage().queued as usize == REQUESTS_QUEUED_MAX
    })
    .await;

    assert_eq!(get(&other, "web", "/").await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_connection_whose_request_is_not_read_yet_is_not_closed_for_a_new_one() {
    const REQUEST: &[u8] = b"GET / HTTP/1.1\r\n\r\n";

    // With this limit, the task has room only for the minimum number of connections.
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node
        .run_with("web", HTTP3, &[], |spec| spec.memory_bytes = 4 << 20)
        .await;

    let mut first = HttpClient::connect(&net, "web").await;
    let mut connections = Vec::new();
    for _ in 1..CONNECTIONS_PER_TASK_MIN {
        connections.push(send(&net, &server, "").await);
    }
    let until_they_can_be_closed = format!("/slow?ms={}", 3 * HTTP_WAIT_MIN.as_millis());
    assert_eq!(first.get(&until_they_can_be_closed).await.0, 200);

    for connection in &mut connections {
        connection.write_all(REQUEST).await.unwrap();
    }
    let _new = send(&net, &server, REQUEST).await;

    for connection in &mut connections {
        assert_eq!(status_after(connection, b"").await.as_deref(), Some("200"));
    }
}
