//! Tests that a recycled instance cannot tell that its memory was used before.
use std::path::Path;

use minicloud_engine::EngineOptions;

use crate::support::{NETWORK, Node, Running, eventually, get, load, options};

/// Traps if the data is changed, or if an earlier instance has left a mark. Then leaves marks in 32 pages. It
/// touches no others, because a memory with many pages would lose all of them.
const CHECKS_AND_WRITES: &str = r#"
    (if (i32.ne (i32.load (i32.const 0)) (i32.const 0x61746164)) (then unreachable))
    (i32.store (i32.const 0) (i32.const 0))
    (drop (memory.grow (i32.const 31)))
    (loop $next
        (if (i32.load offset=8 (local.get $at)) (then unreachable))
        (i32.store offset=8 (local.get $at) (i32.const 7))
        (local.tee $at (i32.add (local.get $at) (i32.const 0x10000)))
        (br_if $next (i32.lt_u (i32.const 0x200000))))"#;

#[tokio::test(flavor = "multi_thread")]
async fn each_instance_gets_a_clean_memory_of_its_own_size() {
    let cache = tempfile::tempdir().unwrap();
    let node = node(cache.path());
    let client = node.client(NETWORK);

    let writer = run(&node, "writer", 1, CHECKS_AND_WRITES).await;
    let reader = run(&node, "reader", 1, "(drop (i32.load (i32.const 0x10000)))").await;
    assert_eq!(compilations(cache.path()), 4);

    for _ in 0..8 {
        get(&client, "writer", "/").await;
    }
    get(&client, "reader", "/").await;

    eventually("a trap", || reader.log.text().contains("out of bounds")).await;
    assert_eq!(writer.log.text(), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_recycled_stack_overflows_in_the_guest() {
    let cache = tempfile::tempdir().unwrap();
    let node = node(cache.path());
    let deep = run(
        &node,
        "deep",
        1,
        "(call $handle (i32.const 0) (i32.const 0))",
    )
    .await;

    get(&node.client(NETWORK), "deep", "/").await;
    eventually("a trap", || {
        deep.log.text().contains("call stack exhausted")
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_component_with_a_large_memory_is_compiled_only_for_the_pool() {
    let cache = tempfile::tempdir().unwrap();
    let _large = run(&node(cache.path()), "large", 100, "").await;
    assert_eq!(compilations(cache.path()), 1);
}

fn node(cache_dir: &Path) -> Node {
    Node::with(EngineOptions {
        cache_dir: cache_dir.to_owned(),
        ..options()
    })
}

/// Runs a WASI 0.2 service whose handler consists of these instructions. It sets no response.
async fn run(node: &Node, service: &str, memory_pages: u32, instructions: &str) -> Running {
    let text = format!(
        r#"(component
            (import "wasi:http/types@0.2.0" (instance $types
                (export "incoming-request" (type (sub resource)))
                (export "response-outparam" (type (sub resource)))))
            (alias export $types "incoming-request" (type $request))
            (alias export $types "response-outparam" (type $response))

            (core module $main
                (memory {memory_pages})
                (data (i32.const 0) "data")
                (func $handle (export "handle") (param i32 i32) (local $at i32) {instructions}))
            (core instance $main (instantiate $main))

            (func $handle (param "request" (own $request)) (param "response-out" (own $response))
                (canon lift (core func $main "handle")))
            (instance $handler (export "handle" (func $handle)))
            (export "wasi:http/incoming-handler@0.2.0" (instance $handler)))"#
    );

    let bytes = wat::parse_str(text).unwrap();
    let component = load(&node.engine, bytes.into()).await.unwrap();
    let running = node.start(service, &component, NETWORK, &[], |_| {});
    running.await.unwrap()
}

fn compilations(cache_dir: &Path) -> usize {
    let mut count = 0;
    for folder in cache_dir.read_dir().unwrap() {
        for file in folder.unwrap().path().read_dir().unwrap() {
            count += usize::from(file.unwrap().path().extension().unwrap() == "cwasm");
        }
    }
    count
}
