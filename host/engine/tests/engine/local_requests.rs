//! Tests of requests by `wasi:http` to a task on the same node, whose heads are passed as values.
use http_body_util::BodyExt;
use minicloud_engine::RunSpec;

use crate::support::{
    HTTP2, HTTP3, HttpClient, NETWORK, Node, OTHER_NETWORK, eventually, get, guest, load,
};

#[tokio::test(flavor = "multi_thread")]
async fn large_bodies_arrive_in_both_directions_and_are_counted() {
    let node = Node::new();
    let _front = node.run("front", HTTP3, &[]).await;
    let net = node.client(NETWORK);
    let body: Vec<u8> = (0..3_000_000_u32).map(|at| (at % 251) as u8).collect();

    for guest in [HTTP2, HTTP3] {
        let back = node.run(guest, guest, &[]).await;
        let mut client = HttpClient::connect(&net, "front").await;
        let path = format!("/post?url=http://{guest}/body");
        let response = client.send("POST", &path, body.clone()).await;

        let echoed = response.into_body().collect().await.unwrap().to_bytes();
        assert!(echoed == body, "{guest}: {} bytes came back", echoed.len());

        let usage = back.net.usage();
        for bytes in [usage.received_bytes, usage.sent_bytes] {
            assert!(
                (3_000_020..3_000_500).contains(&bytes),
                "{guest}: {usage:?}"
            );
        }
        eventually("no connection", || back.net.usage().connections == 0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_response_arrives_even_if_the_body_of_the_request_is_not_read() {
    let node = Node::new();
    let _front = node.run("front", HTTP3, &[]).await;
    let _back = node.run("back", HTTP3, &[]).await;
    let net = node.client(NETWORK);

    let mut client = HttpClient::connect(&net, "front").await;
    let path = "/post?url=http://back/status?code=418";
    assert_eq!(
        client.send("POST", path, vec![0; 3_000_000]).await.status(),
        418
    );
}

/// A long path does not fit into a head that is passed as a value.
#[tokio::test(flavor = "multi_thread")]
async fn the_target_sees_the_same_headers_as_by_http() {
    let node = Node::new();
    let front = node.run("front", HTTP3, &[]).await;
    let _back = node.run("back", HTTP3, &[]).await;
    let net = node.client(NETWORK);

    let path = "/get?url=http://back/headers?";
    let (_, as_value) = get(&net, "front", path).await;
    let (_, by_http) = get(&net, "front", &format!("{path}{}", "x".repeat(10_000))).await;

    assert_eq!(
        as_value,
        format!("authority: back\nx-forwarded-for: {}\n", front.address)
    );
    assert_eq!(as_value, by_http);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_tasks_of_a_service_take_turns() {
    let node = Node::new();
    let _front = node.run("front", HTTP3, &[]).await;
    let component = load(&node.engine, guest(HTTP3)).await.unwrap();
    let mut tasks = Vec::new();
    for slot in [1, 2] {
        let starting = node.start_slot("back", slot, &component, NETWORK, &[], |_| {});
        tasks.push(starting.await.unwrap());
    }

    let net = node.client(NETWORK);
    for _ in 0..6 {
        assert_eq!(get(&net, "front", "/get?url=http://back/").await.0, 200);
    }
    for task in tasks {
        assert_eq!(task.task.usage().requests, 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_on_another_network_cannot_be_reached() {
    let node = Node::new();
    let _front = node.run("front", HTTP3, &[]).await;
    let component = load(&node.engine, guest(HTTP3)).await.unwrap();
    let starting = node.start("back", &component, OTHER_NETWORK, &[], |_| {});
    let back = starting.await.unwrap();

    let path = format!("/get?url=http://{}/", back.address);
    let (_, body) = get(&node.client(NETWORK), "front", &path).await;
    assert_eq!(body, "ErrorCode::DestinationIpUnroutable\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_fails_if_its_target_is_killed() {
    let node = Node::new();
    let _front = node.run("front", HTTP3, &[]).await;
    let back = node.run("back", HTTP3, &[]).await;
    let net = node.client(NETWORK);

    let killing = async {
        eventually("the request", || back.task.usage().active == 1).await;
        back.task.kill().await;
    };
    let request = get(&net, "front", "/get?url=http://back/slow?ms=3600000");
    let ((_, body), ()) = tokio::join!(request, killing);
    assert_eq!(body, "ErrorCode::ConnectionTerminated\n");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cancelled_request_cancels_the_one_that_it_has_sent() {
    let node = Node::new();
    let unlimited = |spec: &mut RunSpec| spec.request_timeout = None;
    let _front = node.run_with("front", HTTP2, &[], unlimited).await;
    let back = node.run_with("back", HTTP2, &[], unlimited).await;
    let net = node.client(NETWORK);

    tokio::select! {
        _ = get(&net, "front", "/get?url=http://back/spin") => panic!("the request has ended"),
        () = eventually("the request", || back.task.usage().active == 1) => {}
    }
    eventually("the request to end", || back.task.usage().active == 0).await;
}
