//! `minicloud run`: a task in the foreground, its output, its exit code, and the service that
//! remains.
use std::fs::File;
use std::io::{Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::time::Duration;

use rustix::process::Signal;

use crate::support::programs::Background;
use crate::support::{Cluster, Node, guest, quote, wait_until};

/// Runs `minicloud run` and returns its exit code, standard output and standard error.
fn run(node: &Node, arguments: &str) -> (Option<i32>, String, String) {
    let output = node.cli(&format!("run {arguments}"));
    (
        output.status.code(),
        String::from_utf8_lossy(&output.stdout).into_owned(),
        String::from_utf8_lossy(&output.stderr).into_owned(),
    )
}

fn services(node: &Node) -> Vec<String> {
    node.rows("service ls")
        .iter()
        .map(|service| service["name"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn run_passes_on_the_output_and_the_exit_code() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let (cli2, cli3) = (quote(guest("test-cli2")), quote(guest("test_cli3")));

    for (arguments, code, out, err) in [
        (format!("{cli3} hello"), 0, "hello\n", ""),
        (format!("{cli2} stderr"), 0, "", "to stderr\n"),
        (format!("{cli3} exit 3"), 3, "", ""),
    ] {
        assert_eq!(
            run(node, &format!("--rm {arguments}")),
            (Some(code), out.to_owned(), err.to_owned()),
            "{arguments}"
        );
    }

    let (code, out, err) = run(node, &format!("--rm {cli3} trap"));
    assert_eq!((code, out.as_str()), (Some(134), ""), "{err}");
    assert!(err.contains("error: ") && err.contains("trap"), "{err}");
    let (code, out, err) = run(node, "--rm absent");
    assert_eq!((code, out.as_str()), (Some(125), ""), "{err}");
    assert!(err.contains("absent"), "{err}");

    let (_, out, _) = run(
        node,
        &format!("--rm -e LEVEL=debug --hostname here {cli2} env"),
    );
    assert!(
        out.contains("LEVEL=debug\n") && out.contains("HOSTNAME=here\n"),
        "{out}"
    );
    assert!(
        services(node).is_empty(),
        "--rm removes the service however its task ended"
    );
}

#[test]
fn without_rm_the_service_is_kept() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let image = quote(guest("test_cli3"));

    let (code, _, _) = run(node, &format!("--name kept {image} exit 3"));
    assert_eq!(code, Some(3));
    assert_eq!(services(node), ["kept"]);
    let tasks = node.rows("service ps kept");
    assert_eq!(tasks.len(), 1, "the task is not restarted");
    assert_eq!(tasks[0]["current_state"], "failed");
    assert_eq!(tasks[0]["exit_code"], 3);
    let (code, _, err) = run(node, &format!("--name kept {image}"));
    assert!(
        code == Some(125) && err.contains("already exists"),
        "{code:?} {err}"
    );

    let (code, out, _) = run(node, &format!("-d --name detached {image} hello"));
    assert_eq!(code, Some(0));
    assert_eq!(out.trim().len(), 12, "-d prints only the id: {out}");
    wait_until("the task has run", || {
        node.ok("service logs --raw detached") == "hello\n"
    });
}

#[test]
fn every_line_arrives_from_every_node() {
    let cluster = Cluster::with_workers(1);
    let image = quote(guest("test-cli2"));
    let expected: String = (1..=1_000)
        .map(|number| format!("line {number}\n"))
        .collect();

    for host in ["node1", "node2"] {
        for _ in 0..5 {
            let (code, out, err) = run(
                &cluster.nodes[0],
                &format!("--rm --constraint node.hostname=={host} {image} lines 1000"),
            );
            assert_eq!((code, err.as_str()), (Some(0), ""), "on {host}");
            assert_eq!(out, expected, "on {host}");
        }
    }
}

/// The task writes more than its log holds.
#[test]
#[ignore = "keeps two cores busy; cargo xtask test --full runs it"]
fn no_line_is_dropped_however_fast_the_task_writes() {
    const LINES: usize = 100_000;
    let cluster = Cluster::with_workers(1);
    let image = quote(guest("test-cli2"));

    let (code, out, err) = run(
        &cluster.nodes[0],
        &format!("--rm --constraint node.hostname==node2 {image} lines {LINES}"),
    );
    assert_eq!((code, err.as_str()), (Some(0), ""));
    let expected = (1..=LINES).map(|number| format!("line {number}"));
    assert!(out.lines().eq(expected), "{} lines", out.lines().count());
}

#[test]
fn any_bytes_pass_through_a_task_unchanged() {
    let cluster = Cluster::with_workers(1);
    let mut sent = b"windows\r\ninvalid \xff\xfe\0\n\n".to_vec();
    sent.extend(vec![b'x'; 2_000_000]);
    sent.extend((0..1_000_000_u32).map(|number| (number % 251) as u8));
    let file = cluster.folder().join("input");
    std::fs::write(&file, &sent).unwrap();

    let count = format!("{} bytes", sent.len());
    for (image, err) in [("test-cli2", count.as_str()), ("test_cli3", "")] {
        for host in ["node1", "node2"] {
            let image = quote(guest(image));
            let arguments = format!("run --rm -i --constraint node.hostname=={host} {image} tee");
            let mut command = cluster.nodes[0].command(&arguments);
            let output = command.stdin(File::open(&file).unwrap()).output().unwrap();

            assert_eq!(String::from_utf8_lossy(&output.stderr), err, "{arguments}");
            assert!(
                output.status.success() && output.stdout == sent,
                "{arguments}"
            );
        }
    }

    let without_input = run(
        &cluster.nodes[0],
        &format!("{} tee", quote(guest("test-cli2"))),
    );
    assert_eq!(
        without_input,
        (Some(0), String::new(), "0 bytes".to_owned())
    );
}

/// Starts `run` with pipes that nobody reads or writes yet.
fn start_with_pipes(node: &Node, arguments: &str) -> Child {
    let mut command = node.command(&format!("run {arguments}"));
    command.stdin(Stdio::piped()).stdout(Stdio::piped());
    command.stderr(Stdio::piped()).spawn().unwrap()
}

fn state_of(node: &Node, service: &str) -> Option<String> {
    let tasks = node.json(&format!("service ps {service}"))?;
    Some(tasks.get(0)?["current_state"].as_str()?.to_owned())
}

#[test]
fn a_task_waits_for_a_slow_client_but_not_for_one_that_has_disconnected() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));

    for host in ["node1", "node2"] {
        let arguments = format!("-i --name {host} --constraint node.hostname=={host} {image} tee");
        let mut run = start_with_pipes(node, &arguments);
        let (mut input, written) = (run.stdin.take().unwrap(), AtomicUsize::new(0));

        std::thread::scope(|scope| {
            scope.spawn(|| {
                while written.load(Relaxed) < 100 && input.write_all(&vec![0; 1 << 20]).is_ok() {
                    written.fetch_add(1, Relaxed);
                }
            });
            run.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

            let mut before = 0;
            wait_until("the input stalls", || {
                std::thread::sleep(Duration::from_secs(1));
                std::mem::replace(&mut before, written.load(Relaxed)) == before
            });
            run.kill().unwrap();
            assert!(before < 20, "{before} MiB were buffered");
        });

        run.wait().unwrap();
        wait_until("the task fails to read the rest of its input", || {
            state_of(node, host).as_deref() == Some("failed")
        });
    }
}

#[test]
fn run_fails_if_the_node_of_the_task_is_lost() {
    let cluster = Cluster::with_workers(1);
    let image = quote(guest("test-cli2"));
    let arguments = format!("--constraint node.hostname==node2 {image} spin");
    let mut run = start_with_pipes(&cluster.nodes[0], &arguments);
    run.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

    cluster.nodes[1].kill();
    let output = run.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(125), "{error}");
    assert!(
        error.contains("is incomplete: lost the connection to node node2"),
        "{error}"
    );
}

#[test]
fn a_task_reaches_services_on_attachable_networks() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));
    node.ok("network create --attachable back");
    node.ok("network create closed");
    node.ok("service create --name redis --network back --network closed redis");

    let (code, out, err) = run(
        node,
        &format!("--rm --network back {image} connect redis 6379"),
    );
    assert!(
        code == Some(0) && out.starts_with("connected to ") && out.ends_with(":6379\n"),
        "{code:?} {out} {err}"
    );
    let (code, _, err) = run(
        node,
        &format!("--rm --network closed {image} connect redis 6379"),
    );
    assert!(
        code == Some(125) && err.contains("network 'closed' is not attachable"),
        "{code:?} {err}"
    );
    assert_eq!(services(node), ["redis"]);
}

#[test]
fn a_signal_stops_the_task() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));
    let start = |flags: &str| {
        // Under `nohup`, the command would inherit that SIGHUP is ignored.
        let spin = node.command(&format!("run {flags} {image} spin"));
        let mut command = Command::new("env");
        command.arg("--default-signal=HUP");
        command.arg(spin.get_program()).args(spin.get_args());

        let run = Background::start(command);
        run.line_with("spinning");
        run
    };

    let mut run = start("--rm --name gone");
    assert_eq!(services(node), ["gone"]);
    run.signal(Signal::INT);
    assert_eq!(run.code(), Some(130));
    assert!(services(node).is_empty());

    let mut run = start("--rm --name terminal");
    run.signal(Signal::HUP);
    assert_eq!(run.code(), Some(129));
    assert!(services(node).is_empty());

    let mut run = start("--name stays");
    run.signal(Signal::TERM);
    assert_eq!(run.code(), Some(143));
    let task = &node.rows("service ps stays")[0];
    assert_eq!(task["current_state"], "shutdown");
    assert_eq!(task["desired_state"], "shutdown");
    assert_eq!(node.ok("service logs --raw stays"), "spinning\n");
}

#[test]
fn a_task_is_stopped_when_nobody_reads_its_output() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));

    let mut run = start_with_pipes(node, &format!("--name yes {image} lines 4000000000"));
    run.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
    assert_eq!(run.wait().unwrap().code(), Some(0));

    wait_until("the task is stopped", || {
        state_of(node, "yes").as_deref() == Some("shutdown")
    });
}

#[test]
fn run_reports_its_own_task_if_an_update_replaces_it() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));
    let mut run = start_with_pipes(node, &format!("--name job {image} spin"));
    run.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();

    node.ok("service update -d --force job");
    let output = run.wait_with_output().unwrap();
    let error = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(143), "{error}");
}
