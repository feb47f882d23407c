//! What 1,000 nodes with 100,000 tasks cost the leader, in the simulation of `host/node/tests/control`.
use std::process::{Command, Stdio};

use anyhow::{Context, ensure};
use serde::Deserialize;

use crate::figure::{Figure, Unit};
use crate::paths;

/// 100 Mbit/s.
const MEGABYTES_PER_SECOND_MAX: f64 = 12.5;

#[derive(Deserialize)]
struct Costs {
    creation: Cost,
    changes: Cost,
    lost_nodes: Cost,
    new_leader: Cost,
}

#[derive(Clone, Copy, Deserialize)]
struct Cost {
    /// The virtual time.
    seconds: f64,
    cpu_seconds: f64,
    /// The part of the CPU time that the planner has used.
    planner_seconds: f64,
    bytes: f64,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let costs = simulate()?;
    let changes = costs.changes;
    let what = "the leader of 1,000 nodes while 100 tasks change per second";
    let load = |name, cpu_seconds: f64| {
        let percent = 100.0 * cpu_seconds / changes.seconds;
        Figure::new(name, what, Unit::PercentOfCore, vec![percent])
    };
    let speed = changes.bytes / 1e6 / changes.seconds;
    let mut figures = vec![
        load("changes-cpu", changes.cpu_seconds).at_most(100.0),
        load("changes-planner", changes.planner_seconds),
        Figure::new("changes-sent", what, Unit::MegabytesPerSecond, vec![speed])
            .at_most(MEGABYTES_PER_SECOND_MAX),
    ];

    for (name, what, cost) in [
        ("creation", "create 100,000 tasks", costs.creation),
        (
            "lost-nodes",
            "replace the tasks of 50 nodes",
            costs.lost_nodes,
        ),
        ("new-leader", "resume all sessions", costs.new_leader),
    ] {
        for (part, unit, value) in [
            ("cpu", Unit::Seconds, cost.cpu_seconds),
            ("planner", Unit::Seconds, cost.planner_seconds),
            ("sent", Unit::Megabytes, cost.bytes / 1e6),
        ] {
            let name = format!("{name}-{part}").leak();
            figures.push(Figure::new(name, what, unit, vec![value]));
        }
    }
    Ok(figures)
}

fn simulate() -> anyhow::Result<Costs> {
    let output = Command::new(std::env::var_os("CARGO").unwrap_or("cargo".into()))
        .args([
            "test",
            "--profile=sim",
            "--config=profile.sim.debug-assertions=false",
            "--config=profile.sim.overflow-checks=false",
            "--package=minicloud-node",
            "--test=control",
        ])
        .args([
            "--",
            "--ignored",
            "--nocapture",
            "--exact",
            "scale::measure",
        ])
        .env("MINICLOUD_SIM_NODES", "1000")
        .current_dir(paths::root())
        .stderr(Stdio::inherit())
        .output()
        .context("cannot run cargo")?;
    let text = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "the simulation failed:\n{text}");

    let costs = text.lines().find_map(|line| line.split_once("costs: "));
    let (_, costs) = costs.context("the simulation printed no costs")?;
    Ok(serde_json::from_str(costs)?)
}
