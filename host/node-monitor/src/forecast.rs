//! Predicts what the loss or the drain of nodes would cause.
//!
//! It runs the real planner on a copy of the state. Only the nodes are played by `simulation`: their tasks
//! start and stop without failing, and their copies catch up. A second run without the loss shows what is
//! wrong already, which is no result of the loss.
mod simulation;

use std::collections::{BTreeMap, BTreeSet};

use minicloud_client::types::{Forecast, Outage, TaskMove, VolumeMove};
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, Service, Slot, Task};
use minicloud_core::time::Timestamp;

use crate::diagnosis::copies::{Shortage, available, shortage};
use crate::text::{count, list, node_name};
use simulation::Simulation;

pub struct Forecaster {
    /// The cluster after the changes that are in progress.
    before: Simulation,
    voters: Vec<NodeId>,
}

impl Forecaster {
    pub fn new(state: ClusterState, voters: Vec<NodeId>, now: Timestamp) -> Forecaster {
        let mut before = Simulation::new(state, now);
        before.settle();
        Forecaster { before, voters }
    }

    pub fn without(&self, nodes: &BTreeSet<NodeId>) -> Forecast {
        let mut simulation = self.before.clone();
        simulation.lose(nodes);
        self.finish(simulation, nodes)
    }

    pub fn drained(&self, nodes: &BTreeSet<NodeId>) -> Forecast {
        let mut simulation = self.before.clone();
        simulation.drain(nodes);
        self.finish(simulation, nodes)
    }

    fn finish(&self, mut simulation: Simulation, nodes: &BTreeSet<NodeId>) -> Forecast {
        let (before, mut forecast) = (&self.before.state, Forecast::default());
        forecast.lost = nodes.iter().map(|id| node_name(before, *id)).collect();
        self.check_quorum(&simulation.state, &mut forecast);
        if forecast.keeps_quorum {
            simulation.settle();
        }

        let after = &simulation.state;
        let mut services = Vec::from_iter(before.services.values());
        services.sort_by_key(|service| &service.spec.name);
        for service in services {
            compare_tasks(before, after, service, &mut forecast);
            forecast.warnings.extend(left_behind(after, service, nodes));
        }
        compare_volumes(before, after, &mut forecast);
        compare_routes(before, after, &mut forecast);
        forecast
    }

    fn check_quorum(&self, after: &ClusterState, forecast: &mut Forecast) {
        let voters = self.voters.iter().filter_map(|id| after.nodes.get(id));
        let (left, all) = (
            voters.filter(|node| node.is_ready()).count(),
            self.voters.len(),
        );
        forecast.keeps_quorum = 2 * left > all;

        if !forecast.keeps_quorum {
            let summary = format!(
                "{left} of {} would be left, and a quorum needs {}. No task would move, and no change would be possible.",
                count(all, "manager"),
                all / 2 + 1
            );
            forecast.outages.push(outage("quorum", "", summary));
        }
    }
}

fn compare_tasks(
    before: &ClusterState,
    after: &ClusterState,
    service: &Service,
    forecast: &mut Forecast,
) {
    let (old, new) = (working(before, service), working(after, service));
    let mut down = Vec::new();
    for (slot, task) in &old {
        match new.get(slot) {
            Some(next) if next.node == task.node => {}
            Some(next) => forecast.moves.push(TaskMove {
                task: before.task_name(task),
                from: node_name(before, task.node.unwrap_or_default()),
                to: node_name(after, next.node.unwrap_or_default()),
            }),
            // A global service just has one task less.
            None if matches!(slot, Slot::Node(_)) && !new.is_empty() => {}
            None => down.push(*task),
        }
    }

    let Some(first) = down.first() else {
        return;
    };
    let reason = match first.slot {
        Slot::Node(_) => "no other node runs this global service".to_owned(),
        _ if !forecast.keeps_quorum => "no task moves without a quorum".to_owned(),
        slot => reason_of(after, service, slot),
    };
    let (name, tasks) = (&service.spec.name, count(old.len(), "task"));
    let summary = format!("{name} would run {} of {tasks}: {reason}.", new.len());

    let mut outage = outage("service", name, summary);
    outage.tasks = down.iter().map(|task| before.task_name(task)).collect();
    forecast.outages.push(outage);
}

/// A task stays on a drained node while no other node can run it.
fn left_behind(
    after: &ClusterState,
    service: &Service,
    nodes: &BTreeSet<NodeId>,
) -> Option<String> {
    let tasks = working(after, service).into_values();
    let staying = tasks.filter(|task| task.node.is_some_and(|id| nodes.contains(&id)));
    let names = list(staying.map(|task| after.task_name(task)).collect());
    (!names.is_empty()).then(|| format!("{names} would stay, for lack of another suitable node."))
}

/// Returns the tasks that run, and can write to their volumes.
fn working<'a>(state: &'a ClusterState, service: &Service) -> BTreeMap<Slot, &'a Task> {
    let tasks = state.tasks_of_service(service.id);
    let tasks = tasks.filter(|task| state.serves(task) && blocking_volume(state, task).is_none());
    tasks.map(|task| (task.slot, &**task)).collect()
}

fn blocking_volume<'a>(state: &'a ClusterState, task: &'a Task) -> Option<&'a String> {
    state.template(task).volumes().find(|name| {
        let shortage = state
            .volume_named(name)
            .and_then(|volume| shortage(state, volume));
        shortage.is_some_and(Shortage::stops_tasks)
    })
}

fn reason_of(state: &ClusterState, service: &Service, slot: Slot) -> String {
    let Some(task) = state
        .tasks_of_slot(service.id, slot)
        .find(|task| task.is_live())
    else {
        return "its task is not replaced".to_owned();
    };
    match blocking_volume(state, task) {
        Some(volume) => format!("it waits for volume '{volume}'"),
        None if state.is_suspect(task) => {
            "its task is not moved, because it may bring nodes down".to_owned()
        }
        None if task.node.is_none() && !task.status.message.is_empty() => {
            task.status.message.clone()
        }
        None => "its task cannot move to another node".to_owned(),
    }
}

fn compare_volumes(before: &ClusterState, after: &ClusterState, forecast: &mut Forecast) {
    let mut volumes = Vec::from_iter(before.volumes.values());
    volumes.retain(|volume| !volume.removing && volume.as_snapshot().is_none());
    volumes.sort_by_key(|volume| &volume.spec.name);

    for old in volumes {
        let (Some(new), name) = (after.volumes.get(&old.id), &old.spec.name) else {
            continue;
        };
        if shortage(before, old).is_some_and(Shortage::stops_tasks) {
            continue;
        }
        if let Some((from, to)) = old.node.zip(new.node).filter(|(from, to)| from != to) {
            forecast.volume_moves.push(VolumeMove {
                volume: name.clone(),
                from: node_name(before, from),
                to: node_name(after, to),
            });
        }

        let (had, left) = (available(before, old), available(after, new).len());
        let holders = list(had.iter().map(|id| node_name(before, *id)).collect());
        let summary = match shortage(after, new) {
            Some(Shortage::NoCopy) => {
                format!("Volume {name} would be missing: its data is only on {holders}.")
            }
            Some(Shortage::NoLeader) => {
                format!("Volume {name} would be unusable: no other copy can take over.")
            }
            Some(Shortage::BelowMinimum(minimum)) => {
                format!(
                    "Writes to volume {name} would wait: it would have {left} of the {minimum} copies that they need."
                )
            }
            Some(Shortage::Degraded) if left < had.len() => {
                let copies = count(new.copies.copies as usize, "copy");
                forecast.warnings.push(format!(
                    "Volume {name} would continue with {left} of {copies}."
                ));
                continue;
            }
            _ => continue,
        };
        forecast.outages.push(outage("volume", name, summary));
    }
}

fn compare_routes(before: &ClusterState, after: &ClusterState, forecast: &mut Forecast) {
    let is_answered = |state: &ClusterState| {
        let mut nodes = state.nodes.values();
        nodes.any(|node| node.is_ready() && state.answers_routes(node))
    };
    if !before.route_hosts().is_empty() && is_answered(before) && !is_answered(after) {
        let summary = "No node would answer for routes.".to_owned();
        forecast.outages.push(outage("routes", "", summary));
    }
}

fn outage(subject: &str, name: &str, summary: String) -> Outage {
    Outage {
        subject: subject.to_owned(),
        name: name.to_owned(),
        summary,
        ..Outage::default()
    }
}
