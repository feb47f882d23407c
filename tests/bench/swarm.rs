//! Three nodes of Docker Swarm beside three of minicloud: creating and scaling a service, the loss of a node, and the
//! memory of a task.
//!
//! Both clusters have one manager and their default settings. The tasks are small HTTP servers without networks and
//! ports, whose images are on all nodes. A time ends when `service ps` shows the tasks as running, so that of Swarm
//! excludes the five seconds for which its command line watches them.
mod engines;

use std::time::{Duration, Instant};

use crate::cluster::{Cluster, wait_until};
use crate::figure::{Figure, Unit};
use crate::process::proportional_bytes;
use engines::{Engines, IMAGE};

const NODES: usize = 3;
const ROUNDS: usize = 3;
const TASKS: usize = 30;
/// Swarm marks a node down after three heartbeats, and minicloud after two seconds.
const SHORT_HEARTBEAT: &str = "swarm update --dispatcher-heartbeat 667ms";

/// The same commands drive both.
trait Orchestrator {
    fn ok(&self, command: &str) -> anyhow::Result<String>;
    /// The arguments of `service create` that name the program.
    fn program(&self) -> String;
    fn memory_bytes(&self) -> anyhow::Result<u64>;
    /// Kills a node together with its tasks.
    fn kill(&mut self, index: usize) -> anyhow::Result<()>;
}

#[derive(Default)]
struct Samples {
    create: Vec<Duration>,
    scale: Vec<Duration>,
    task_kib: Vec<f64>,
    lost_node: Vec<Duration>,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let theirs = measure(&mut Engines::start(NODES)?, "")?;

    let mut engines = Engines::start(NODES)?;
    engines.ok(SHORT_HEARTBEAT)?;
    let tuned = measure(&mut engines, "--restart-delay 0s")?;
    drop(engines);

    let mut cluster = Cluster::with_managers(1)?;
    for _ in 1..NODES {
        cluster.join("worker")?;
    }
    let ours = measure(&mut cluster, "")?;

    let mut figures = Vec::new();
    for (program, samples) in [("minicloud", ours), ("swarm", theirs)] {
        let name = |what| &*format!("swarm-{what}-{program}").leak();
        let describe = |what| &*format!("{program}: {what}").leak();
        let time = |what, description, times| {
            Figure::of_durations(name(what), describe(description), Unit::Seconds, times)
        };
        figures.extend([
            time("create", "create a service", &samples.create),
            time("scale", "scale it to 30 tasks", &samples.scale),
            time(
                "lost-node",
                "replace the tasks of a lost node",
                &samples.lost_node,
            ),
            Figure::new(
                name("memory"),
                describe("memory of a task"),
                Unit::Kibibytes,
                samples.task_kib.clone(),
            ),
        ]);
    }
    figures.push(Figure::of_durations(
        "swarm-lost-node-equal",
        "swarm: the same with the timeout of minicloud, and no delay before a restart",
        Unit::Seconds,
        &tuned.lost_node,
    ));
    Ok(figures)
}

/// `options` are those of `service create`.
fn measure(cluster: &mut impl Orchestrator, options: &str) -> anyhow::Result<Samples> {
    let mut samples = Samples::default();
    let create = |name: &str, replicas| {
        format!(
            "service create --detach --name {name} --replicas {replicas} {options} {}",
            cluster.program()
        )
    };
    time_until_running(cluster, &create("warm", NODES), "warm", NODES)?;

    // The services stay, so that no task reuses the memory of an earlier one.
    for round in 0..ROUNDS {
        let name = format!("web{round}");
        samples
            .create
            .push(time_until_running(cluster, &create(&name, 1), &name, 1)?);

        let before = cluster.memory_bytes()?;
        let scale = format!("service scale --detach {name}={TASKS}");
        samples
            .scale
            .push(time_until_running(cluster, &scale, &name, TASKS)?);
        let growth = cluster.memory_bytes()?.saturating_sub(before);
        samples
            .task_kib
            .push((growth >> 10) as f64 / (TASKS - 1) as f64);
    }

    let (began, lost) = (Instant::now(), format!("node{NODES}"));
    cluster.kill(NODES - 1)?;
    for round in 0..ROUNDS {
        wait_until("the tasks are replaced", || {
            let nodes = running(cluster, &format!("web{round}"));
            nodes.len() == TASKS && !nodes.contains(&lost)
        })?;
    }
    samples.lost_node.push(began.elapsed());
    Ok(samples)
}

fn time_until_running(
    cluster: &impl Orchestrator,
    command: &str,
    service: &str,
    tasks: usize,
) -> anyhow::Result<Duration> {
    let began = Instant::now();
    cluster.ok(command)?;
    wait_until("the tasks run", || running(cluster, service).len() == tasks)?;
    Ok(began.elapsed())
}

/// Returns the node of each task that runs, and should run.
fn running(cluster: &impl Orchestrator, service: &str) -> Vec<String> {
    let format = "{{.Node}} {{.DesiredState}} {{.CurrentState}}";
    let listed = cluster.ok(&format!("service ps --format '{format}' {service}"));
    let listed = listed.unwrap_or_default();
    let nodes = listed
        .lines()
        .filter_map(|line| line.split_once(" Running Running"));
    nodes.map(|(node, _)| node.to_owned()).collect()
}

impl Orchestrator for Cluster {
    fn ok(&self, command: &str) -> anyhow::Result<String> {
        self.nodes[0].ok(command)
    }

    fn program(&self) -> String {
        "hasher".to_owned()
    }

    fn memory_bytes(&self) -> anyhow::Result<u64> {
        self.nodes
            .iter()
            .map(|node| proportional_bytes(node.pid()?))
            .sum()
    }

    fn kill(&mut self, index: usize) -> anyhow::Result<()> {
        self.nodes[index].kill().map(drop)
    }
}

impl Orchestrator for Engines {
    fn ok(&self, command: &str) -> anyhow::Result<String> {
        self.docker(0, command)
    }

    fn program(&self) -> String {
        format!("--no-resolve-image {IMAGE} /busybox httpd -f")
    }

    fn memory_bytes(&self) -> anyhow::Result<u64> {
        self.pids().map(proportional_bytes).sum()
    }

    fn kill(&mut self, index: usize) -> anyhow::Result<()> {
        Ok(self.processes[index].kill()?)
    }
}
