//! Commands that wait for a node whose compiler takes minutes.
use std::process::Output;
use std::sync::mpsc::channel;
use std::time::Duration;

use rustix::process::{Pid, Signal, kill_process};

use crate::support::programs::children;
use crate::support::{Cluster, DNS_PORT, quote, wait_for};

/// Longer than any command waits for other progress.
const PAUSE: Duration = Duration::from_secs(135);
const COMPOSE_FILE: &str = "services: {a: {image: redis}, b: {image: redis, depends_on: [a]}}";

/// Resumes the process when it is dropped.
struct Paused(Pid);

impl Drop for Paused {
    fn drop(&mut self) {
        let _ = kill_process(self.0, Signal::CONT);
    }
}

#[test]
#[ignore = "waits for two minutes; cargo xtask test --full runs it"]
fn deployments_wait_for_a_compilation() {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let node = &cluster.nodes[0];
    let mut init = node.command(&format!(
        "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}",
        ip = node.ip
    ));
    init.env("MINICLOUD_CACHE_DIR", cluster.folder().join("empty-cache"));
    let started = init.output().unwrap();
    assert!(started.status.success(), "{started:?}");

    let (sender, ended) = channel::<Output>();
    let commands = [
        ("first", "compose -f FILE up -d"),
        ("second", "stack deploy -c FILE second"),
        ("third", "deploy -f FILE"),
    ];
    for (name, command) in commands {
        let file = cluster.folder().join(format!("{name}.yml"));
        std::fs::write(&file, format!("name: {name}\n{COMPOSE_FILE}")).unwrap();
        let mut command = node.command(&command.replace("FILE", &quote(file)));
        let sender = sender.clone();
        std::thread::spawn(move || sender.send(command.output().unwrap()));
    }

    let compiler = Paused(wait_for("the node compiles", || {
        children(node.pid()?).pop()
    }));
    kill_process(compiler.0, Signal::STOP).unwrap();
    if let Ok(output) = ended.recv_timeout(PAUSE) {
        panic!("a command has not waited: {output:?}");
    }

    drop(compiler);
    for _ in commands {
        let output = ended.recv_timeout(4 * PAUSE).unwrap();
        assert!(output.status.success(), "{output:?}");
    }
}
