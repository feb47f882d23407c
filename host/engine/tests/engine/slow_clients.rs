//! Tests of clients that send the heads of their requests slowly, or never complete them.
use std::time::Duration;

use minicloud_engine::limits::{CONNECTIONS_PER_TASK_MAX, HTTP_BUFFER_BYTES_MAX};
use minicloud_net::{Connection, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{HttpClient, NETWORK, Node, Running, get, in_time};

const HALF_A_HEAD: &[u8] = b"GET / HTTP/1.1\r\nhost: web\r\nx-slow: ";

async fn send(net: &TaskNet, server: &Running, bytes: &[u8]) -> Connection {
    let mut connection = net
        .connect(None, (server.address, 80).into())
        .await
        .unwrap();
    connection.write_all(bytes).await.unwrap();
    connection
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
