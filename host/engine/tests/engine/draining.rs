//! Tests of the connections of an HTTP task that is stopping.
use std::time::Duration;

use http_body_util::BodyExt;
use minicloud_engine::limits::DRAIN_LINGER;
use minicloud_net::{Connection, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{HTTP3, HttpClient, NETWORK, Node, Running, eventually, in_time, rest, send};

const GRACE_PERIOD: Duration = Duration::from_secs(3600);

/// Stops the task. `clients` starts when the task has closed its idle connections.
async fn during_drain(net: &TaskNet, server: &Running, clients: impl Future<Output = ()>) {
    let idle = send(net, server, "").await;
    let clients = async {
        assert_eq!(rest(idle).await, "");
        tokio::time::sleep(DRAIN_LINGER).await;
        clients.await;
    };

    tokio::join!(in_time("the stop", server.task.stop(GRACE_PERIOD)), clients);
}

/// Returns a connection on which the task has answered one request.
async fn used_connection(net: &TaskNet, server: &Running) -> Connection {
    let mut connection = send(net, server, "HEAD / HTTP/1.1\r\n\r\n").await;
    let mut head = Vec::new();
    while !head.ends_with(b"\r\n\r\n") {
        head.push(connection.read_u8().await.unwrap());
    }
    connection
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_whose_head_has_begun_is_answered() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node.run("web", HTTP3, &[]).await;

    let mut connection = used_connection(&net, &server).await;
    connection.write_all(b"GET / HTTP/1.1\r\n").await.unwrap();

    during_drain(&net, &server, async {
        connection.write_all(b"\r\n").await.unwrap();
        let response = rest(connection).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    })
    .await;
}

/// The head of the download was sent before the drain, so it has not announced the end of the connection.
#[tokio::test(flavor = "multi_thread")]
async fn the_request_after_a_long_download_is_answered() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node.run("web", HTTP3, &[]).await;

    let mut client = HttpClient::connect(&net, "web").await;
    let download = client.send("POST", "/body", vec![1; 3_000_000]).await;

    during_drain(&net, &server, async {
        download.into_body().collect().await.unwrap();
        assert_eq!(client.get("/").await.0, 200);
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_http_1_0_client_is_not_promised_to_keep_its_connection() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node.run("web", HTTP3, &[]).await;

    let head = "POST /body HTTP/1.0\r\nconnection: keep-alive\r\ncontent-length: 1\r\n\r\n";
    let mut connection = send(&net, &server, head).await;

    during_drain(&net, &server, async {
        connection.write_all(b"x").await.unwrap();
        let response = rest(connection).await;
        assert!(response.contains("connection: close\r\n"), "{response}");
        assert!(!response.contains("keep-alive"), "{response}");
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stalled_upload_does_not_keep_a_queued_request_waiting() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = node
        .run_with("web", HTTP3, &[], |spec| spec.concurrency = Some(1))
        .await;

    let head = "POST /body HTTP/1.1\r\ncontent-length: 1\r\n\r\n";
    let _stalled = send(&net, &server, head).await;
    eventually("the upload to begin", || server.task.usage().active == 1).await;
    let queued = send(&net, &server, "GET / HTTP/1.1\r\n\r\n").await;

    during_drain(&net, &server, async {
        let response = rest(queued).await;
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    })
    .await;
}
