//! The current resource usage of the tasks of a service, which their nodes report.
use std::collections::BTreeMap;

use minicloud_client::types::{ServiceUsage, TaskUsageLine};
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::limits::TASK_MEMORY_DEFAULT_BYTES;
use minicloud_core::state::{ClusterState, Service, Task};
use minicloud_core::task::TaskUsage;

use super::super::Context;
use super::super::task::node_name;
use crate::api::usage::{Query, QueryAnswer};

pub(crate) async fn of_service(
    api: &Context,
    state: &ClusterState,
    service: &Service,
) -> ServiceUsage {
    let mut running: Vec<&Task> = state
        .tasks_of_service(service.id)
        .map(|task| &**task)
        .filter(|task| task.is_running())
        .collect();
    running.sort_by_key(|task| (task.slot, task.id));

    let usages = ask(api, &running).await;
    let tasks = running
        .iter()
        .map(|task| line(state, task, usages.get(&task.id)));
    ServiceUsage {
        service: service.spec.name.clone(),
        tasks: tasks.collect(),
        total: usages.values().fold(TaskUsage::default(), sum),
    }
}

pub(crate) fn line(state: &ClusterState, task: &Task, usage: Option<&TaskUsage>) -> TaskUsageLine {
    let memory_limit_bytes = match state.template(task).resources.limit_memory_bytes {
        0 => TASK_MEMORY_DEFAULT_BYTES,
        limit => limit,
    };
    TaskUsageLine {
        id: task.id,
        name: state.task_name(task),
        node: node_name(state, task.node).unwrap_or_default(),
        node_id: task.node.unwrap_or_default(),
        memory_limit_bytes,
        usage: usage.copied(),
    }
}

async fn ask(api: &Context, tasks: &[&Task]) -> BTreeMap<TaskId, TaskUsage> {
    let queries = by_node(tasks.iter().copied())
        .into_iter()
        .map(|(node, tasks)| (node, Query::Usage { tasks }))
        .collect();

    let mut usages = BTreeMap::new();
    for answer in api.ask(queries).await.into_values() {
        if let QueryAnswer::Usage(of_node) = answer {
            usages.extend(of_node);
        }
    }
    usages
}

/// Groups tasks by their node. Tasks that are not assigned to a node are left out.
pub(crate) fn by_node<'a>(tasks: impl Iterator<Item = &'a Task>) -> BTreeMap<NodeId, Vec<TaskId>> {
    let mut by_node: BTreeMap<NodeId, Vec<TaskId>> = BTreeMap::new();
    for task in tasks {
        if let Some(node) = task.node {
            by_node.entry(node).or_default().push(task.id);
        }
    }
    by_node
}

/// Adds the usage of a task to a total. The uptime of the total is that of the oldest task.
fn sum(total: TaskUsage, usage: &TaskUsage) -> TaskUsage {
    TaskUsage {
        memory_bytes: total.memory_bytes + usage.memory_bytes,
        cpu_us: total.cpu_us + usage.cpu_us,
        requests: total.requests + usage.requests,
        active: total.active + usage.active,
        queued: total.queued + usage.queued,
        concurrency: total.concurrency + usage.concurrency,
        saturated_us: total.saturated_us + usage.saturated_us,
        uptime_us: total.uptime_us.max(usage.uptime_us),
        connections: total.connections + usage.connections,
        received_bytes: total.received_bytes + usage.received_bytes,
        sent_bytes: total.sent_bytes + usage.sent_bytes,
        egress_received_bytes: total.egress_received_bytes + usage.egress_received_bytes,
        egress_sent_bytes: total.egress_sent_bytes + usage.egress_sent_bytes,
        is_sleeping: false,
        instances: total.instances + usage.instances,
        blocking_us: total.blocking_us.max(usage.blocking_us),
    }
}
