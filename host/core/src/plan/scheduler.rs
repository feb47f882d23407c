//! The scheduler: assigns pending tasks to nodes.
//!
//! Filters exclude nodes, and return the reasons. The remaining nodes are compared in this order:
//! nodes on which the service failed often in the last minutes come last, then the placement
//! preferences of the service decide (`preference`), then the lower number of tasks of the service,
//! then the lower number of all tasks, and then the lower id.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::command::Change;
use crate::id::NodeId;
use crate::limits;
use crate::spec::TaskTemplate;
use crate::state::{ClusterState, Service, Skip, Slot, Task};
use crate::task::TaskState;

use super::draft::Draft;

pub(super) mod filter;
mod loads;
mod preference;
mod volumes;

use filter::{Load, Obstacle};
pub(super) use loads::Loads;

pub(super) fn run(draft: &mut Draft, loads: &mut Loads) {
    let mut groups: BTreeMap<_, Vec<Arc<Task>>> = BTreeMap::new();
    let is_pending = |task: &Task| task.status.state == TaskState::Pending && task.is_live();
    for task in draft.tasks_where(&is_pending) {
        let group = groups.entry((task.service, task.template_version));
        group.or_default().push(task);
    }
    if groups.is_empty() {
        return;
    }

    loads.update(&draft.state);
    for ((service, _), mut tasks) in groups {
        if let Some(service) = draft.state.services.get(&service).cloned() {
            tasks.sort_by_key(|task| (task.slot, task.id));
            place_all(draft, &service, &tasks, &mut loads.by_node);
        }
    }
    loads.state = draft.state.clone();
}

/// Whether the resources and ports of a node suffice for a task of the service.
pub(super) fn has_room(state: &ClusterState, service: &Service, node: NodeId) -> bool {
    let load = Load::of(state, node);
    let row = state.nodes.get(&node);
    row.is_some_and(|row| filter::shortage(row, &load, service, &service.spec.task).is_none())
}

/// Returns how many further tasks of the service the nodes have room for, but no more than `most`.
pub fn room_for(state: &ClusterState, service: &Service, most: u32) -> u32 {
    let (template, mut room) = (&service.spec.task, 0);
    let limit = template.placement.replicas_max_per_node as usize;
    for node in state
        .nodes
        .values()
        .filter(|node| filter::node(node, template).is_none())
    {
        let mut load = Load::of(state, node.id);
        let key = (service.id, service.template_version);
        let mut own = load.of_service.get(&key).copied().unwrap_or(0);

        while room < most
            && (limit == 0 || own < limit)
            && filter::shortage(node, &load, service, template).is_none()
        {
            load.reserve(template, Some(service));
            (own, room) = (own + 1, room + 1);
        }
        if room == most {
            break;
        }
    }
    room
}

/// The nodes that pass the filters, with the best node first.
type Ranking = BTreeSet<(Rank, NodeId)>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    fails_often: bool,
    /// The number of tasks of the service on the node.
    of_service: usize,
    /// The number of all tasks on the node.
    all: usize,
}

/// Assigns the pending tasks of a service that have the same template version.
fn place_all(
    draft: &mut Draft,
    service: &Service,
    tasks: &[Arc<Task>],
    loads: &mut BTreeMap<NodeId, Load>,
) {
    let Some(first) = tasks.first() else {
        return;
    };
    let template = Arc::clone(draft.state.template(first));
    if let Some(missing) = draft.state.missing_file(&template) {
        for task in tasks {
            wait(draft, task, format!("{missing} does not exist"));
        }
        return;
    }

    let mut obstacles: BTreeMap<Obstacle, usize> = BTreeMap::new();
    let mut ranking = Ranking::new();
    let failures = recent_failures(draft, service);
    for node in draft.state.nodes.values() {
        if let Some(obstacle) = filter::node(node, &template) {
            *obstacles.entry(obstacle).or_default() += 1;
        } else {
            let failures = failures.get(&node.id).copied().unwrap_or(0);
            let rank = rank(service, failures, &loads[&node.id]);
            ranking.insert((rank, node.id));
        }
    }

    let has_preferences = preference::applies(&template);
    for task in tasks {
        let place = match candidates(draft, task) {
            Candidates::All if has_preferences => {
                preference::best(draft, service, task, &ranking, &obstacles, loads)
            }
            Candidates::All => best(
                draft,
                service,
                &template,
                &mut ranking,
                &mut obstacles,
                loads,
            ),
            Candidates::Only(node) => check_only_node(draft, service, task, node, loads),
            Candidates::NoneYet(reason) => Err(reason),
        };

        match place {
            Ok(node) => assign(draft, service, task, node, &mut ranking, loads),
            Err(reason) => wait(draft, task, reason),
        }
    }
}

/// The nodes on which a task can run.
enum Candidates {
    /// All nodes that pass the filters.
    All,
    /// Only this node.
    Only(NodeId),
    /// No node at the moment, for this reason.
    NoneYet(String),
}

/// Returns the candidates for a task. The tasks of a global service, tasks with volumes, and those that
/// replace a task with a destination can run on only one node.
fn candidates(draft: &Draft, task: &Task) -> Candidates {
    let holder = match volumes::holder(&draft.state, task) {
        Ok(holder) => holder,
        Err(reason) => return Candidates::NoneYet(reason),
    };
    match (holder, task.slot) {
        (Some(holder), Slot::Node(own)) if holder != own => Candidates::NoneYet(format!(
            "its volume is on node {holder}, but the task belongs to node {own}"
        )),
        (_, Slot::Node(node)) | (Some(node), Slot::Replica(_)) => Candidates::Only(node),
        (None, Slot::Replica(_)) => {
            let mut slot = draft.state.tasks_of_slot(task.service, task.slot);
            slot.find_map(|old| old.destination)
                .map_or(Candidates::All, Candidates::Only)
        }
    }
}

/// Returns the best node that has room for the task. Nodes without room are removed from the
/// ranking.
fn best(
    draft: &Draft,
    service: &Service,
    template: &TaskTemplate,
    ranking: &mut Ranking,
    obstacles: &mut BTreeMap<Obstacle, usize>,
    loads: &BTreeMap<NodeId, Load>,
) -> Result<NodeId, String> {
    while let Some((_, node)) = ranking.first().copied() {
        let Some(obstacle) = shortage(draft, service, template, node, loads) else {
            return Ok(node);
        };
        ranking.pop_first();
        *obstacles.entry(obstacle).or_default() += 1;
    }
    Err(filter::explain(obstacles))
}

/// Returns the only node that can run the task, or the reason why it cannot run there now.
fn check_only_node(
    draft: &Draft,
    service: &Service,
    task: &Task,
    node: NodeId,
    loads: &BTreeMap<NodeId, Load>,
) -> Result<NodeId, String> {
    let Some(row) = draft.state.nodes.get(&node) else {
        return Err(format!("node {node} was removed"));
    };
    let template = draft.state.template(task);
    let obstacle = filter::node(row, template)
        .or_else(|| shortage(draft, service, template, node, loads))
        .or_else(|| filter::limit(&draft.state, node, task));
    match obstacle {
        None => Ok(node),
        Some(obstacle) => Err(format!("node {} ({node}) is {obstacle}", row.hostname)),
    }
}

/// Returns why the node has no room for a task.
fn shortage(
    draft: &Draft,
    service: &Service,
    template: &TaskTemplate,
    node: NodeId,
    loads: &BTreeMap<NodeId, Load>,
) -> Option<Obstacle> {
    let row = draft.state.nodes.get(&node)?;
    filter::shortage(row, &loads[&node], service, template)
}

/// Counts the tasks of the service that have failed on each node within [`limits::FAILURE_WINDOW`].
fn recent_failures(draft: &Draft, service: &Service) -> BTreeMap<NodeId, usize> {
    let mut failures = BTreeMap::new();
    for task in draft.state.tasks_of_service(service.id) {
        let is_recent = task
            .ended_at
            .is_some_and(|at| draft.age(at) <= limits::FAILURE_WINDOW);
        if let Some(node) = task.node.filter(|_| task.has_failed() && is_recent) {
            *failures.entry(node).or_default() += 1;
        }
    }
    failures
}

fn rank(service: &Service, recent_failures: usize, load: &Load) -> Rank {
    let key = (service.id, service.template_version);
    Rank {
        fails_often: recent_failures >= limits::FAILURES_PER_NODE_MAX,
        of_service: load.of_service.get(&key).copied().unwrap_or(0),
        all: load.tasks,
    }
}

fn assign(
    draft: &mut Draft,
    service: &Service,
    task: &Task,
    node: NodeId,
    ranking: &mut Ranking,
    loads: &mut BTreeMap<NodeId, Load>,
) {
    if let Err(reason) = volumes::bind(draft, task, node) {
        return wait(draft, task, reason);
    }
    let assigned = draft.try_push(Change::AssignTask {
        task: task.id,
        node,
    });
    if let Err(Skip(reason)) = assigned {
        return wait(draft, task, reason.to_owned());
    }

    // The next task must see the new load of the node.
    let Some(load) = loads.get_mut(&node) else {
        return;
    };
    load.add(&draft.state, task, Some(service));
    if let Some((rank, _)) = ranking.iter().find(|(_, ranked)| *ranked == node).copied() {
        ranking.remove(&(rank, node));
        let rank = Rank {
            of_service: rank.of_service + 1,
            all: rank.all + 1,
            ..rank
        };
        ranking.insert((rank, node));
    }
}

/// Records why a task waits.
fn wait(draft: &mut Draft, task: &Task, reason: String) {
    if task.status.message != reason {
        draft.push(Change::SetWaiting {
            task: task.id,
            reason: reason.clone(),
        });
    }
    draft.report.tasks.insert(task.id, reason);
}
