//! Tests of components that use the exceptions of WebAssembly, as C++ does.
use minicloud_core::task::Exit;

use crate::support::{NETWORK, Node, Running, eventually, load};
use crate::wat_command::command;

const MEMORY_BYTES: u64 = 4 << 20;

async fn start(node: &Node, module: &str, run: &str, cpu_millis: u32) -> Running {
    let component = load(&node.engine, command(module, run)).await.unwrap();
    let started = node.start("task", &component, NETWORK, &[], |spec| {
        (spec.memory_bytes, spec.cpu_millis) = (MEMORY_BYTES, cpu_millis);
    });
    started.await.unwrap()
}

async fn exit_of(module: &str, run: &str) -> Exit {
    start(&Node::new(), module, run, 0).await.wait().await
}

/// Returns a tag whose exceptions take more than 4 KiB, and its values.
fn large(first: &str) -> (String, String) {
    let tag = format!("(tag $large (param {first} {}))", "v128 ".repeat(256));
    (tag, "(v128.const i64x2 1 2) ".repeat(256))
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exception_carries_its_value_through_calls() {
    let module = "(tag $error (param i32)) (func $inner (throw $error (i32.const 42))) (func $outer (call $inner))";
    let run = "(block (result i32) (try_table (catch $error 0) (call $outer)) (i32.const 0))
        (if (i32.ne (i32.const 42)) (then unreachable))";
    assert_eq!(exit_of(module, run).await, Exit::Completed);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_exception_that_nothing_catches_ends_the_task() {
    let exit = exit_of("(tag $error)", "(throw $error)").await;
    assert!(
        matches!(&exit, Exit::Trapped { message, .. } if message.contains("exception")),
        "{exit:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn caught_exceptions_are_freed() {
    let (tag, values) = large("");
    let run = format!(
        "(local $count i32)
        (loop
            (block (result exnref) (try_table (catch_all_ref 0) (throw $large {values})) unreachable) drop
            (br_if 0 (i32.lt_u (local.tee $count (i32.add (local.get $count) (i32.const 1))) (i32.const 3000))))"
    );
    assert_eq!(exit_of(&tag, &run).await, Exit::Completed);
}

#[tokio::test(flavor = "multi_thread")]
async fn exceptions_that_are_kept_count_against_the_memory_limit() {
    let (tag, values) = large("exnref");
    let run = format!(
        "(local $chain exnref) (local $count i32)
        (loop
            (block (result exnref) (try_table (catch_all_ref 0) (throw $large (local.get $chain) {values})) unreachable)
            local.set $chain
            (br_if 0 (i32.lt_u (local.tee $count (i32.add (local.get $count) (i32.const 1))) (i32.const 3000))))"
    );
    let exit = exit_of(&tag, &run).await;
    assert!(
        matches!(&exit, Exit::Trapped { message, .. } if message.contains("memory limit of 4 MiB")),
        "{exit:?}"
    );
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_is_interrupted_while_an_exception_passes_its_frames() {
    let roots = "f64.sqrt ".repeat(20_000);
    let module = format!(
        "(tag $error) (global $number (mut f64) (f64.const 1.5))
        (func $down (param $depth i32)
            (block
                (try_table (catch_all 0)
                    (if (local.get $depth) (then (call $down (i32.sub (local.get $depth) (i32.const 1))) return))
                    (throw $error))
                return)
            global.get $number {roots} global.set $number
            (throw $error))"
    );
    let node = Node::new();
    let running = start(&node, &module, "(call $down (i32.const 3000))", 20).await;

    eventually("the guest to use its CPU time", || {
        running.task.usage().cpu_us >= 20_000
    })
    .await;
    assert_eq!(running.task.kill().await, Exit::Stopped);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_old_instructions_for_exceptions_are_refused_with_advice() {
    let component = command("", "try catch_all end");
    let error = load(&Node::new().engine, component).await.unwrap_err();
    assert!(
        error.to_string().contains("-wasm-use-legacy-eh=false"),
        "{error}"
    );
}
