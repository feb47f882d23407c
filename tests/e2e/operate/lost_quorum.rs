//! Commands that wait for the cluster, while it loses its quorum.
use std::io::{Read, Write};
use std::process::{Child, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

/// A command that runs. It is killed when dropped.
struct Waiting(Child);

impl Waiting {
    fn start(node: &Node, command: &str) -> Waiting {
        let mut command = node.command(command);
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        Waiting(command.spawn().unwrap())
    }

    /// Sends a line to a task that copies its input, and waits for the copy.
    fn echo(&mut self) {
        self.0.stdin.as_mut().unwrap().write_all(b"a\n").unwrap();
        let stdout = self.0.stdout.as_mut().unwrap();
        stdout.read_exact(&mut [0; 2]).unwrap();
    }

    fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.0), signal).unwrap();
    }

    /// Returns the exit code and the standard error.
    #[track_caller]
    fn end(&mut self) -> (Option<i32>, String) {
        let status = wait_for("the command ends", || self.0.try_wait().unwrap());
        let error = std::io::read_to_string(self.0.stderr.take().unwrap());
        (status.code(), error.unwrap())
    }

    #[track_caller]
    fn assert_names_the_cause(&mut self, expected_code: i32) {
        let (code, error) = self.end();
        assert_eq!(code, Some(expected_code), "{error}");
        let last = error.lines().last().unwrap_or_default();
        assert!(last.contains("cannot reach node2"), "{error}");
        assert!(last.contains("minicloud start"), "{error}");
    }
}

impl Drop for Waiting {
    fn drop(&mut self) {
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn commands_that_wait_end_with_the_cause() {
    let cluster = Cluster::with_managers(2);
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));
    let nowhere = "--constraint node.hostname==absent";

    let [mut ending, mut interrupted, mut impatient, mut survivor] = [(); 4].map(|()| {
        let run = format!("run --rm -i --constraint node.hostname==node1 {image} tee");
        let mut run = Waiting::start(node, &run);
        run.echo();
        run
    });
    let mut pending = Waiting::start(node, &format!("run {nowhere} {image}"));
    let mut create = Waiting::start(node, &format!("service create {nowhere} rng"));
    wait_until("all services exist", || node.rows("service ls").len() == 6);

    cluster.nodes[1].kill();
    let mut late = Waiting::start(node, &format!("run {image}"));
    drop(ending.0.stdin.take());
    interrupted.signal(Signal::INT);
    impatient.signal(Signal::INT);
    impatient.signal(Signal::TERM);

    let (code, error) = impatient.end();
    assert!(matches!(code, Some(130 | 143)), "{code:?} {error}");
    assert!(error.contains("minicloud service rm"), "{error}");
    for run in [&mut late, &mut pending, &mut ending, &mut interrupted] {
        run.assert_names_the_cause(125);
    }
    create.assert_names_the_cause(1);

    // A task that runs needs no quorum.
    survivor.echo();
    cluster.nodes[1].ok("start");
    wait_until("there is a quorum", || node.json("service ls").is_some());
    drop(survivor.0.stdin.take());
    let (code, error) = survivor.end();
    assert_eq!(code, Some(0), "{error}");
}
