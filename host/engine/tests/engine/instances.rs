//! Tests of `--instances`: the pool of a WASI 0.3 task, and the limit of a WASI 0.2 task.
use std::time::Duration;

use futures::future::join_all;
use http_body_util::BodyExt;
use minicloud_core::spec::Instances;
use minicloud_core::task::Exit;
use minicloud_engine::{GuestBucket, RunSpec};
use minicloud_net::{Connection, TaskNet};

use crate::support::{
    HTTP2, HTTP3, HttpClient, NETWORK, Node, Running, TIMEOUT, eventually, get, in_time, rest, send,
};

const BLOCK_FOREVER: &str = "/block?announce&ms=3600000";

async fn run_pool(node: &Node, instances: Instances, change: impl FnOnce(&mut RunSpec)) -> Running {
    let with_pool = |spec: &mut RunSpec| {
        spec.settings.instances = Some(instances);
        change(spec);
    };
    node.run_with("web", HTTP3, &[], with_pool).await
}

/// Sends a request, and waits until the task has admitted it.
async fn begin(net: &TaskNet, server: &Running, path: &str) -> Connection {
    let requests = server.task.usage().requests;
    let connection = send(net, server, &format!("GET {path} HTTP/1.0\r\n\r\n")).await;
    eventually("the request", || server.task.usage().requests > requests).await;
    connection
}

/// Sends a request with `?announce`, and waits until its handler runs. Until then, a later request can overtake it.
async fn enter(net: &TaskNet, server: &Running, path: &str) -> Connection {
    let count = || server.log.text().matches("handler began").count();
    let before = count();
    let connection = begin(net, server, path).await;
    eventually("the handler", || count() > before).await;
    connection
}

#[tokio::test(flavor = "multi_thread")]
async fn handlers_that_block_or_spin_do_not_stop_other_requests() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = run_pool(&node, Instances::Auto, |spec| spec.request_timeout = None).await;
    assert_eq!(server.task.usage().instances, 1);

    let mut stuck = Vec::new();
    let spin = "/spin?announce";
    for path in [BLOCK_FOREVER, "/block-on?announce", spin, spin, spin] {
        stuck.push(enter(&net, &server, path).await);
        assert_eq!(get(&net, "web", "/").await.0, 200, "beside {path}");
    }
    assert!(server.task.usage().instances > 5);
    assert_eq!(server.task.kill().await, Exit::Stopped);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_call_of_keyvalue_does_not_stop_other_requests() {
    let node = Node::new();
    let (net, silent) = (node.client(NETWORK), node.second_client(NETWORK));
    let listener = silent.listen(([0, 0, 0, 0], 6379).into(), 1).unwrap();
    let with_bucket = |spec: &mut RunSpec| {
        spec.settings.instances = Some(Instances::Auto);
        let spec_of_bucket = "default=redis://client".parse().unwrap();
        spec.buckets.push(GuestBucket {
            spec: spec_of_bucket,
            password: None,
        });
    };
    let server = node.run_with("web", "test_streams", &[], with_bucket).await;

    let _waiting = begin(&net, &server, "/lookup").await;
    let _unanswered = in_time("a connection", listener.accept()).await.unwrap();
    assert_eq!(get(&net, "web", "/").await.0, 200);
    assert!(!server.log.text().contains("no reply"));
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_wait_asynchronously_share_instances() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = run_pool(&node, Instances::AtMost(2), |_| {}).await;

    let mut waiting = Vec::new();
    for _ in 0..10 {
        waiting.push(begin(&net, &server, "/slow?ms=3600000").await);
    }
    assert_eq!(get(&net, "web", "/").await.0, 200);
    assert!(server.task.usage().instances <= 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_pool_stays_within_its_number_and_half_of_the_memory() {
    let node = Node::new();
    let net = node.client(NETWORK);
    for (instances, memory_bytes) in [(Instances::AtMost(3), 0), (Instances::Auto, 12 << 20)] {
        let server = run_pool(&node, instances, |spec| spec.memory_bytes = memory_bytes).await;

        let mut blocking = Vec::new();
        for _ in 0..12 {
            blocking.push(begin(&net, &server, "/block?ms=200").await);
        }
        for response in join_all(blocking.into_iter().map(rest)).await {
            assert!(response.ends_with("blocked\n"), "{response}");
        }
        let usage = server.task.usage();
        assert!(
            (2..=4).contains(&usage.instances) && usage.instances <= instances.count_max(),
            "{usage:?}"
        );
        server.task.kill().await;
        server.net.close();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trap_fails_only_the_requests_of_its_instance() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = run_pool(&node, Instances::Auto, |_| {}).await;

    assert_eq!(get(&net, "web", "/trap").await.0, 500);
    let other = enter(&net, &server, "/block?announce&ms=500").await;
    assert_eq!(get(&net, "web", "/trap").await.0, 500);
    assert!(rest(other).await.ends_with("blocked\n"));
    assert!(
        server
            .log
            .text()
            .contains("an instance trapped and is replaced")
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_blocked_instance_is_replaced_if_its_client_leaves_or_the_pool_is_full() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let timeout = Some(Duration::from_secs(4));
    let server = run_pool(&node, Instances::AtMost(2), |spec| {
        spec.request_timeout = timeout
    })
    .await;
    let replaced = || server.log.text().matches("was blocked for 1s").count();

    let oldest = enter(&net, &server, BLOCK_FOREVER).await;
    let newer = enter(&net, &server, BLOCK_FOREVER).await;
    assert_eq!(get(&net, "web", "/").await.0, 200);
    assert!(rest(oldest).await.starts_with("HTTP/1.0 500 "));
    assert_eq!(replaced(), 1);

    drop(newer);
    eventually("the second replacement", || replaced() == 2).await;
    eventually("its end", || server.task.usage().instances == 1).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopping_pool_finishes_its_responses() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let server = run_pool(&node, Instances::Auto, |_| {}).await;

    let blocked = begin(&net, &server, "/block?ms=300").await;
    let mut client = HttpClient::connect(&net, "web").await;
    let streamed = client
        .send("GET", "/stream", "")
        .await
        .into_body()
        .collect();
    let stopping = in_time("the end of the task", server.task.stop(2 * TIMEOUT));

    let (exit, blocked, streamed) = tokio::join!(stopping, rest(blocked), streamed);
    assert_eq!(exit, Exit::Stopped);
    assert!(blocked.ends_with("blocked\n") && streamed.is_ok());
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_with_endless_background_work_still_takes_requests() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let _server = run_pool(&node, Instances::AtMost(2), |_| {}).await;

    for _ in 0..5 {
        assert_eq!(get(&net, "web", "/follow-up").await.0, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn for_wasi_0_2_the_number_limits_the_requests_at_a_time() {
    let node = Node::new();
    let net = node.client(NETWORK);
    let with_two = |spec: &mut RunSpec| spec.settings.instances = Some(Instances::AtMost(2));
    let server = node.run_with("web", HTTP2, &[], with_two).await;

    let _clients =
        join_all((0..3).map(|_| send(&net, &server, "GET /slow?ms=3600000 HTTP/1.0\r\n\r\n")))
            .await;
    eventually("a request to wait", || server.task.usage().queued == 1).await;
    assert_eq!(server.task.usage().active, 2);
}
