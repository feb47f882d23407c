//! Clusters for measurements: real nodes on loopback addresses, controlled through the command
//! line. A cluster stops its nodes when it is dropped.
use std::io::{Read, Write};
use std::net::{IpAddr, SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use rustix::process::{Pid, Signal, kill_process, test_kill_process};
use serde_json::Value;

use crate::distant::{Distant, MACHINES};
use crate::paths;
use crate::subnet::Subnet;

/// The longest that a benchmark waits for one condition.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Pause between two checks while a benchmark waits. It limits the precision of the figures.
const INTERVAL: Duration = Duration::from_millis(2);
/// How long a node may take to stop before it is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Cluster {
    program: PathBuf,
    folder: tempfile::TempDir,
    subnet: Subnet,
    cache: Cache,
    log: &'static str,
    pub nodes: Vec<Node>,
}

pub(crate) struct Node {
    program: PathBuf,
    pub data_dir: PathBuf,
    pub ip: IpAddr,
    cache_dir: PathBuf,
    log: &'static str,
}

/// The cache of compiled components that the nodes use.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Cache {
    /// A cache that all benchmarks on this machine share.
    Warm,
    /// An empty cache of this cluster.
    Cold,
    /// An empty cache for each node, as on several machines.
    OfEachNode,
}

impl Cluster {
    /// Starts this many managers with a warm cache.
    pub(crate) fn with_managers(count: usize) -> anyhow::Result<Cluster> {
        Cluster::start(count, Cache::Warm, "warn")
    }

    /// Starts this many managers. `log` is the filter of their logs, as in `MINICLOUD_LOG`.
    pub(crate) fn start(
        managers: usize,
        cache: Cache,
        log: &'static str,
    ) -> anyhow::Result<Cluster> {
        let mut cluster = Cluster::prepare(cache, log)?;
        for _ in 0..managers {
            cluster.join("manager")?;
        }
        Ok(cluster)
    }

    /// Starts a manager and a worker with this binary.
    pub(crate) fn of_two_nodes(program: PathBuf) -> anyhow::Result<Cluster> {
        let mut cluster = Cluster::empty()?;
        cluster.program = program;
        cluster.join("manager")?;
        cluster.join("worker")?;
        Ok(cluster)
    }

    /// Creates a cluster without nodes. Nodes that are added use the warm cache.
    pub(crate) fn empty() -> anyhow::Result<Cluster> {
        Cluster::prepare(Cache::Warm, "warn")
    }

    fn prepare(cache: Cache, log: &'static str) -> anyhow::Result<Cluster> {
        Ok(Cluster {
            program: paths::program(),
            folder: tempfile::tempdir()?,
            subnet: Subnet::unused(),
            cache,
            log,
            nodes: Vec::new(),
        })
    }

    /// Starts a manager on each machine.
    pub(crate) fn on(machines: &Distant) -> anyhow::Result<Cluster> {
        let mut cluster = Cluster::empty()?;
        for index in 0..MACHINES {
            cluster.add_node_at(Distant::address(index));
            machines.on(index, || cluster.start_last("manager"))?;
        }
        Ok(cluster)
    }

    /// Starts one more node, which joins with this role.
    pub(crate) fn join(&mut self, role: &str) -> anyhow::Result<()> {
        self.add_node();
        self.start_last(role)
    }

    /// The first node creates the cluster.
    fn start_last(&self, role: &str) -> anyhow::Result<()> {
        let (first, number) = (&self.nodes[0], self.nodes.len());
        let node = &self.nodes[number - 1];
        let flags = format!("--listen-addr {}:2377 --hostname node{number}", node.ip);
        if number == 1 {
            return node.ok(&format!("init {flags}")).map(drop);
        }

        let token = first.ok(&format!("join-token -q {role}"))?;
        let (token, manager_ip) = (token.trim(), first.ip);
        node.ok(&format!("join {flags} --token {token} {manager_ip}:2377"))
            .map(drop)
    }

    /// Prepares an address and a data directory for one more node, but does not start it.
    pub(crate) fn add_node(&mut self) -> &Node {
        let number = self.nodes.len() + 1;
        self.add_node_at(self.subnet.address(number as u8))
    }

    /// Like [`Cluster::add_node`], but with this address.
    pub(crate) fn add_node_at(&mut self, ip: IpAddr) -> &Node {
        let number = self.nodes.len() + 1;
        let cache_dir = match self.cache {
            Cache::Warm => {
                let user = rustix::process::geteuid().as_raw();
                std::env::temp_dir().join(format!("minicloud-bench-cache-{user}"))
            }
            Cache::Cold => self.folder().join("cache"),
            Cache::OfEachNode => self.folder().join(format!("cache{number}")),
        };
        self.nodes.push(Node {
            program: self.program.clone(),
            data_dir: self.folder.path().join(format!("n{number}")),
            ip,
            cache_dir,
            log: self.log,
        });
        &self.nodes[number - 1]
    }

    /// A folder that is removed with the cluster.
    pub(crate) fn folder(&self) -> &Path {
        self.folder.path()
    }

    /// The index of the node that runs the only task of a service.
    pub(crate) fn node_of(&self, service: &str) -> anyhow::Result<usize> {
        let tasks = self.nodes[0].json(&format!("service ps {service}"))?;
        let hostname = tasks[0]["node"].as_str().unwrap_or_default();
        let number: usize = hostname
            .strip_prefix("node")
            .and_then(|number| number.parse().ok())
            .with_context(|| format!("service {service} has no task on a node"))?;
        Ok(number - 1)
    }

    /// The index of the leader, as the node with the index `witness` sees it.
    pub(crate) fn leader(&self, witness: usize) -> Option<usize> {
        let nodes = self.nodes[witness].json("node ls").ok()?;
        let leader = nodes
            .as_array()?
            .iter()
            .find(|node| node["manager_status"] == "leader")?;

        let address: SocketAddr = leader["address"].as_str()?.parse().ok()?;
        self.nodes.iter().position(|node| node.ip == address.ip())
    }

    /// Deploys DockerCoins with one worker, but does not wait for its tasks. Its page is on port
    /// 8000.
    pub(crate) fn deploy_dockercoins(&self) -> anyhow::Result<()> {
        let node = &self.nodes[0];
        node.ok("network create --driver overlay dockercoins")?;
        for command in [
            "service create --detach --network dockercoins --name redis redis",
            "service create --detach --network dockercoins --name rng --publish 8001:80 rng",
            "service create --detach --network dockercoins --name hasher --publish 8002:80 hasher",
            "service create --detach --network dockercoins --name worker worker",
            "service create --detach --network dockercoins --name webui --publish 8000:80 webui",
        ] {
            node.ok(command)?;
        }
        Ok(())
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let pids: Vec<Pid> = self
            .nodes
            .iter()
            .filter_map(|node| node.pid().ok())
            .collect();
        for pid in &pids {
            let _ = kill_process(*pid, Signal::TERM);
        }

        let all_stopped = || pids.iter().all(|pid| test_kill_process(*pid).is_err());
        let stopped = wait(STOP_TIMEOUT, || all_stopped().then_some(()));
        if stopped.is_none() {
            for pid in &pids {
                let _ = kill_process(*pid, Signal::KILL);
            }
        }
    }
}

impl Node {
    /// Prepares a command of `minicloud` for this node.
    pub(crate) fn command(&self, command: &str) -> anyhow::Result<Command> {
        let words = shlex::split(command).context("a quote is not closed")?;
        let mut command = Command::new(&self.program);
        command
            .arg("--data-dir")
            .arg(&self.data_dir)
            .args(words)
            .env("MINICLOUD_CACHE_DIR", &self.cache_dir)
            .env("MINICLOUD_LOG", self.log);
        Ok(command)
    }

    /// Runs a command and returns its standard output, or an error if it fails.
    pub(crate) fn ok(&self, command: &str) -> anyhow::Result<String> {
        let output = self.command(command)?.output()?;
        if !output.status.success() {
            bail!(
                "{command}: {}{}",
                String::from_utf8_lossy(&output.stdout),
                String::from_utf8_lossy(&output.stderr)
            );
        }
        Ok(String::from_utf8(output.stdout)?)
    }

    /// Runs a command and returns how long it took, including the start of its process.
    pub(crate) fn time(&self, command: &str) -> anyhow::Result<Duration> {
        let started = Instant::now();
        self.ok(command)?;
        Ok(started.elapsed())
    }

    /// Runs a command with `--format json`.
    pub(crate) fn json(&self, command: &str) -> anyhow::Result<Value> {
        let text = self.ok(&format!("{command} --format json"))?;
        Ok(serde_json::from_str(&text)?)
    }

    /// The number of tasks of a service that run and whose desired state is `running`.
    pub(crate) fn running(&self, service: &str) -> anyhow::Result<usize> {
        let tasks = self.json(&format!("service ps {service}"))?;
        let tasks = tasks.as_array().context("service ps prints no list")?;
        let running = tasks.iter().filter(|task| {
            task["current_state"] == "running" && task["desired_state"] == "running"
        });
        Ok(running.count())
    }

    pub(crate) fn pid(&self) -> anyhow::Result<Pid> {
        let path = self.data_dir.join("minicloud.pid");
        let text = std::fs::read_to_string(&path)?;
        text.trim()
            .parse()
            .ok()
            .and_then(Pid::from_raw)
            .with_context(|| format!("{} contains no process id", path.display()))
    }

    /// Kills the node's process and returns its id.
    pub(crate) fn kill(&self) -> anyhow::Result<Pid> {
        let pid = self.pid()?;
        kill_process(pid, Signal::KILL)?;
        Ok(pid)
    }

    /// Like [`http`], for a published port at the address of this node.
    pub(crate) fn http(&self, port: u16, path: &str) -> Option<String> {
        http(SocketAddr::new(self.ip, port), path)
    }
}

/// Sends `GET`, and returns the body if the status is 200.
pub(crate) fn http(address: SocketAddr, path: &str) -> Option<String> {
    let mut stream = TcpStream::connect_timeout(&address, Duration::from_secs(1)).ok()?;
    stream.set_read_timeout(Some(Duration::from_secs(5))).ok()?;
    write!(
        stream,
        "GET {path} HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n"
    )
    .ok()?;

    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    let status = head.split(' ').nth(1)?;
    (status == "200").then(|| body.to_owned())
}

/// Waits until a killed process is gone. The system may take a while to remove it.
pub(crate) fn wait_gone(pid: Pid) -> anyhow::Result<()> {
    wait_until("the killed process is gone", || {
        test_kill_process(pid).is_err()
    })
}

/// Quotes a path that may contain spaces, for use in a command line.
pub(crate) fn quote(path: &Path) -> anyhow::Result<String> {
    let text = path.to_str().context("the path is not UTF-8")?;
    Ok(shlex::try_quote(text)?.into_owned())
}

/// Waits until `condition` holds. Returns an error after [`TIMEOUT`].
pub(crate) fn wait_until(what: &str, mut condition: impl FnMut() -> bool) -> anyhow::Result<()> {
    wait_for(what, || condition().then_some(()))
}

/// Waits until `look` returns a value. Returns an error after [`TIMEOUT`].
pub(crate) fn wait_for<T>(what: &str, look: impl FnMut() -> Option<T>) -> anyhow::Result<T> {
    wait(TIMEOUT, look).with_context(|| format!("this did not happen within {TIMEOUT:?}: {what}"))
}

fn wait<T>(timeout: Duration, mut look: impl FnMut() -> Option<T>) -> Option<T> {
    let deadline = Instant::now() + timeout;
    loop {
        if let Some(found) = look() {
            return Some(found);
        }
        if Instant::now() > deadline {
            return None;
        }
        std::thread::sleep(INTERVAL);
    }
}
