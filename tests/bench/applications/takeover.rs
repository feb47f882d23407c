//! How much longer a Python task needs than a Rust task to answer again after its node is lost.
//!
//! Each node has a cache of its own, and the node that takes over has never run the task.
use std::time::{Duration, Instant};

use super::{VARIABLES, new_project};
use crate::cluster::{Cache, Cluster, quote, wait_for, wait_gone};
use crate::figure::{Figure, Unit};

const ROUNDS: usize = 3;
const PORT: u16 = 8000;
/// The age of the service when its node is lost. All nodes of the benchmark share the cores.
const AGE: Duration = Duration::from_secs(30);
const LONGER_SECONDS_AIM: f64 = 1.0;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let (mut rust, mut python) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        let [of_rust, of_python] = lose_node()?;
        rust.push(of_rust);
        python.push(of_python);
    }

    let longer = python.iter().zip(&rust).map(|(python, rust)| python - rust);
    let figure =
        |name, description, samples| Figure::new(name, description, Unit::Seconds, samples);
    Ok(vec![
        figure(
            "takeover-longer",
            "what a Python task needs longer than a Rust task to answer on another node",
            longer.collect(),
        )
        .at_most(LONGER_SECONDS_AIM),
        figure("takeover-rust", "the time of the Rust task", rust),
    ])
}

/// Returns the seconds until the Rust task answers, and those until the Python task does.
fn lose_node() -> anyhow::Result<[f64; 2]> {
    // The manager has compiled the image when it was built, so it gets no tasks.
    let mut cluster = Cluster::start(1, Cache::OfEachNode, "warn")?;
    cluster.join("worker")?;
    let project = quote(&new_project(&cluster, "flask")?)?;
    let create = "service create -q --constraint node.role==worker";
    for command in [
        format!("build -q -t app {project}"),
        format!("{create} --name rust -p {PORT}:80 rng"),
        format!("{create} --name python {VARIABLES} -p {}:80 app", PORT + 1),
    ] {
        cluster.nodes[0].ok(&command)?;
    }
    cluster.join("worker")?;
    std::thread::sleep(AGE);

    let began = Instant::now();
    let lost = cluster.nodes[1].kill()?;
    let spare = &cluster.nodes[2];
    let answers = |port, path| {
        wait_for("the task answers again", || spare.http(port, path))?;
        anyhow::Ok(began.elapsed().as_secs_f64())
    };
    let (rust, python) = std::thread::scope(|scope| {
        let rust = scope.spawn(|| answers(PORT, "/"));
        let python = answers(PORT + 1, "/health");
        (rust.join().expect("waiting does not panic"), python)
    });

    wait_gone(lost)?;
    Ok([rust?, python?])
}
