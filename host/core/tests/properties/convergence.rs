//! Checks that every service reaches its number of tasks when the cluster is healthy.
use std::collections::BTreeSet;
use std::time::Duration;

use minicloud_core::command::{Command, NodeChange};
use minicloud_core::id::NodeId;
use minicloud_core::spec::{PublishMode, RestartCondition, ServiceMode};
use minicloud_core::state::{Availability, ClusterState, NodeStatus, Service, Slot};
use minicloud_core::task::Health;

use crate::trial::Trial;

/// Makes all nodes ready and active, and lets time pass until nothing changes any more.
pub(crate) fn heal(trial: &mut Trial) {
    let nodes: Vec<NodeId> = trial.world.state.nodes.keys().copied().collect();
    for node in nodes {
        let status = Command::SetNodeStatus {
            nodes: [(node, NodeStatus::Ready)].into(),
        };
        trial.apply(status).expect("a status is never rejected");

        let change = NodeChange {
            availability: Some(Availability::Active),
            ..NodeChange::default()
        };
        trial
            .apply(Command::UpdateNode { node, change })
            .expect("a node can be made active");
    }

    recover_tasks(trial);

    for _ in 0..20 {
        trial.world.settle();
        trial.world.check();
        // This is longer than the longest restart delay.
        trial.world.advance(Duration::from_secs(31));
    }
    trial.world.settle();
}

/// Reports all unhealthy tasks as healthy. The simulated agents run no checks that could change this.
fn recover_tasks(trial: &mut Trial) {
    let all: Vec<_> = trial.world.state.tasks.values().cloned().collect();
    for task in all {
        if let (Some(node), Some(Health::Unhealthy)) = (task.node, task.status.health) {
            let mut status = task.status.clone();
            status.health = Some(Health::Healthy);

            let tasks = vec![(task.id, status)];
            trial.apply(Command::ReportStatus { node, tasks }).ok();
        }
    }
}

/// Panics if a service does not have its desired number of tasks.
pub(crate) fn check(state: &ClusterState) {
    for service in state.services.values() {
        assert!(
            !service.removing,
            "service {} is never removed",
            service.spec.name
        );
        match service.spec.mode {
            ServiceMode::Replicated { replicas } => {
                check_service(state, service, replicas as usize)
            }
            ServiceMode::Global => check_service(state, service, state.nodes.len()),
            ServiceMode::ReplicatedJob { .. } | ServiceMode::GlobalJob => check_job(state, service),
        }
    }
}

fn check_service(state: &ClusterState, service: &Service, desired: usize) {
    let tasks: Vec<_> = state.tasks_of_service(service.id).collect();
    let running = tasks.iter().filter(|task| task.is_running()).count();
    assert!(
        running <= desired,
        "{running} tasks of {desired} are running: {tasks:#?}"
    );
    if can_run_everywhere(service) {
        assert_eq!(running, desired, "not all tasks are running: {tasks:#?}");
    }
}

/// Panics if a job has a wrong number of live tasks, runs a complete task again, or did not
/// complete although it could.
fn check_job(state: &ClusterState, service: &Service) {
    let tasks: Vec<_> = state.tasks_of_service(service.id).collect();
    let mut complete: Vec<Slot> = Vec::new();
    let mut live: Vec<Slot> = Vec::new();
    for task in &tasks {
        if service.is_done(task) {
            complete.push(task.slot);
        }
        if task.is_live() {
            live.push(task.slot);
        }
    }
    assert!(
        live.iter().all(|slot| !complete.contains(slot)),
        "a complete task runs again: {tasks:#?}"
    );

    let (total, live_max) = match service.spec.mode {
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent: 0,
        } => (total as usize, total as usize),
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent,
        } => (total as usize, max_concurrent as usize),
        // The number of eligible nodes depends on the constraints.
        _ if !service.spec.task.constraints.is_empty() => (live.len() + complete.len(), usize::MAX),
        _ => (state.nodes.len(), usize::MAX),
    };
    let live_expected = live_max.min(total.saturating_sub(complete.len()));
    assert!(
        live.len() <= live_expected,
        "{} tasks are live instead of {live_expected}: {tasks:#?}",
        live.len()
    );

    let task = &service.spec.task;
    if can_run_everywhere(service) {
        assert_eq!(live.len(), live_expected, "tasks are missing: {tasks:#?}");
    } else if task.image.name == "once"
        && task.restart.condition != RestartCondition::None
        && live.is_empty()
    {
        let complete_slots: BTreeSet<Slot> = complete.iter().copied().collect();
        assert!(
            complete_slots.len() >= total,
            "{} tasks of {total} are complete: {tasks:#?}",
            complete_slots.len()
        );
    }
}

/// Whether every node can run any number of tasks of the service, and the tasks run forever.
fn can_run_everywhere(service: &Service) -> bool {
    let task = &service.spec.task;
    let is_unrestricted = task.placement.replicas_max_per_node == 0
        && task.constraints.is_empty()
        && task.mounts.is_empty()
        && task.resources.reserve_memory_bytes == 0;
    let runs_forever = ["v1", "v2"].contains(&task.image.name.as_str())
        && task.restart.condition == RestartCondition::Any;

    let mut ports = service.spec.ports.iter();
    is_unrestricted && runs_forever && ports.all(|port| port.mode == PublishMode::Ingress)
}
