//! Tests of components that attack their node with deep recursion: their own, or that of the host.
use bytes::Bytes;
use minicloud_core::task::Exit;
use minicloud_engine::limits::TRAP_TEXT_BYTES_MAX;

use crate::support::{NETWORK, Node, Running, eventually, load};
use crate::wat_command::command;

/// A command that recurses deeply, and runs `way_back` in each frame after the call has returned.
fn recursive(way_back: &str) -> Bytes {
    let module = format!(
        r#"(import "host" "now" (func $now (result i64)))
        (global $number (mut f64) (f64.const 1.5))
        (func $down (param $depth i32)
            (if (local.get $depth) (then (call $down (i32.sub (local.get $depth) (i32.const 1)))))
            {way_back})"#
    );
    command(&module, "(call $down (i32.const 5000))")
}

async fn start(node: &Node, component: Bytes, cpu_millis: u32) -> Running {
    let component = load(&node.engine, component).await.unwrap();
    let started = node.start("task", &component, NETWORK, &[], |spec| {
        spec.cpu_millis = cpu_millis
    });
    started.await.unwrap()
}

async fn trap_of(component: Bytes) -> (String, String) {
    let node = Node::new();
    match start(&node, component, 0).await.wait().await {
        Exit::Trapped { message, backtrace } => (message, backtrace),
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_is_interrupted_while_its_calls_return() {
    let roots = "f64.sqrt ".repeat(20_000);
    let component = recursive(&format!("global.get $number {roots} global.set $number"));
    let node = Node::new();
    let running = start(&node, component, 20).await;

    eventually("the guest to use its CPU time", || {
        running.task.usage().cpu_us >= 20_000
    })
    .await;
    assert_eq!(running.task.kill().await, Exit::Stopped);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_guest_that_keeps_its_thread_with_calls_of_the_host_traps() {
    let (message, _) = trap_of(recursive(&"call $now drop ".repeat(400))).await;
    assert!(message.contains("cannot be interrupted"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn deeply_nested_debug_information_does_not_overflow_the_stack_of_the_node() {
    const DEPTH: usize = 100_000;

    // A compilation unit and a function that cover all code, then inlined functions inside each other.
    let abbreviations =
        b"\x01\x11\x01\x11\x01\x12\x06\0\0\x02\x2e\x01\x11\x01\x12\x06\0\0\x03\x1d\x01\0\0\0";
    let all_code = b"\x01\0\0\0\xff\xff\0\0";
    let header = b"\x04\0\0\0\0\0\x04";
    let (nested, ends) = (vec![3; DEPTH], vec![0; DEPTH + 2]);
    let unit = [&header[..], &[1], all_code, &[2], all_code, &nested, &ends].concat();
    let info = [&(unit.len() as u32).to_le_bytes()[..], &unit].concat();

    let mut sections = String::new();
    for (name, bytes) in [
        (".debug_abbrev", &abbreviations[..]),
        (".debug_info", &info),
    ] {
        let escaped: String = bytes.iter().map(|byte| format!("\\{byte:02x}")).collect();
        sections += &format!(r#"(@custom "{name}" "{escaped}")"#);
    }

    let (message, _) = trap_of(command(&sections, "unreachable")).await;
    assert!(message.contains("unreachable"), "{message}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_backtrace_has_a_size_limit() {
    let name = format!("${}", "x".repeat(50_000));
    let module = format!("(func {name} (call {name}))");

    let (_, backtrace) = trap_of(command(&module, &format!("(call {name})"))).await;
    assert_eq!(backtrace.len(), TRAP_TEXT_BYTES_MAX);
}
