//! How much slower a service and the API answer while a task attacks their node.
use std::process::Stdio;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use anyhow::{Context, ensure};

use crate::cluster::{Cluster, Node, quote, wait_for, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths;
use crate::writer::{Writer, time_writes};

const PORT: u16 = 8002;
const ROUNDS: usize = 5;
/// The duration of one measurement. An attack starts with it.
const MEASUREMENT: Duration = Duration::from_secs(2);
const LOOPS_PER_NODE: usize = 4;
const SLOW_COMPONENTS: u32 = 6;
const ON_FIRST_NODE: &str = "--network back --constraint node.hostname==node1";

/// The name and the description of each figure, and the arguments of the hostile component.
const ATTACKS: &[(&str, &str, &str)] = &[
    ("attack-headers", "p99 beside large headers", "fields 8000"),
    (
        "attack-datagrams",
        "p99 beside unread datagrams",
        "datagrams 2000 8",
    ),
    (
        "attack-connections",
        "p99 beside unread connections",
        "flood sink 3000",
    ),
    (
        "attack-read-ahead",
        "p99 beside unread files",
        "read-ahead 16000",
    ),
    ("attack-descriptors", "p99 beside open files", "open 100000"),
    ("attack-folders", "p99 beside nested folders", "nest 4000"),
    ("attack-disk", "p99 beside a volume that fills", "fill 1000"),
    ("attack-loop", "p99 beside an endless loop", "spin"),
    ("attack-paths", "p99 beside slow file calls", "resolve 100"),
    (
        "attack-traffic",
        "p99 beside much traffic",
        "pour drain 65536",
    ),
];

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut figures = writes()?;

    let mut cluster = Cluster::with_managers(1)?;
    cluster.join("worker")?;
    let node = &cluster.nodes[0];

    let hostile = quote(&paths::guest("test_hostile"))?;
    node.ok("network create back")?;
    for server in ["sink", "drain"] {
        node.ok(&format!(
            "service create --name {server} --network back --constraint node.hostname==node2 {hostile} {server}"
        ))?;
    }
    node.ok(&format!(
        "service create --name neighbour {ON_FIRST_NODE} -p {PORT}:80 hasher"
    ))?;
    wait_for("the neighbour answers", || node.http(PORT, "/"))?;

    for (name, description, arguments) in ATTACKS {
        let mut ratios = Vec::new();
        for _ in 0..ROUNDS {
            let undisturbed = p99(node)?;
            node.ok(&format!(
                "service create -d --name attack {ON_FIRST_NODE} --limit-memory 64m \
                 --mount source=data,target=/data,size=256m {hostile} {arguments}"
            ))?;
            ratios.push(p99(node)?.div_duration_f64(undisturbed));

            node.ok("service rm attack")?;
            node.ok("volume rm --purge data")?;
            node.ok("service update --force sink")?;
        }
        figures.push(Figure::new(name, description, Unit::TimesUndisturbed, ratios).at_most(2.0));
    }

    figures.push(slow_compilations(&cluster)?);
    Ok(figures)
}

/// The second figure has no aim. Linux can treat the loops of one node like the Raft threads of another, see
/// `host/decisions/0023-busy-tasks-run-in-the-background.md`.
fn writes() -> anyhow::Result<Vec<Figure>> {
    let figure = |name, description, managers| -> anyhow::Result<Figure> {
        let ratios = writes_beside_loops(managers)?;
        Ok(Figure::new(
            name,
            description,
            Unit::TimesUndisturbed,
            ratios,
        ))
    };

    Ok(vec![
        figure("writes", "time of a write beside endless loops", 1)?.at_most(2.0),
        figure(
            "writes-shared",
            "the same with three nodes on one machine",
            3,
        )?,
    ])
}

/// Each write passes the API and Raft. Returns how many times as long the writes of each round took.
fn writes_beside_loops(managers: usize) -> anyhow::Result<Vec<f64>> {
    let cluster = Cluster::with_managers(managers)?;
    let node = &cluster.nodes[0];
    let hostile = quote(&paths::guest("test_hostile"))?;
    node.ok(&format!(
        "service create --name attack --replicas 0 --stop-grace-period 0s {hostile} spin"
    ))?;

    let mut client = Writer::connect(&node.data_dir)?;
    let mut total_time = |run| -> anyhow::Result<Duration> {
        Ok(time_writes(run, |name| client.put(name))?.iter().sum())
    };

    let mut ratios = Vec::new();
    for round in 0..ROUNDS {
        let undisturbed = total_time(2 * round)?;
        node.ok(&format!(
            "service scale attack={}",
            managers * LOOPS_PER_NODE
        ))?;
        ratios.push(total_time(2 * round + 1)?.div_duration_f64(undisturbed));

        node.ok("service scale attack=0")?;
        wait_until("the loops have stopped", || {
            let tasks = node.ok("service ps attack");
            tasks.is_ok_and(|tasks| !tasks.contains("Running"))
        })?;
    }
    Ok(ratios)
}

/// Measures while an administrator deploys new components without a pause.
pub(crate) fn deployments() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "service create --name neighbour -p {PORT}:80 hasher"
    ))?;
    wait_for("the neighbour answers", || node.http(PORT, "/"))?;

    let component: &[u8] = &std::fs::read(paths::guest("test_hostile"))?;
    let file = cluster.folder().join("new.wasm");
    let deploy = || -> anyhow::Result<()> {
        // A custom section with the time gives the component a digest that no cache has.
        let now = SystemTime::now().duration_since(UNIX_EPOCH)?.as_nanos();
        std::fs::write(&file, [component, &[0, 17, 0], &now.to_le_bytes()].concat())?;
        node.ok(&format!(
            "service create -d --name attack --replicas 0 {}",
            quote(&file)?
        ))?;
        node.ok("service rm attack").map(drop)
    };

    let mut ratios = Vec::new();
    for _ in 0..ROUNDS {
        let undisturbed = p99(node)?;
        let disturbed = std::thread::scope(|scope| {
            let measuring = scope.spawn(|| p99(node));
            while !measuring.is_finished() {
                deploy()?;
            }
            measuring.join().expect("a measurement does not panic")
        })?;
        ratios.push(disturbed.div_duration_f64(undisturbed));
    }

    let (name, description) = ("beside-deployments", "p99 beside constant deployments");
    Ok(vec![
        Figure::new(name, description, Unit::TimesUndisturbed, ratios).at_most(2.0),
    ])
}

/// The compilations outlast the measurement, so this must be the last one.
fn slow_compilations(cluster: &Cluster) -> anyhow::Result<Figure> {
    let node = &cluster.nodes[0];
    let mut undisturbed = Vec::new();
    for _ in 0..ROUNDS {
        undisturbed.push(p99(node)?);
    }

    let mut uploads = Vec::new();
    for number in 0..SLOW_COMPONENTS {
        let file = cluster.folder().join(format!("slow{number}.wasm"));
        std::fs::write(&file, slow_component(50 + number)?)?;
        let create = format!("service create --name slow{number} {}", quote(&file)?);
        uploads.push(node.command(&create)?.stderr(Stdio::null()).spawn()?);
    }

    let mut ratios = Vec::new();
    for before in undisturbed {
        ratios.push(p99(node)?.div_duration_f64(before));
    }

    let mut has_lasted = false;
    for mut upload in uploads {
        has_lasted |= upload.try_wait()?.is_none();
        upload.kill()?;
        upload.wait()?;
    }
    ensure!(has_lasted, "the compilations ended before the measurement");

    let (name, description) = ("attack-compiler", "p99 beside slow compilations");
    Ok(Figure::new(name, description, Unit::TimesUndisturbed, ratios).at_most(2.0))
}

/// Each level doubles the work of the compiler.
fn slow_component(levels: u32) -> anyhow::Result<Vec<u8>> {
    let mut text = "(component (component $c0)".to_owned();
    for level in 1..=levels {
        let instance = format!("(instance (instantiate $c{}))", level - 1);
        text += &format!("(component $c{level} {instance} {instance})");
    }
    Ok(wat::parse_str(format!(
        "{text} (instance (instantiate $c{levels})))"
    ))?)
}

/// Sends one request after the other, and returns the time within which 99 % were answered.
fn p99(node: &Node) -> anyhow::Result<Duration> {
    let mut times = Vec::new();
    let began = Instant::now();
    while began.elapsed() < MEASUREMENT {
        let sent = Instant::now();
        node.http(PORT, "/")
            .context("a request of the neighbour failed")?;
        times.push(sent.elapsed());
    }

    ensure!(
        times.len() >= 100,
        "only {} requests were answered",
        times.len()
    );
    times.sort();
    Ok(times[times.len() * 99 / 100])
}
