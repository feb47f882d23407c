//! Tests that an instance cannot tell that its memory was used before.
use crate::support::{NETWORK, Node, Running, eventually, get, load};

/// Traps if the data is changed, or if an earlier instance has left a mark. Then leaves marks in 64 pages,
/// which are more than a slot keeps.
const CHECKS_AND_WRITES: &str = r#"
    (if (i32.ne (i32.load (i32.const 0)) (i32.const 0x61746164)) (then unreachable))
    (i32.store (i32.const 0) (i32.const 0))
    (drop (memory.grow (i32.const 63)))
    (loop $next
        (if (i32.load offset=8 (local.get $at)) (then unreachable))
        (i32.store offset=8 (local.get $at) (i32.const 7))
        (local.tee $at (i32.add (local.get $at) (i32.const 0x10000)))
        (br_if $next (i32.lt_u (i32.const 0x400000))))"#;

#[tokio::test(flavor = "multi_thread")]
async fn each_instance_gets_a_clean_memory_of_its_own_size() {
    let node = Node::new();
    let client = node.client(NETWORK);

    let writer = run(&node, "writer", CHECKS_AND_WRITES).await;
    let reader = run(&node, "reader", "(drop (i32.load (i32.const 0x10000)))").await;

    for _ in 0..8 {
        get(&client, "writer", "/").await;
    }
    get(&client, "reader", "/").await;

    eventually("a trap", || reader.log.text().contains("out of bounds")).await;
    assert_eq!(writer.log.text(), "");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_stack_overflows_in_the_guest() {
    let node = Node::new();
    let deep = run(&node, "deep", "(call $handle (i32.const 0) (i32.const 0))").await;

    get(&node.client(NETWORK), "deep", "/").await;
    eventually("a trap", || {
        deep.log.text().contains("call stack exhausted")
    })
    .await;
}

/// Runs a WASI 0.2 service whose handler consists of these instructions. It sets no response.
async fn run(node: &Node, service: &str, instructions: &str) -> Running {
    let text = format!(
        r#"(component
            (import "wasi:http/types@0.2.0" (instance $types
                (export "incoming-request" (type (sub resource)))
                (export "response-outparam" (type (sub resource)))))
            (alias export $types "incoming-request" (type $request))
            (alias export $types "response-outparam" (type $response))

            (core module $main
                (memory 1)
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
