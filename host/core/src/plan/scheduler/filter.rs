//! The filters of the scheduler: why a node cannot run a task.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::id::{Index, NodeId, ServiceId};
use crate::limits::SLEEPING_TASKS_PER_NODE_MAX;
use crate::spec::{PublishMode, PublishedPort, TaskTemplate};
use crate::state::{Availability, ClusterState, Node, NodeStatus, Service, Task};

/// The reason why a node cannot run a task. The variants have the order in which the filters check
/// them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::plan) enum Obstacle {
    Unknown,
    Down,
    Paused,
    Drained,
    Constraint,
    Disk,
    /// The node has the maximum number of tasks that its process supports.
    Full,
    Memory,
    Cpu,
    HostPort(u16),
    /// The node has this maximum number of replicas of the service.
    Limit(u32),
}

impl fmt::Display for Obstacle {
    /// Writes the reason so that it completes the sentence "the node is …".
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Unknown => f.write_str("not connected yet"),
            Obstacle::Down => f.write_str("down"),
            Obstacle::Paused => f.write_str("paused"),
            Obstacle::Drained => f.write_str("drained"),
            Obstacle::Constraint => f.write_str("excluded by constraints"),
            Obstacle::Disk => f.write_str("without a working disk"),
            Obstacle::Full => f.write_str("full"),
            Obstacle::Memory => f.write_str("short of memory"),
            Obstacle::Cpu => f.write_str("short of CPU"),
            Obstacle::HostPort(port) => write!(f, "already using host port {port}"),
            Obstacle::Limit(1) => f.write_str("at the limit of 1 replica per node"),
            Obstacle::Limit(maximum) => write!(f, "at the limit of {maximum} replicas per node"),
        }
    }
}

/// Returns the reason for a pending task, such as
/// `no suitable node (2 drained, 1 short of memory)`.
pub(in crate::plan) fn explain(obstacles: &BTreeMap<Obstacle, usize>) -> String {
    if obstacles.is_empty() {
        return "no suitable node (the cluster has no nodes)".to_owned();
    }
    let counts: Vec<String> = obstacles
        .iter()
        .map(|(obstacle, count)| format!("{count} {obstacle}"))
        .collect();
    format!("no suitable node ({})", counts.join(", "))
}

/// Returns why the node cannot run any task with this template.
pub(in crate::plan) fn node(node: &Node, template: &TaskTemplate) -> Option<Obstacle> {
    match (node.status, node.availability) {
        (NodeStatus::Unknown, _) => Some(Obstacle::Unknown),
        (NodeStatus::Down, _) => Some(Obstacle::Down),
        (_, Availability::Pause) => Some(Obstacle::Paused),
        (_, Availability::Drain) => Some(Obstacle::Drained),
        _ if !node.satisfies(&template.constraints) => Some(Obstacle::Constraint),
        _ if node.description.disk_problem.is_some() => Some(Obstacle::Disk),
        _ => None,
    }
}

/// The resources of a node that tasks already use.
#[derive(Clone, Debug, Default)]
pub(in crate::plan) struct Load {
    /// The number of tasks, without those that are stopping.
    pub(in crate::plan) tasks: usize,
    /// The numbers of tasks without and with an idle timeout, including those that are stopping.
    always_awake: usize,
    sleepers: usize,
    /// The number of tasks by service and template version, without those that are stopping.
    pub(in crate::plan) of_service: BTreeMap<(ServiceId, Index), usize>,
    memory_bytes: u64,
    cpu_millis: u64,
    ports: Vec<PublishedPort>,
}

impl Load {
    pub(in crate::plan) fn of(state: &ClusterState, node: NodeId) -> Self {
        let mut load = Load::default();
        for task in state.tasks_of_node(node) {
            if task.occupies_node() {
                let service = state.services.get(&task.service);
                load.add(state, task, service.map(|service| &**service));
            }
        }
        load
    }

    /// Adds a task. A stopping task still uses its resources, but it does not count when tasks are
    /// spread over the nodes.
    pub(in crate::plan) fn add(
        &mut self,
        state: &ClusterState,
        task: &Task,
        service: Option<&Service>,
    ) {
        if task.is_live() {
            let key = (task.service, task.template_version);
            self.tasks += 1;
            *self.of_service.entry(key).or_default() += 1;
        }
        self.reserve(state.template(task), service);
    }

    /// Adds the resources of a task.
    pub(in crate::plan) fn reserve(&mut self, template: &TaskTemplate, service: Option<&Service>) {
        match template.settings.idle_timeout_ms {
            Some(_) => self.sleepers += 1,
            None => self.always_awake += 1,
        }

        let resources = &template.resources;
        self.memory_bytes = self
            .memory_bytes
            .saturating_add(resources.reserve_memory_bytes);
        self.cpu_millis = self
            .cpu_millis
            .saturating_add(u64::from(resources.reserve_cpu_millis));
        if let Some(service) = service {
            self.ports.extend(host_ports(service));
        }
    }

    /// Tasks that can sleep share the instances that the others leave. An eighth of all is kept for them.
    fn is_full(&self, tasks_max: usize, template: &TaskTemplate) -> bool {
        let is_beyond =
            |reserved: usize| tasks_max > 0 && self.always_awake + reserved >= tasks_max;
        match template.settings.idle_timeout_ms {
            Some(_) => is_beyond(0) || self.sleepers >= SLEEPING_TASKS_PER_NODE_MAX,
            None => is_beyond(self.sleepers.min(tasks_max.div_ceil(8))),
        }
    }
}

/// Returns why the node has no room for the task: a resource is short, or a port is in use.
pub(in crate::plan) fn shortage(
    node: &Node,
    load: &Load,
    service: &Service,
    template: &TaskTemplate,
) -> Option<Obstacle> {
    if load.is_full(node.description.tasks_max as usize, template) {
        return Some(Obstacle::Full);
    }

    let needed_memory = template.resources.reserve_memory_bytes;
    let memory = load.memory_bytes.saturating_add(needed_memory);
    if needed_memory > 0 && memory > node.description.memory_bytes {
        return Some(Obstacle::Memory);
    }
    let needed_cpu = u64::from(template.resources.reserve_cpu_millis);
    let cpu = load.cpu_millis.saturating_add(needed_cpu);
    if needed_cpu > 0 && cpu > u64::from(node.description.cpu_millis) {
        return Some(Obstacle::Cpu);
    }

    for port in host_ports(service) {
        if load.ports.iter().any(|other| other.clashes(&port)) {
            return Some(Obstacle::HostPort(port.published));
        }
    }
    None
}

/// Returns an obstacle if the node has the maximum number of replicas of the service. Other tasks
/// in the slot of this task do not count.
pub(in crate::plan) fn limit(state: &ClusterState, node: NodeId, task: &Task) -> Option<Obstacle> {
    let maximum = state.template(task).placement.replicas_max_per_node;
    if maximum == 0 {
        return None;
    }

    let mut other_slots = BTreeSet::new();
    for other in state.tasks_of_node(node) {
        if other.service == task.service && other.is_live() && other.slot != task.slot {
            other_slots.insert(other.slot);
        }
    }
    (other_slots.len() >= maximum as usize).then_some(Obstacle::Limit(maximum))
}

fn host_ports(service: &Service) -> impl Iterator<Item = PublishedPort> {
    let ports = service.ports.iter().copied();
    ports.filter(|port| port.mode == PublishMode::Host)
}
