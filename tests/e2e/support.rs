//! Clusters for tests: real nodes on loopback addresses. They are killed when the test ends.
pub(crate) mod deadline;
pub(crate) mod distance;
pub(crate) mod gems;
pub(crate) mod laptop;
pub(crate) mod machines;
pub(crate) mod namespace;
pub(crate) mod postgres;
pub(crate) mod programs;
pub(crate) mod requests;
pub(crate) mod s3;
pub(crate) mod servers;
pub(crate) mod small_disk;
mod subnet;

use std::ffi::OsStr;
use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Output};
use std::time::{Duration, Instant};

use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde_json::Value;

use deadline::Deadline;
use subnet::Subnet;

/// The longest that a test waits for one condition. A [`Deadline`] stretches it on a busy machine.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// The longest that one command may take. Some compile large components without optimisation.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// The DNS port of every test node.
pub(crate) const DNS_PORT: u16 = 5353;

/// Lines of a node's log that a failed test shows.
const LOG_LINES_SHOWN: usize = 40;

/// A cluster whose nodes have the addresses 127.x.y.1, 127.x.y.2 and so on. Each cluster has its
/// own x and y.
pub(crate) struct Cluster {
    folder: tempfile::TempDir,
    subnet: Subnet,
    pub nodes: Vec<Node>,
}

pub(crate) struct Node {
    pub data_dir: PathBuf,
    pub ip: IpAddr,
    /// The Linux network namespace of the node, or `None` for that of the test.
    pub namespace: Option<String>,
    /// The program of the node.
    pub program: PathBuf,
    /// How far the clock of the node is ahead, such as `+600s`. This needs libfaketime.
    pub clock_offset: Option<&'static str>,
}

impl Cluster {
    /// Creates a cluster of one node, which is a manager.
    pub(crate) fn new() -> Cluster {
        let mut cluster = Cluster::empty();
        let node = cluster.add_node();

        node.ok(&format!(
            "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT} --hostname node1",
            ip = node.ip
        ));
        cluster
    }

    /// Creates a cluster of this many managers.
    pub(crate) fn with_managers(count: usize) -> Cluster {
        let mut cluster = Cluster::new();
        for _ in 1..count {
            cluster.join("manager");
        }
        cluster
    }

    /// Creates a cluster of one manager and this many workers.
    pub(crate) fn with_workers(count: usize) -> Cluster {
        let mut cluster = Cluster::new();
        for _ in 0..count {
            cluster.join("worker");
        }
        cluster
    }

    /// Creates a cluster without nodes. [`Cluster::add_node`] prepares them.
    pub(crate) fn empty() -> Cluster {
        Cluster {
            folder: tempfile::tempdir().expect("the test can create a folder"),
            subnet: Subnet::unused(),
            nodes: Vec::new(),
        }
    }

    /// Prepares an address and a data directory for one more node, but does not start it.
    pub(crate) fn add_node(&mut self) -> &Node {
        let number = self.nodes.len() + 1;
        self.nodes.push(Node {
            data_dir: self.folder.path().join(format!("n{number}")),
            ip: self.address(number as u8),
            namespace: None,
            program: programs::minicloud().into(),
            clock_offset: None,
        });
        &self.nodes[number - 1]
    }

    /// Starts one more node, which joins with this role, and returns its index.
    pub(crate) fn join(&mut self, role: &str) -> usize {
        let token = self.nodes[0].ok(&format!("join-token -q {role}"));
        let manager = self.nodes[0].ip;
        let index = self.nodes.len();
        let node = self.add_node();

        node.ok(&format!(
            "join --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT} --hostname node{number} \
             --token {token} {manager}:2377",
            ip = node.ip,
            number = index + 1,
            token = token.trim()
        ));
        index
    }

    /// An address in the subnet of this cluster. Nodes use the first ones.
    pub(crate) fn address(&self, last_octet: u8) -> IpAddr {
        self.subnet.address(last_octet)
    }

    /// A folder that is removed with the cluster.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The index of the leader, as the node with the index `witness` sees it.
    pub(crate) fn leader(&self, witness: usize) -> Option<usize> {
        let nodes = self.nodes[witness].json("node ls")?;
        let leader = nodes
            .as_array()?
            .iter()
            .find(|node| node["manager_status"] == "leader")?;

        let address: SocketAddr = leader["address"].as_str()?.parse().ok()?;
        self.nodes.iter().position(|node| node.ip == address.ip())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for node in &self.nodes {
            node.kill();
        }

        for node in &self.nodes {
            let path = node.data_dir.join("minicloud.log");
            let log = std::fs::read_to_string(path).unwrap_or_default();
            let node_panicked = log.contains("panicked at");
            let test_failed = std::thread::panicking();

            if node_panicked || test_failed {
                let lines: Vec<&str> = log.lines().collect();
                let first_shown = lines.len().saturating_sub(LOG_LINES_SHOWN);
                eprintln!("--- {} ---", node.ip);
                eprintln!("{}", lines[first_shown..].join("\n"));
            }
            assert!(!node_panicked || test_failed, "node {} panicked", node.ip);
        }
    }
}

impl Node {
    /// Runs a command of `minicloud` against this node. The test fails if the command hangs.
    pub(crate) fn cli(&self, command: &str) -> Output {
        let mut process = self.command(command);
        let (sender, output) = std::sync::mpsc::channel();
        std::thread::spawn(move || sender.send(process.output()));

        match Deadline::after(COMMAND_TIMEOUT).receive(&output) {
            Ok(output) => output.expect("the binary starts"),
            Err(_) => panic!("this did not end within {COMMAND_TIMEOUT:?}: {command}"),
        }
    }

    /// Prepares a command of `minicloud` against this node, but does not start it.
    pub(crate) fn command(&self, command: &str) -> Command {
        let mut process = match &self.namespace {
            Some(namespace) => namespace::in_namespace(namespace, &self.program),
            None => Command::new(&self.program),
        };

        if let Some(offset) = self.clock_offset {
            process
                .env("LD_PRELOAD", programs::LIBFAKETIME)
                .env("FAKETIME_DONT_FAKE_MONOTONIC", "1")
                .env("FAKETIME", offset);
        }
        if !small_disk::is_mounted_at(&self.data_dir) {
            process.envs([small_disk::NO_WARNING]);
        }
        process
            .arg("--data-dir")
            .arg(&self.data_dir)
            .args(words(command));
        process
    }

    /// Creates a cluster on this node, in a shell that has run `ulimit` with these options.
    pub(crate) fn init_with_ulimit(&self, options: &str) {
        let init = self.command(&format!(
            "init --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}",
            ip = self.ip
        ));
        let mut shell = Command::new("sh");
        shell.args(["-c", &format!(r#"ulimit {options} && exec "$@""#), "sh"]);
        shell.arg(init.get_program()).args(init.get_args());

        let started = shell.output().expect("the shell starts");
        assert!(started.status.success(), "{started:?}");
    }

    /// Runs a command and returns its standard output. The test fails unless the command succeeds.
    #[track_caller]
    pub(crate) fn ok(&self, command: &str) -> String {
        let output = self.cli(command);
        assert!(
            output.status.success(),
            "{command}: {}{}",
            String::from_utf8_lossy(&output.stdout),
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).expect("the output is UTF-8")
    }

    /// Runs a command and returns its standard error. The test fails if the command succeeds.
    #[track_caller]
    pub(crate) fn refused(&self, command: &str) -> String {
        let output = self.cli(command);
        assert!(
            !output.status.success(),
            "{command} was not refused: {}",
            String::from_utf8_lossy(&output.stdout)
        );
        String::from_utf8(output.stderr).expect("the output is UTF-8")
    }

    /// Runs a command with `--format json`. Returns `None` if it fails.
    pub(crate) fn json(&self, command: &str) -> Option<Value> {
        let output = self.cli(&format!("{command} --format json"));
        if !output.status.success() {
            return None;
        }
        serde_json::from_slice(&output.stdout).ok()
    }

    /// The rows of a listing. The test fails unless the command succeeds.
    #[track_caller]
    pub(crate) fn rows(&self, command: &str) -> Vec<Value> {
        let text = self.ok(&format!("{command} --format json"));
        serde_json::from_str(&text).expect("a listing is an array")
    }

    /// The tasks of a service that run and whose desired state is `running`. Returns no tasks if
    /// the command fails.
    pub(crate) fn running(&self, service: &str) -> Vec<Value> {
        let Some(Value::Array(mut tasks)) = self.json(&format!("service ps {service}")) else {
            return Vec::new();
        };
        tasks.retain(|task| {
            task["current_state"] == "running" && task["desired_state"] == "running"
        });
        tasks
    }

    /// Whether `node ls` on this node shows a node with this hostname and this status.
    pub(crate) fn sees(&self, hostname: &str, status: &str) -> bool {
        let Some(Value::Array(nodes)) = self.json("node ls") else {
            return false;
        };
        nodes
            .iter()
            .any(|node| node["hostname"] == hostname && node["status"] == status)
    }

    /// Sends `GET` to a port that the cluster publishes, at the address of this node. Returns the
    /// status and the body.
    pub(crate) fn http(&self, port: u16, path: &str) -> Option<(u16, String)> {
        http(SocketAddr::new(self.ip, port), path)
    }

    /// Returns the log as soon as it contains `text`. A node can answer before it has written its lines.
    #[track_caller]
    pub(crate) fn log_with(&self, text: &str) -> String {
        wait_for(&format!("the log contains '{text}'"), || {
            let log = std::fs::read_to_string(self.data_dir.join("minicloud.log"));
            log.ok().filter(|log| log.contains(text))
        })
    }

    pub(crate) fn pid(&self) -> Option<Pid> {
        let text = std::fs::read_to_string(self.data_dir.join("minicloud.pid")).ok()?;
        Pid::from_raw(text.trim().parse().ok()?)
    }

    pub(crate) fn is_running(&self) -> bool {
        self.pid().is_some_and(|pid| test_kill_process(pid).is_ok())
    }

    /// Kills the node's process and waits until it is gone.
    pub(crate) fn kill(&self) {
        self.kill_without_waiting();
        wait(Duration::from_secs(5), || {
            (!self.is_running()).then_some(())
        });
    }

    /// Kills the node's process. The kernel may still hold its files when this returns.
    pub(crate) fn kill_without_waiting(&self) {
        if let Some(pid) = self.pid() {
            let _ = kill_process(pid, Signal::KILL);
        }
    }
}

/// Sends `GET` over HTTP/1.1. Returns the status and the body, or `None` if there is no response.
pub(crate) fn http(address: SocketAddr, path: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect_timeout(&address, Duration::from_secs(2)).ok()?;
    stream
        .set_read_timeout(Some(Duration::from_secs(15)))
        .ok()?;

    let request = format!("GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).ok()?;
    let mut response = Vec::new();
    stream.read_to_end(&mut response).ok()?;

    let response = String::from_utf8_lossy(&response);
    let status = response.split(' ').nth(1)?.parse().ok()?;
    let (_, body) = response.split_once("\r\n\r\n")?;
    Some((status, body.to_owned()))
}

/// Waits until `look` returns a value. The test fails after [`TIMEOUT`].
#[track_caller]
pub(crate) fn wait_for<T>(what: &str, look: impl FnMut() -> Option<T>) -> T {
    wait_at_most(TIMEOUT, what, look)
}

/// Like [`wait_for`], for something that needs much CPU time.
#[track_caller]
pub(crate) fn wait_at_most<T>(timeout: Duration, what: &str, look: impl FnMut() -> Option<T>) -> T {
    wait(timeout, look).unwrap_or_else(|| panic!("this did not happen within {timeout:?}: {what}"))
}

/// Waits until `condition` holds. The test fails after [`TIMEOUT`].
#[track_caller]
pub(crate) fn wait_until(what: &str, mut condition: impl FnMut() -> bool) {
    wait_for(what, || condition().then_some(()));
}

fn wait<T>(timeout: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
    let (started, mut deadline) = (Instant::now(), Deadline::after(timeout));
    loop {
        if let Some(found) = look() {
            return Some(found);
        }
        if deadline.has_passed() {
            return None;
        }

        // Many looks start a process. In a long wait, they would slow down what they wait for.
        let pause = started.elapsed() / 8;
        std::thread::sleep(pause.clamp(Duration::from_millis(50), Duration::from_millis(300)));
    }
}

/// Deploys DockerCoins with one worker and waits until every task runs. Its page is on port 8000.
pub(crate) fn deploy_dockercoins(node: &Node) {
    node.ok("network create --driver overlay --attachable dockercoins");
    for command in [
        "service create --network dockercoins --name redis redis",
        "service create --network dockercoins --name rng --publish 8001:80 rng",
        "service create --network dockercoins --name hasher --publish 8002:80 hasher",
        "service create --network dockercoins --name worker worker",
        "service create --network dockercoins --name webui --publish 8000:80 webui",
    ] {
        node.ok(command);
    }
}

/// The component of a guest that is built for tests.
pub(crate) fn guest(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../../guests/target/wasm32-wasip2/release")
        .join(format!("{name}.wasm"));
    assert!(
        path.is_file(),
        "{} is missing: build it with: cargo xtask guests",
        path.display()
    );
    path
}

/// Splits a command line into words as a shell does, but expands nothing.
#[track_caller]
pub(crate) fn words(command: &str) -> Vec<String> {
    shlex::split(command).unwrap_or_else(|| panic!("a quote is not closed: {command}"))
}

/// Quotes a value that may contain spaces, for use in a command line.
pub(crate) fn quote(value: impl AsRef<OsStr>) -> String {
    let text = value.as_ref().to_str().expect("the value is UTF-8");
    shlex::try_quote(text)
        .expect("the value has no NUL byte")
        .into_owned()
}

pub(crate) fn in_repository(path: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("../..")
        .join(path)
}
