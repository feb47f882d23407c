//! Tests of components that try to exhaust the pool of instances with empty memories, tables and stacks.
use std::cell::Cell;

use bytes::Bytes;
use minicloud_core::task::Exit;
use minicloud_engine::{EngineError, EngineOptions, HostMount, RunSpec};
use tokio::io::AsyncWriteExt;

use crate::support::{HTTP2, HttpClient, NETWORK, Node, Running, eventually, get, load, options};

/// Returns a command that never ends, and has `count` instances of a module with this content.
fn greedy(content: &str, count: usize) -> Bytes {
    let instances = "(core instance (instantiate $greedy))".repeat(count);
    let text = format!(
        r#"(component
        (core module $greedy {content})
        {instances}
        (core module $m (func (export "run") (result i32) (loop br 0) i32.const 0))
        (core instance $i (instantiate $m))
        (func $run (result (result)) (canon lift (core func $i "run")))
        (instance $r (export "run" (func $run)))
        (export "wasi:cli/run@0.2.0" (instance $r)))"#
    );
    wat::parse_str(text).unwrap().into()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_component_with_too_many_memories_or_tables_is_rejected() {
    for (item, reason) in [
        ("(memory 0)", "120 memories"),
        ("(table 0 funcref)", "120 tables"),
    ] {
        let loaded = load(&Node::new().engine, greedy(&item.repeat(8), 15)).await;
        let error = loaded.unwrap_err();
        assert!(
            error.is_rejection() && error.to_string().contains(reason),
            "{error}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn greedy_tasks_leave_room_for_ordinary_ones() {
    for item in ["(memory 0)", "(table 0 funcref)"] {
        let node = Node::new();
        let component = load(&node.engine, greedy(item, 16)).await.unwrap();

        let mut tasks = Vec::new();
        let error = loop {
            let slot = tasks.len() as u8;
            let start = node.start_slot("greedy", slot, &component, NETWORK, &[], |spec| {
                spec.cpu_millis = 20;
            });
            match start.await {
                Ok(task) => tasks.push(task),
                Err(error) => break error,
            }
        };

        assert!(matches!(error, EngineError::Full { .. }), "{error}");
        assert!(!tasks.is_empty());
        node.run("web", HTTP2, &[]).await;
    }
}

/// Each instance opens the volume, and the node has descriptors for only two of them.
#[tokio::test(flavor = "multi_thread")]
async fn requests_wait_until_there_is_room_for_their_instances() {
    let node = Node::with(EngineOptions {
        descriptors_max: 2,
        ..options()
    });
    let folder = tempfile::tempdir().unwrap();
    let volume = HostMount {
        host: folder.path().to_owned(),
        guest: "/data".into(),
        read_only: false,
        size_bytes: None,
    };
    let _server = node
        .run_with("web", HTTP2, &[], |spec| spec.mounts.push(volume))
        .await;

    let net = node.client(NETWORK);
    let requests = (0..8).map(|_| get(&net, "web", "/slow"));
    for (status, _) in futures::future::join_all(requests).await {
        assert_eq!(status, 200);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_that_never_end_leave_an_instance_for_every_task() {
    let node = Node::new();
    let greedy = node.run("greedy", HTTP2, &[]).await;
    let _modest = node.run("modest", HTTP2, &[]).await;
    let net = node.client(NETWORK);

    // The pool has 128 slots, and each of these requests waits for its body.
    let mut stalled = Vec::new();
    for _ in 0..150 {
        let address = (net.resolve("greedy").unwrap()[0], 80).into();
        let mut connection = net.connect(None, address).await.unwrap();
        let head = b"POST /body HTTP/1.1\r\nhost: greedy\r\ncontent-length: 9\r\n\r\n";
        connection.write_all(head).await.unwrap();
        stalled.push(connection);
    }
    eventually("all requests are admitted", || {
        greedy.task.usage().active == 150
    })
    .await;

    assert_eq!(get(&net, "modest", "/").await.0, 200);
    node.run("later", HTTP2, &[]).await;
}

/// Returns a command whose parts call each other in a chain, each on a stack of its own. The last part
/// runs `end`.
fn chain(parts: usize, end: &str) -> Bytes {
    let part = |name: &str, imports: &str, import: &str, with: &str, body: &str| {
        format!(
            r#"(component {name} {imports}
            (core func $return (canon task.return))
            (core module $m (import "" "return" (func $return)) {import}
                (func (export "f") (result i32) {body} call $return i32.const 0)
                (func (export "callback") (param i32 i32 i32) (result i32) unreachable))
            (core instance $i (instantiate $m (with "" (instance (export "return" (func $return)) {with}))))
            (func (export "f") async
                (canon lift (core func $i "f") async (callback (core func $i "callback")))))"#
        )
    };
    let imports =
        r#"(import "next" (func $next async)) (core func $next (canon lower (func $next)))"#;
    let import = r#"(import "" "next" (func $next))"#;
    let with = r#"(export "next" (func $next))"#;
    let link = part("$link", imports, import, with, "call $next");
    let last = part("$last", "", "", "", end);

    let mut instances = "(instance $p0 (instantiate $last))".to_owned();
    for number in 0..parts {
        let next = format!(r#"(with "next" (func $p{number} "f"))"#);
        instances += &format!("(instance $p{} (instantiate $link {next}))", number + 1);
    }

    let text = format!(
        r#"(component {link} {last} {instances}
        (component $main {imports}
            (core module $m {import} (func (export "run") (result i32) call $next i32.const 0))
            (core instance $i (instantiate $m (with "" (instance {with}))))
            (func (export "run") async (result (result)) (canon lift (core func $i "run"))))
        (instance $r (instantiate $main (with "next" (func $p{parts} "f"))))
        (export "wasi:cli/run@0.3.0" (instance $r)))"#
    );
    wat::parse_str(text).unwrap().into()
}

#[tokio::test(flavor = "multi_thread")]
async fn stacks_count_against_the_memory_limit() {
    let node = Node::new();
    let component = load(&node.engine, chain(12, "")).await.unwrap();
    let run = async |limit_mib: u64| {
        let limit = |spec: &mut RunSpec| spec.memory_bytes = limit_mib << 20;
        let task = node.start("task", &component, NETWORK, &[], limit).await;
        task.unwrap().wait().await
    };

    assert_eq!(run(16).await, Exit::Completed);
    let exit = format!("{:?}", run(4).await);
    assert!(exit.contains("calls need a stack"), "{exit}");
}

/// The pool has 160 stacks, and each of these tasks keeps 14.
#[tokio::test(flavor = "multi_thread")]
async fn tasks_with_many_stacks_leave_stacks_for_ordinary_ones() {
    let node = Node::new();
    let component = load(&node.engine, chain(12, "(loop br 0)")).await.unwrap();

    let mut tasks = Vec::new();
    for slot in 0..15 {
        let limit = |spec: &mut RunSpec| spec.cpu_millis = 20;
        let start = node.start_slot("greedy", slot, &component, NETWORK, &[], limit);
        tasks.push(start.await.unwrap());
    }
    let is_running = |running: &&Running| running.task.exit().is_none();
    eventually("only two tasks to be left", || {
        tasks.iter().filter(is_running).count() <= 2
    })
    .await;

    for slot in 0..20 {
        let ordinary = load(&node.engine, greedy("", 0)).await.unwrap();
        let limit = |spec: &mut RunSpec| spec.cpu_millis = 20;
        let start = node.start_slot("ordinary", slot, &ordinary, NETWORK, &[], limit);
        tasks.push(start.await.unwrap());
    }
}

/// The limit has room for a few instances with their stacks.
#[tokio::test(flavor = "multi_thread")]
async fn requests_wait_until_the_memory_limit_has_room_for_their_instances() {
    let node = Node::new();
    let limit = |spec: &mut RunSpec| spec.memory_bytes = 8 << 20;
    let _server = node.run_with("web", HTTP2, &[], limit).await;

    let net = node.client(NETWORK);
    let requests = (0..16).map(|_| get(&net, "web", "/slow"));
    for (status, _) in futures::future::join_all(requests).await {
        assert_eq!(status, 200);
    }
}

/// The instances that fit into the limit never end.
/// If new requests took the room first, those that wait would get the status 503 in the end.
#[tokio::test(flavor = "multi_thread")]
async fn requests_get_room_in_the_order_of_their_arrival() {
    const CLIENTS: usize = 16;

    let node = Node::new();
    let limit = |spec: &mut RunSpec| spec.memory_bytes = 4 << 20;
    let _server = node.run_with("web", HTTP2, &[], limit).await;
    let net = node.client(NETWORK);

    let responses = Cell::new(0);
    let clients = (0..CLIENTS).map(async |_| {
        let mut client = HttpClient::connect(&net, "web").await;
        while responses.get() < 10 * CLIENTS {
            let before = responses.get();
            assert_eq!(client.get("/slow?ms=50").await.0, 200);

            let others = responses.replace(responses.get() + 1) - before;
            assert!(others < 3 * CLIENTS, "{others} requests came first");
        }
    });
    futures::future::join_all(clients).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_request_that_finds_no_room_gets_status_503() {
    let node = Node::new();
    let limit = |spec: &mut RunSpec| spec.memory_bytes = 8 << 20;
    let server = node.run_with("web", HTTP2, &[], limit).await;

    let net = node.client(NETWORK);
    let requests = (0..16).map(|_| Box::pin(get(&net, "web", "/slow?ms=3600000")));
    let ((status, _), _, _others) = futures::future::select_all(requests).await;

    assert_eq!(status, 503);
    assert!(server.log.text().contains("raise --limit-memory"));
}
