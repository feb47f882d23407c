//! Tests of HTTP services for WASI 0.2 and 0.3: requests between services, the limit of concurrent
//! requests, graceful stops and traps.
use std::time::{Duration, Instant};

use http_body_util::BodyExt;
use minicloud_core::task::Exit;
use minicloud_engine::limits::REQUESTS_QUEUED_MAX;
use minicloud_engine::{EngineError, Task};
use proptest::prelude::*;
use proptest::test_runner::{Config, TestRunner};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{
    HTTP2, HTTP3, HttpClient, NETWORK, Node, TIMEOUT, eventually, get, guest, load,
};

#[tokio::test(flavor = "multi_thread")]
async fn a_0_3_service_keeps_one_instance_and_a_0_2_service_gets_one_for_each_request() {
    let node = Node::new();
    let _kept = node.run("kept", HTTP3, &[]).await;
    let _fresh = node.run("fresh", HTTP2, &[]).await;
    let client = node.client(NETWORK);

    // The services count the requests of each instance.
    for number in 1..=3 {
        let (status, body) = get(&client, "kept", "/?x=1").await;
        assert_eq!(status, 200);
        let expected = format!("GET /?x=1 on kept request {number}\n");
        assert_eq!(text(&body), expected);

        let (status, body) = get(&client, "fresh", "/").await;
        assert_eq!(status, 200);
        assert_eq!(text(&body), "GET / on fresh request 1\n");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bodies_status_codes_and_head_requests_are_passed_on() {
    let node = Node::new();
    let _http2 = node.run("http2", HTTP2, &[]).await;
    let _http3 = node.run("http3", HTTP3, &[]).await;
    let client = node.client(NETWORK);
    for name in ["http2", "http3"] {
        let body: Vec<u8> = (0..3_000_000_u32).map(|at| at as u8).collect();
        let mut connection = HttpClient::connect(&client, name).await;
        let response = connection.send("POST", "/body", body.clone()).await;
        let echoed = response.into_body().collect().await.unwrap().to_bytes();
        assert!(echoed == body, "{name}: {} bytes came back", echoed.len());

        assert_eq!(connection.get("/status?code=418").await.0, 418, "{name}");
        let response = connection.send("HEAD", "/", "").await;
        assert_eq!(response.status(), 200, "{name}");
        drop(response);
        assert_eq!(connection.get("/nowhere").await.0, 404, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_sees_the_requested_host_and_the_address_of_the_client() {
    let node = Node::new();
    let _http2 = node.run("http2", HTTP2, &[]).await;
    let _http3 = node.run("http3", HTTP3, &[]).await;
    let client = node.client(NETWORK);
    let address = client.addresses().values().next().unwrap();
    for name in ["http2", "http3"] {
        let (_, body) = get(&client, name, "/headers").await;
        let headers = text(&body);
        let authority = format!("authority: {name}\n");
        assert!(headers.starts_with(&authority), "{headers}");
        let forwarded_for = format!("x-forwarded-for: {address}\n");
        assert!(headers.contains(&forwarded_for), "{headers}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn services_can_only_send_requests_to_services_on_their_network() {
    let node = Node::new();
    let _http2 = node.run("http2", HTTP2, &[]).await;
    let _http3 = node.run("http3", HTTP3, &[]).await;
    let client = node.client(NETWORK);
    for (from, to) in [
        ("http2", "http3"),
        ("http3", "http2"),
        ("http3", "http3"),
        ("http2", "http2"),
    ] {
        let (status, body) = get(&client, from, &format!("/get?url=http://{to}/")).await;
        assert_eq!(status, 200, "{from} -> {to}: {}", text(&body));
        assert!(
            text(&body).starts_with(&format!("GET / on {to}")),
            "{}",
            text(&body)
        );
    }

    for from in ["http2", "http3"] {
        for url in [
            "http://example.com/",
            "http://nobody/",
            "http://192.0.2.1/",
            "https://http2/",
        ] {
            let (status, body) = get(&client, from, &format!("/get?url={url}")).await;
            assert_eq!(status, 502, "{from} -> {url}: {}", text(&body));
        }
    }
}

/// A guest still works on a request after it has sent the response. It must get the time to finish,
/// however many new requests wait.
#[tokio::test(flavor = "multi_thread")]
async fn no_request_fails_under_constant_load() {
    const CLIENTS: usize = 512;
    const REQUESTS_PER_CLIENT: usize = 40;

    let node = Node::new();
    let _hasher = node.run("hasher", "hasher", &[]).await;
    let net = node.client(NETWORK);

    let mut clients = Vec::new();
    for _ in 0..CLIENTS {
        let net = net.clone();
        clients.push(tokio::spawn(async move {
            let mut connection = HttpClient::connect(&net, "hasher").await;
            for _ in 0..REQUESTS_PER_CLIENT {
                let (status, _) = connection.get("/").await;
                assert_eq!(status, 200);
            }
        }));
    }

    for client in clients {
        client.await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn work_that_follows_the_answers_does_not_pile_up_under_load() {
    let node = Node::new();
    let _task = node.run("web", HTTP3, &[]).await;
    let net = node.client(NETWORK);

    let client = async |_| {
        let mut client = HttpClient::connect(&net, "web").await;
        for _ in 0..10 {
            let response = client.send("GET", "/follow-up?steps=8", "").await;
            let unfinished = text(response.headers()["unfinished"].as_bytes());
            assert!(unfinished.parse::<u32>().unwrap() < 100, "{unfinished}");
        }
    };
    futures::future::join_all((0..64).map(client)).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_that_is_never_idle_still_gets_requests() {
    let node = Node::new();
    let _task = node.run("web", HTTP3, &[]).await;
    let net = node.client(NETWORK);
    let mut client = HttpClient::connect(&net, "web").await;

    client.get("/follow-up").await;
    for _ in 0..40 {
        assert_eq!(client.get("/").await.0, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_port_of_a_service_can_be_changed() {
    let node = Node::new();
    let _service = node
        .run_with("http3", HTTP3, &[], |spec| spec.http_port = 8080)
        .await;
    assert_eq!(get(&node.client(NETWORK), "http3:8080", "/").await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trap_causes_status_500_and_a_new_instance() {
    let node = Node::new();
    for (name, component) in [("http2", HTTP2), ("http3", HTTP3)] {
        let service = node.run(name, component, &[]).await;
        let client = node.client(NETWORK);
        assert_eq!(get(&client, name, "/trap").await.0, 500, "{name}");

        let (status, body) = get(&client, name, "/").await;
        assert_eq!(status, 200, "{name}");
        assert_eq!(text(&body), format!("GET / on {name} request 1\n"));

        eventually("the trap in the log", || {
            service.log.text().contains("unreachable")
        })
        .await;
        assert_eq!(service.task.exit(), None);
        eventually("no request to be left", || service.task.usage().active == 0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_get_status_503_when_the_queue_is_full() {
    let node = Node::new();
    let service = node
        .run_with("http3", HTTP3, &[], |spec| spec.concurrency = Some(1))
        .await;
    let client = node.client(NETWORK);

    // One request runs, the others fill the queue.
    let mut requests = Vec::new();
    for _ in 0..=REQUESTS_QUEUED_MAX {
        let client = client.clone();
        requests.push(tokio::spawn(async move {
            get(&client, "http3", "/slow?ms=3600000").await
        }));
    }
    eventually("a full queue", || {
        service.task.usage().queued as usize == REQUESTS_QUEUED_MAX
    })
    .await;
    assert_eq!(get(&client, "http3", "/").await.0, 503);

    // Clients that disconnect leave the queue.
    for request in requests {
        request.abort();
    }
    eventually("an empty queue", || service.task.usage().queued == 0).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_counts_until_its_response_is_sent_completely() {
    let node = Node::new();
    for (name, component) in [("http2", HTTP2), ("http3", HTTP3)] {
        let service = node
            .run_with(name, component, &[], |spec| spec.concurrency = Some(1))
            .await;
        let client = node.client(NETWORK);
        let mut slow = HttpClient::connect(&client, name).await;
        let unread = slow.send("POST", "/body", vec![1; 3_000_000]).await;

        // The client's network must outlive both connections.
        let other = client.clone();
        let next = tokio::spawn(async move { get(&other, name, "/").await.0 });
        eventually("the next request to wait", || {
            service.task.usage().queued == 1
        })
        .await;
        assert_eq!(service.task.usage().active, 1);

        unread.into_body().collect().await.unwrap();
        assert_eq!(next.await.unwrap(), 200, "{name}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_request_of_a_client_that_disconnects_no_longer_counts() {
    let node = Node::new();
    for (name, component) in [("http2", HTTP2), ("http3", HTTP3)] {
        let service = node
            .run_with(name, component, &[], |spec| spec.concurrency = Some(1))
            .await;
        let client = node.client(NETWORK);
        let mut leaving = HttpClient::connect(&client, name).await;
        drop(leaving.send("POST", "/body", vec![1; 3_000_000]).await);
        drop(leaving);
        assert_eq!(get(&client, name, "/").await.0, 200, "{name}");
        eventually("no request to be left", || service.task.usage().active == 0).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stopping_service_answers_its_requests_and_accepts_no_connections() {
    let node = Node::new();
    for (name, component) in [("http2", HTTP2), ("http3", HTTP3)] {
        let service = node.run(name, component, &[]).await;
        let client = node.client(NETWORK);
        let request = {
            let client = client.clone();
            tokio::spawn(async move { get(&client, name, "/slow?ms=500").await.0 })
        };
        let mut idle = HttpClient::connect(&client, name).await;
        idle.get("/").await;
        eventually("the request to be in the guest", || {
            service.task.usage().active == 1
        })
        .await;

        let start = Instant::now();
        let exit = service.task.stop(Duration::from_secs(10)).await;
        assert_eq!(exit, Exit::Stopped);
        let elapsed = start.elapsed();
        assert!(
            elapsed < Duration::from_secs(5),
            "an idle connection delayed the stop: {elapsed:?}"
        );

        assert_eq!(request.await.unwrap(), 200, "{name}");
        let address = (service.address, 80).into();
        assert!(client.connect(None, address).await.is_err());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_is_killed_after_the_grace_period() {
    let node = Node::new();
    let service = node.run("http3", HTTP3, &[]).await;
    let client = node.client(NETWORK);
    let request = tokio::spawn(async move {
        let mut connection = HttpClient::connect(&client, "http3").await;
        connection.send("GET", "/slow?ms=3600000", "").await
    });
    eventually("the request to be in the guest", || {
        service.task.usage().active == 1
    })
    .await;

    let start = Instant::now();
    let exit = service.task.stop(Duration::from_millis(600)).await;
    assert_eq!(exit, Exit::Stopped);
    let elapsed = start.elapsed();
    assert!((600..10_000).contains(&elapsed.as_millis()), "{elapsed:?}");
    assert!(request.await.is_err(), "the request was still answered");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_port_in_use_fails_the_start() {
    let node = Node::new();
    let component = load(&node.engine, guest(HTTP3)).await.unwrap();
    let first = node
        .start("http3", &component, NETWORK, &[], |_| {})
        .await
        .unwrap();

    let spec = minicloud_engine::RunSpec::new(first.net.task(), "http3");
    let second: Result<Task, EngineError> =
        node.engine.start(spec, &component, first.net.clone()).await;
    assert!(
        matches!(second, Err(EngineError::Listen { port: 80, .. })),
        "{second:?}"
    );
}

/// Whatever a client sends, the service answers or closes the connection, and still handles the
/// next request.
#[test]
fn invalid_requests_affect_only_their_own_connection() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _guard = runtime.enter();
    let node = Node::new();
    let services: Vec<_> = [HTTP2, HTTP3]
        .map(|name| runtime.block_on(node.run(name, name, &[])))
        .into();
    let client = node.client(NETWORK);

    let nearly_http =
        "[A-Z]{1,9} [ -~]{0,40} HTTP/[0-9.]{1,4}\r\n([ -~]{0,30}\r\n){0,5}\r\n[ -~]{0,40}"
            .prop_map(String::into_bytes);
    let sent = prop_oneof![proptest::collection::vec(any::<u8>(), 0..400), nearly_http];
    let mut runner = TestRunner::new(Config {
        failure_persistence: None,
        ..Config::with_cases(64)
    });

    let result = runner.run(&sent, |bytes| {
        for service in &services {
            runtime.block_on(async {
                let mut connection = client
                    .connect(None, (service.address, 80).into())
                    .await
                    .unwrap();
                // The service may close the connection before it has received everything.
                let _ = connection.write_all(&bytes).await;
                let _ = connection.shutdown().await;
                let mut response = Vec::new();
                let _ = tokio::time::timeout(TIMEOUT, connection.read_to_end(&mut response))
                    .await
                    .expect("the connection is still open");
            });
        }

        for name in [HTTP2, HTTP3] {
            prop_assert_eq!(runtime.block_on(get(&client, name, "/")).0, 200);
        }
        Ok(())
    });
    result.unwrap();
}

fn text(body: &[u8]) -> String {
    String::from_utf8_lossy(body).into_owned()
}
