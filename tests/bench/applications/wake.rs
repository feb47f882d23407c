//! How much longer the first answer of a sleeping task takes than the second, beside a plain start of the same
//! application in its native server. Socket activation of systemd would make that start.
use std::time::{Duration, Instant};

use anyhow::Context;

use super::frameworks::peers::Peer;
use super::{ROUNDS, VARIABLES, image_and_command, new_project};
use crate::cluster::{Cluster, Node, http, quote, wait_for, wait_until};
use crate::figure::{Figure, Unit};

const PORT: u16 = 8000;
const WAKES: usize = 30;
/// A task counts as sleeping while its program still ends. A request at that time would measure the end too.
const ENDING_TIME: Duration = Duration::from_millis(500);

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let rust = wakes(&cluster.nodes[0], "rust", "hasher", "/")?.at_most(2.0);
    let mut figures = vec![rust];
    for template in ["hono", "flask", "django", "fastapi"] {
        figures.extend(of_template(template)?);
    }
    Ok(figures)
}

pub(super) fn of_template(template: &str) -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let (node, project) = (&cluster.nodes[0], new_project(&cluster, template)?);
    node.ok(&format!("build -q -t app {}", quote(&project)?))?;
    let own = wakes(node, template, image_and_command(template), "/health")?;

    let (peer, mut starts) = (Peer::single(node, template, &project)?, Vec::new());
    for _ in 0..ROUNDS {
        let began = Instant::now();
        let running = peer.start()?;
        wait_for(peer.name, || http(running.0.address, "/health"))?;
        starts.push(began.elapsed());
    }

    starts.sort();
    let own = own.at_most(match template {
        "hono" | "flask" => 20.0,
        _ => (starts[ROUNDS / 2].as_millis() / 10) as f64,
    });

    let name = format!("wake-{template}-{}", peer.name).leak();
    let description = "from the start of the process to its first answer";
    Ok(vec![
        own,
        Figure::of_durations(name, description, Unit::Millis, &starts),
    ])
}

fn wakes(node: &Node, name: &str, image: &str, path: &str) -> anyhow::Result<Figure> {
    node.ok(&format!(
        "service create -q --name app --idle-timeout 200ms {VARIABLES} -p {PORT}:80 {image}"
    ))?;
    let answer = || -> anyhow::Result<Duration> {
        let began = Instant::now();
        node.http(PORT, path).context("a request has failed")?;
        Ok(began.elapsed())
    };

    let mut delays = Vec::new();
    for _ in 0..WAKES {
        wait_until("the task sleeps", || {
            node.json("service ps app")
                .is_ok_and(|tasks| tasks[0]["is_sleeping"] == true)
        })?;
        std::thread::sleep(ENDING_TIME);
        delays.push(answer()?.saturating_sub(answer()?));
    }

    let description = "the first answer of a sleeping task, minus the second";
    Ok(Figure::of_durations(
        format!("wake-{name}").leak(),
        description,
        Unit::Millis,
        &delays,
    ))
}
