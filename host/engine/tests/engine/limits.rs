//! Tests of the limits of a task, and of its isolation: no task may disturb another.
use std::sync::Arc;
use std::time::{Duration, Instant};

use minicloud_core::task::Exit;
use minicloud_engine::{EngineError, EngineOptions, RunSpec};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::support::{
    CLI2, CLI3, HTTP2, HTTP3, HttpClient, NETWORK, Node, eventually, get, guest, in_time, load,
    options,
};
use crate::wat_command::command;

#[tokio::test(flavor = "multi_thread")]
async fn memory_cannot_grow_beyond_the_limit() {
    let node = Node::new();
    let task = node
        .run_with("task", CLI2, &["eat", "200"], |spec| {
            spec.memory_bytes = 32 << 20
        })
        .await;
    assert_eq!(task.wait().await, Exit::Failed { code: 1 });
    let text = task.log.text();
    let eaten: u64 = text
        .split("no memory after ")
        .nth(1)
        .and_then(|rest| rest.split(' ').next())
        .unwrap_or("0")
        .parse()
        .unwrap();
    assert!((8..32).contains(&eaten), "{text}");

    let task = node
        .run_with("task", CLI2, &["eat", "20"], |spec| {
            spec.memory_bytes = 32 << 20
        })
        .await;
    assert_eq!(task.wait().await, Exit::Completed, "{}", task.log.text());
    let memory_bytes = task.task.usage().memory_bytes;
    // The lines that this test keeps were allocated for the task.
    assert!(memory_bytes < 16 << 10, "the ended task still holds memory");
}

/// Whatever stayed in the account of a task after each request would end the task one day.
#[tokio::test(flavor = "multi_thread")]
async fn finished_requests_no_longer_count_against_the_memory_limit() {
    const REQUESTS: u64 = 300;

    for guest in [HTTP2, HTTP3] {
        let node = Node::new();
        let discard_log = |spec: &mut RunSpec| spec.log = Arc::new(|_, _| {});
        let back = node.run_with("back", guest, &[], discard_log).await;
        let front = node.run_with("front", guest, &[], discard_log).await;
        let net = node.client(NETWORK);

        let send_requests = async || {
            for _ in 0..REQUESTS {
                assert_eq!(get(&net, "front", "/get?url=http://back/").await.0, 200);
            }
            eventually("the connections are closed", || {
                front.net.usage().connections + back.net.usage().connections == 0
            })
            .await;
        };
        let used_bytes = || front.task.usage().memory_bytes + back.task.usage().memory_bytes;

        send_requests().await;
        let before = used_bytes();
        send_requests().await;
        eventually("the memory is released", || {
            used_bytes() < before + 16 * REQUESTS
        })
        .await;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_component_that_needs_more_than_its_memory_limit_does_not_start() {
    let node = Node::new();
    let component = load(&node.engine, guest(CLI2)).await.unwrap();
    let started = node
        .start("task", &component, NETWORK, &[], |spec| {
            spec.memory_bytes = 1 << 16
        })
        .await;
    let error = started.err().expect("the task started").to_string();
    assert!(error.contains("memory"), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn usage_is_measured() {
    let node = Node::new();
    let spinning = node.run("spin", CLI2, &["spin"]).await;
    eventually("CPU time", || spinning.task.usage().cpu_us > 50_000).await;
    let usage = spinning.task.usage();
    assert!(usage.memory_bytes > 0, "{usage:?}");
    assert!(usage.uptime_us >= usage.cpu_us, "{usage:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cpu_limit_is_enforced() {
    let node = Node::new();
    for guest in [CLI2, CLI3] {
        let task = node
            .run_with("spin", guest, &["spin"], |spec| spec.cpu_millis = 100)
            .await;
        eventually("three seconds to pass", || {
            task.task.usage().uptime_us > 3_000_000
        })
        .await;
        let usage = task.task.usage();
        let share = usage.cpu_us as f64 / usage.uptime_us as f64;
        assert!(
            (0.02..0.2).contains(&share),
            "{guest} used {share} of a core"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn network_traffic_counts_against_the_cpu_limit() {
    let node = Node::new();
    let one_core = |spec: &mut RunSpec| spec.cpu_millis = 1_000;
    let task = node
        .run_with("echo", CLI2, &["echo-server", "7000"], one_core)
        .await;
    eventually("the server", || task.log.text().contains("listening")).await;

    let socket = task.net.bind_udp(([127, 0, 0, 1], 0).into()).unwrap();
    let payload = bytes::Bytes::from(vec![0; 50_000]);
    for _ in 0..10_000 {
        socket
            .send_to(payload.clone(), ([127, 0, 0, 1], 9).into())
            .unwrap();
    }

    // The traffic counts at the next turn of the guest, which otherwise only waits.
    let client = node.client(NETWORK);
    let _connection = client
        .connect(None, (task.address, 7000).into())
        .await
        .unwrap();
    eventually("the traffic to count", || {
        task.task.usage().cpu_us > 1_000_000
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_spinning_guest_can_be_killed() {
    let node = Node::new();
    for guest in [CLI2, CLI3] {
        let task = node.run("spin", guest, &["spin"]).await;
        eventually("the task to spin", || task.log.text().contains("spinning")).await;

        let start = Instant::now();
        let exit = in_time("the task to end", task.task.kill()).await;
        assert_eq!(exit, Exit::Stopped);
        let elapsed = start.elapsed();
        assert!(elapsed < Duration::from_secs(5), "{guest}: {elapsed:?}");
    }
}

/// A line of the log is recorded on the thread that runs the guest.
#[cfg(target_os = "linux")]
#[tokio::test(flavor = "multi_thread")]
async fn a_task_has_a_low_priority_only_while_it_is_busy() {
    let niceness = || rustix::process::getpriority_process(None).unwrap();
    let (sender, lines) = std::sync::mpsc::channel();
    let record = |spec: &mut RunSpec| {
        spec.log = Arc::new(move |_, _| sender.send(niceness()).unwrap());
    };

    let node = Node::with(EngineOptions {
        background_niceness: 1,
        ..options()
    });
    let task = node.run_with("task", CLI3, &["burst"], record).await;
    task.wait().await;

    let (normal, low) = (niceness(), (niceness() + 1).min(19));
    assert_eq!(lines.try_iter().collect::<Vec<_>>(), [low, normal]);
}

/// The time limits are far above the usual times, because tests share the machine.
#[tokio::test(flavor = "multi_thread")]
async fn four_spinning_tasks_leave_other_tasks_responsive() {
    let node = Node::new();
    let echo = node.run("echo", CLI2, &["echo-server", "7000"]).await;
    let _http = node.run("http", HTTP3, &[]).await;
    eventually("the server", || echo.log.text().contains("listening")).await;

    let mut spinning = Vec::new();
    for number in 0..4 {
        let guest = if number % 2 == 0 { CLI2 } else { CLI3 };
        spinning.push(node.run(&format!("spin{number}"), guest, &["spin"]).await);
    }
    for task in &spinning {
        eventually("the task to spin", || task.log.text().contains("spinning")).await;
    }

    let client = node.client(NETWORK);
    let mut connection = client
        .connect(None, (echo.address, 7000).into())
        .await
        .unwrap();
    let mut round_trips = Vec::new();
    for _ in 0..50 {
        let start = Instant::now();
        connection.write_all(b"x").await.unwrap();
        in_time("the echo", connection.read_exact(&mut [0; 1]))
            .await
            .unwrap();
        round_trips.push(start.elapsed());
    }
    round_trips.sort();
    let median = round_trips[25];
    assert!(
        median < Duration::from_millis(500),
        "the median round trip is {median:?}"
    );

    let mut http = HttpClient::connect(&client, "http").await;
    assert_eq!(http.get("/slow?ms=10").await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_trap_after_memory_ran_out_names_the_limit() {
    let node = Node::new();
    let grow = "(loop $more (br_if $more (i32.ne (memory.grow (i32.const 16)) (i32.const -1))) unreachable)";
    let component = load(&node.engine, command("(memory 1)", grow))
        .await
        .unwrap();
    let task = node
        .start("task", &component, NETWORK, &[], |spec| {
            spec.memory_bytes = 8 << 20
        })
        .await
        .unwrap();
    match task.wait().await {
        Exit::Trapped { message, .. } => assert!(
            message.contains("unreachable") && message.contains("memory limit of 8 MiB"),
            "{message}"
        ),
        other => panic!("ended as {other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_table_cannot_grow_without_limit() {
    let node = Node::new();
    let grow = "(loop $more (br_if $more (i32.ne (table.grow (ref.null func) (i32.const 1000)) (i32.const -1))))";
    let component = load(&node.engine, command("(table 1 funcref)", grow))
        .await
        .unwrap();
    let task = node
        .start("task", &component, NETWORK, &[], |_| {})
        .await
        .unwrap();
    assert_eq!(task.wait().await, Exit::Completed);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_component_that_traps_while_it_is_instantiated_fails_the_start() {
    let node = Node::new();
    let component = load(
        &node.engine,
        command("(func $boom unreachable) (start $boom)", ""),
    )
    .await
    .unwrap();
    let started = node.start("task", &component, NETWORK, &[], |_| {}).await;
    match started.err() {
        Some(EngineError::StartFailed { message, backtrace }) => {
            assert!(message.contains("unreachable"), "{message}");
            assert!(backtrace.contains("boom"), "{backtrace}");
        }
        other => panic!("{other:?}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn dropping_the_future_of_a_start_ends_the_task() {
    let node = Node::new();
    let component = load(
        &node.engine,
        command("(func $spin (loop $on (br $on))) (start $spin)", ""),
    )
    .await
    .unwrap();

    // The task holds a clone of this value as long as it exists.
    let counter = Arc::new(());
    let held = counter.clone();
    let starting = node.start("task", &component, NETWORK, &[], move |spec| {
        spec.log = Arc::new(move |_, _| drop(held.clone()));
    });
    let started = tokio::time::timeout(Duration::from_millis(100), starting).await;
    assert!(started.is_err(), "a component that spins has started");

    eventually("the task to end", || Arc::strong_count(&counter) == 1).await;
}

/// A log that panics simulates a bug in the host.
#[tokio::test(flavor = "multi_thread")]
async fn a_panic_in_the_host_ends_only_the_task() {
    let node = Node::new();
    for guest_name in [CLI2, CLI3] {
        let task = node
            .run_with("task", guest_name, &["hello"], |spec| {
                spec.log = Arc::new(|_, _| panic!("a bug"))
            })
            .await;
        match task.wait().await {
            Exit::Trapped { message, .. } => assert!(message.contains("a bug"), "{message}"),
            other => panic!("{guest_name} ended as {other:?}"),
        }
    }

    let task = node.run("task", CLI2, &["hello"]).await;
    assert_eq!(task.wait().await, Exit::Completed);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_head_of_a_response_has_a_size_limit() {
    let node = Node::new();
    let _front = node.run("front", HTTP2, &[]).await;
    let net = node.client(NETWORK);
    let listener = net.listen(([0, 0, 0, 0], 80).into(), 8).unwrap();

    let answering = async {
        let mut connection = listener.accept().await.unwrap();
        let head = [&b"HTTP/1.1 200 OK\r\nx-large: "[..], &[b'x'; 100_000]].concat();
        connection.write_all(&head).await.ok();
        connection
    };
    let request = in_time("an error", get(&net, "front", "/get?url=http://client/"));
    let (_open, (status, _)) = tokio::join!(answering, request);
    assert_eq!(status, 502);
}
