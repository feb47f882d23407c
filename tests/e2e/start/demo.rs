//! `minicloud demo`. It uses fixed ports, so it runs in a network namespace of its own.
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Duration;

use rustix::process::Signal;

use crate::support::namespace::Namespace;
use crate::support::programs::{Background, minicloud, output, run, run_command};
use crate::support::{http, quote, wait_at_most, wait_for, wait_until};

/// One hash in 16 is a coin, by chance. On a busy machine, a minute can therefore pass with only a few coins.
const MINING_TIMEOUT: Duration = Duration::from_secs(300);

/// A machine and a directory for the demo. The demo is stopped when this is dropped.
struct DemoMachine {
    namespace: Namespace,
    folder: PathBuf,
    _home: tempfile::TempDir,
}

impl DemoMachine {
    fn create() -> Option<DemoMachine> {
        let home = tempfile::tempdir().unwrap();
        Some(DemoMachine {
            namespace: Namespace::create("demo")?,
            folder: home.path().join("demo"),
            _home: home,
        })
    }

    /// Prepares `minicloud demo` with these arguments.
    fn command(&self, arguments: &[&str]) -> Command {
        let mut command = self.namespace.command(&minicloud());
        command
            .args(["demo", "--data-dir"])
            .arg(&self.folder)
            .args(arguments);
        command
    }

    /// Starts a demo with one node in the foreground.
    fn start(&self) -> Background {
        let demo = Background::start(self.command(&["--nodes", "1"]));
        demo.line_after_compiling("DockerCoins is running");
        demo
    }
}

impl Drop for DemoMachine {
    fn drop(&mut self) {
        let _ = self.command(&["--stop"]).output();
    }
}

#[test]
fn the_demo_ends_with_a_signal_or_when_another_command_stops_it() {
    let Some(machine) = DemoMachine::create() else {
        return;
    };

    for signal in [Signal::INT, Signal::TERM] {
        let mut demo = machine.start();
        demo.line_with("1 of 1 running");
        demo.signal(signal);
        demo.line_with("The demo is stopped and removed.");
        assert_eq!(demo.code(), Some(0));
        assert!(!machine.folder.exists());
    }

    // Nobody reads the output of this command. It must stop the demo anyway.
    let mut demo = machine.start();
    let mut stop = machine.command(&["--stop"]);
    let mut stop = stop.stdout(Stdio::piped()).spawn().unwrap();
    drop(stop.stdout.take());
    let status = stop.wait().unwrap();
    assert!(status.success(), "'demo --stop' failed: {status}");
    demo.line_with("The demo is stopped and removed.");
    assert_eq!(demo.code(), Some(0));
    assert!(!machine.folder.exists());
}

#[test]
fn the_demo_can_be_stopped_while_it_deploys() {
    let Some(machine) = DemoMachine::create() else {
        return;
    };

    let mut demo = Background::start(machine.command(&["--nodes", "1"]));
    let list = format!(
        "{} --data-dir {} service ls",
        quote(minicloud()),
        quote(machine.folder.join("node1"))
    );
    wait_until("the first service exists", || {
        run_command(&list).out.contains("rng")
    });

    assert!(machine.command(&["--stop"]).status().unwrap().success());
    demo.line_with("The demo is stopped and removed.");
    assert_eq!(demo.code(), Some(0));
    assert!(!machine.folder.exists());
}

#[test]
#[ignore = "runs three nodes; cargo xtask test --full runs it"]
fn the_coins_survive_the_kill_that_the_demo_suggests() {
    let Some(machine) = DemoMachine::create() else {
        return;
    };
    let demo = Background::start(machine.command(&[]));
    let kill = demo.line_after_compiling("kill -9");
    let figures = || {
        let (_, body) = machine
            .namespace
            .enter(|| http("127.0.0.1:8000".parse().unwrap(), "/json"))?;
        serde_json::from_str::<serde_json::Value>(&body).ok()
    };
    let hashes = || figures()?["hashes"].as_str()?.parse::<u64>().ok();
    let coins = || figures()?["coins"].as_u64();
    let node = quote(machine.folder.join("node1"));
    let list = format!("{} --data-dir {node} volume ls", quote(minicloud()));
    wait_until("the coins have three copies", || {
        output(&list).contains("3/3")
    });

    wait_until("the worker mines", || hashes() > Some(20));
    let before = wait_at_most(MINING_TIMEOUT, "there are coins", || {
        coins().filter(|coins| *coins > 5)
    });

    assert_eq!(run("sh", &["-c", &kill]).code, Some(0));
    wait_until("the node is down", || output(&list).contains("2/3"));
    assert!(wait_for("redis answers again", || coins().filter(|coins| *coins > 0)) >= before);
}
