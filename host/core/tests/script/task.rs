//! Commands for tasks and their agents.
use std::collections::BTreeMap;

use minicloud_core::command::Command;
use minicloud_core::id::TaskId;
use minicloud_core::task::{Health, TaskState, TaskStatus};

use super::arguments::Arguments;
use super::{Answer, render, without_output};
use crate::world::World;

/// Lists the tasks of all services, or of one: `tasks web`.
pub(super) fn list(world: &World, arguments: &Arguments) -> Answer {
    let service = match arguments.words.first() {
        Some(name) => Some(world.state.find_service(name)?.id),
        None => None,
    };
    Ok(render::tasks(world, service))
}

pub(super) fn find(world: &World, arguments: &Arguments) -> Answer {
    let task = world.state.find_task(arguments.word(0))?;
    Ok(render::task_name(world, task.id))
}

/// Lets the agents work, and shows the states that they reported.
pub(super) fn run_agents(world: &mut World) -> String {
    let mut by_state: BTreeMap<TaskState, Vec<String>> = BTreeMap::new();
    for (task, status) in world.run_agents() {
        let name = render::task_name(world, task);
        by_state.entry(status.state).or_default().push(name);
    }
    if by_state.is_empty() {
        return "nothing".to_owned();
    }

    let mut lines = Vec::new();
    for (state, mut tasks) in by_state {
        tasks.sort();
        lines.push(format!("{state} {}", tasks.join(", ")));
    }
    lines.join("\n")
}

/// `report worker.1 failed out of memory`: reports a state and a message for a task.
pub(super) fn report(world: &mut World, arguments: &Arguments) -> Answer {
    let id = named(world, arguments);
    let node = world.state.tasks[&id].node.expect("the task has a node");
    let (state, health) = match arguments.word(1) {
        "starting" => (TaskState::Starting, Some(Health::Starting)),
        "running" => (TaskState::Running, None),
        "healthy" => (TaskState::Running, Some(Health::Healthy)),
        "unhealthy" => (TaskState::Running, Some(Health::Unhealthy)),
        "complete" => (TaskState::Complete, None),
        "failed" => (TaskState::Failed, None),
        "rejected" => (TaskState::Rejected, None),
        "shutdown" => (TaskState::Shutdown, None),
        state => panic!("no such state: {state}"),
    };

    let status = TaskStatus {
        state,
        at: world.now,
        message: arguments.words[2..].join(" "),
        health,
        ..TaskStatus::default()
    };
    without_output(world.apply(Command::ReportStatus {
        node,
        tasks: vec![(id, status)],
    }))
}

/// Stops the progress of a task: its agent does nothing and reports nothing.
pub(super) fn stick(world: &mut World, arguments: &Arguments) -> Answer {
    let task = named(world, arguments);
    world.stuck.insert(task);
    Ok(String::new())
}

pub(super) fn unstick(world: &mut World, arguments: &Arguments) -> Answer {
    let task = named(world, arguments);
    world.stuck.remove(&task);
    Ok(String::new())
}

/// Returns the task with the name in the first word, such as `worker.1#2`.
fn named(world: &World, arguments: &Arguments) -> TaskId {
    let name = arguments.word(0);
    world
        .task(name)
        .unwrap_or_else(|| panic!("no such task: {name}"))
}
