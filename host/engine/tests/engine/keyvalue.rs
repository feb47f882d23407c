//! Tests of `wasi:keyvalue` with the bundled Redis and with a hostile server, and of `wasi:logging`.
//! `tests/e2e/write/keyvalue.rs` uses redis-server.
use std::collections::BTreeSet;

use futures::future::join_all;
use minicloud_core::task::LogStream;
use minicloud_engine::limits::{LOG_LINE_BYTES_MAX, LOG_WRITE_BYTES_MAX};
use minicloud_engine::{Console, GuestBucket, RunSpec};
use minicloud_net::{Connection, Listener, TaskNet};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{NETWORK, Node, Running, get, in_time, rest, send};

const GUEST: &str = "test_keyvalue";
const PASSWORD: &str = "sesame";

async fn run_web(node: &Node, buckets: &[&str]) -> Running {
    let change = |spec: &mut RunSpec| {
        spec.memory_bytes = 100 << 20;
        for text in buckets {
            spec.buckets.push(GuestBucket {
                spec: text.parse().unwrap(),
                password: text.contains("password").then(|| PASSWORD.into()),
            });
        }
    };
    node.run_with("web", GUEST, &[], change).await
}

async fn ask(net: &TaskNet, path: &str) -> String {
    String::from_utf8(get(net, "web", path).await.1.into()).unwrap()
}

/// Accepts a connection, and reads its first command.
async fn accept(listener: &Listener) -> Connection {
    let mut connection = in_time("a connection", listener.accept()).await.unwrap();
    read_command(&mut connection).await;
    connection
}

async fn read_command(connection: &mut Connection) {
    let count = in_time("a command", connection.read(&mut [0; 256])).await;
    assert_ne!(count.unwrap(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn buckets_on_the_bundled_redis_are_separate_and_survive_its_restart() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let redis = node.run("redis", "redis", &[]).await;
    let buckets = [
        "default=redis://redis",
        "other=redis://redis/1",
        "part=redis://redis,prefix=[c]*",
    ];
    let web = run_web(&node, &buckets).await;

    assert_eq!(ask(&net, "/count/").await, "1");
    assert_eq!(ask(&net, "/count/default").await, "2");
    assert_eq!(ask(&net, "/count/other").await, "1");
    assert_eq!(ask(&net, "/check/part").await, "ok", "{}", web.log.text());

    // No update is lost, although there are more requests than connections.
    let lengths = join_all((0..20).map(|_| ask(&net, "/append/"))).await;
    let expected = BTreeSet::from_iter((1..=20).map(|length| length.to_string()));
    assert_eq!(BTreeSet::from_iter(lengths), expected);

    redis.task.kill().await;
    redis.net.close();
    let _redis = node.run("redis", "redis", &[]).await;
    assert_eq!(ask(&net, "/count/").await, "1");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_explains_a_missing_bucket_or_server_once() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let web = run_web(&node, &["a=redis://localhost"]).await;

    for _ in 0..2 {
        assert_eq!(ask(&net, "/count/").await, "Error::NoSuchStore");
        assert!(ask(&net, "/count/a").await.contains("cannot connect"));
    }
    let [bucket, server] = web.log.lines().try_into().unwrap();
    assert!(bucket.ends_with("--keyvalue default=redis://HOST"));
    assert!(server.contains("'a' at redis://localhost:6379: cannot connect"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hostile_server_causes_only_errors() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let listener = net.listen(([0, 0, 0, 0], 6379).into(), 8).unwrap();
    let web = run_web(
        &node,
        &["a=redis://client", "b=redis://client,password-secret=p"],
    )
    .await;

    for (path, reply, error) in [
        ("/count/a", "$18446744073709551615\r\n", "too large"),
        ("/count/a", "$120000000\r\n", "raise --limit-memory"),
        ("/count/a", "*60000\r\n*60000\r\n", "too large"),
        ("/count/a", &"*1\r\n".repeat(1_000), "invalid reply"),
        ("/count/a", &"+".repeat(4_000), "invalid reply"),
        ("/count/a", "$-2\r\n", "invalid reply"),
        ("/count/a", "HTTP/1.1 400\r\n", "invalid reply"),
        ("/count/a", "$5\r\nab", "no reply within"),
        ("/count/b", "-ERR unknown 'AUTH' 'sesame'\r\n", "unknown"),
    ] {
        let serving = async {
            let mut connection = accept(&listener).await;
            connection.write_all(reply.as_bytes()).await.unwrap();
            connection
        };
        let (answer, _open) = tokio::join!(ask(&net, path), serving);
        assert!(answer.contains(error), "{reply}: {answer}");
        assert!(!(answer + &web.log.text()).contains(PASSWORD));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_share_a_connection_until_one_is_cancelled() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let listener = net.listen(([0, 0, 0, 0], 6379).into(), 8).unwrap();
    let web = run_web(&node, &["default=redis://client"]).await;
    let request = "GET /count HTTP/1.0\r\n\r\n";

    let first = send(&net, &web, request).await;
    let mut connection = accept(&listener).await;
    connection.write_all(b":41\r\n").await.unwrap();
    assert!(rest(first).await.ends_with("41"));

    let second = send(&net, &web, request).await;
    read_command(&mut connection).await;
    second.reset();
    assert!(in_time("the end", connection.read_u8()).await.is_err());

    let third = send(&net, &web, request).await;
    let mut connection = accept(&listener).await;
    connection.write_all(b":43\r\n").await.unwrap();
    assert!(rest(third).await.ends_with("43"));
    assert!(!web.log.text().contains("no reply"));
}

#[tokio::test(flavor = "multi_thread")]
async fn log_messages_reach_the_log_and_the_console_within_their_limits() {
    let node = Node::new();
    let address = ([127, 0, 0, 1], 1).into();
    let (input, _) = Connection::pair(address, address).0.into_split();
    let (output, mut console) = tokio::sync::mpsc::unbounded_channel();
    let attach = |spec: &mut RunSpec| spec.console = Some(Console { input, output });
    let web = node.run_with("web", GUEST, &[], attach).await;
    assert_eq!(ask(&node.client(NETWORK), "/log").await, "ok");

    let lines = web.log.of(LogStream::Stderr);
    let (short, long) = lines.split_at(3);
    assert_eq!(short, ["INFO plain", "CRITICAL db: two", "lines"]);
    assert_eq!(long.len(), LOG_WRITE_BYTES_MAX / LOG_LINE_BYTES_MAX);
    assert_eq!(console.try_recv().unwrap().1, "INFO plain\n");
}
