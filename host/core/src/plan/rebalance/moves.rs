//! Chooses the tasks whose moves even out the load. As for the scheduler, the load of a node is its number of tasks.
//!
//! Each move goes from the fullest node that can give a task to the emptiest that can take it, and only if they
//! differ by at least two. Every move therefore lowers the sum of the squared loads, so no task ever moves back. No
//! move makes the spread of a service worse, over nodes or over the labels that it prefers.
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use crate::id::{NodeId, ServiceId, Slot, TaskId};
use crate::limits::{FAILURE_WINDOW, REBALANCE_MOVES_MAX};
use crate::spec::{MountKind, PublishMode, ServiceMode};
use crate::state::{ClusterState, Node, Service, Task};
use crate::time::Timestamp;

use super::super::scheduler::filter::{self, Load};
use super::super::slots::{is_good, stops_first};

/// Each move compares only so many services, because the planner waits for the result.
const CANDIDATES_MAX: usize = 200;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Move {
    pub task: TaskId,
    pub from: NodeId,
    pub to: NodeId,
}

/// An active node, after the moves so far.
struct Site<'a> {
    node: &'a Node,
    /// A task that leaves frees its resources only later, so this never shrinks.
    load: Load,
    total: usize,
    of_service: BTreeMap<ServiceId, usize>,
    movable: BTreeMap<ServiceId, Vec<&'a Arc<Task>>>,
    /// The services whose tasks have recently failed here.
    failing: BTreeSet<ServiceId>,
}

/// Returns at most [`REBALANCE_MOVES_MAX`] moves. It assumes that those in progress succeed.
pub fn moves(state: &ClusterState, now: Timestamp) -> Vec<Move> {
    moves_among(state, now, |_| true)
}

pub(super) fn moves_among(
    state: &ClusterState,
    now: Timestamp,
    is_eligible: impl Fn(&Task) -> bool,
) -> Vec<Move> {
    let mut sites = sites(state, now, is_eligible);
    let mut moves = Vec::new();
    while moves.len() < REBALANCE_MOVES_MAX
        && let Some((from, to, service)) = best(state, &mut sites)
        && let Some(task) = sites[from].give(service.id)
    {
        sites[to].add(service.id);
        sites[to].load.reserve(&service.spec.task, Some(service));
        moves.push(Move {
            task,
            from: sites[from].node.id,
            to: sites[to].node.id,
        });
    }
    moves
}

fn sites(
    state: &ClusterState,
    now: Timestamp,
    is_eligible: impl Fn(&Task) -> bool,
) -> Vec<Site<'_>> {
    let nodes = state.nodes.values().filter(|node| node.takes_work());
    let mut sites = BTreeMap::from_iter(nodes.map(|node| (node.id, Site::new(state, node))));
    let users = volume_users(state);

    // A slot counts once, at the place where its task will be. The tasks of a job end soon.
    for service in state
        .services
        .values()
        .filter(|service| !service.spec.mode.is_job())
    {
        let mut slots: BTreeMap<Slot, Vec<&Arc<Task>>> = BTreeMap::new();
        for task in state.tasks_of_service(service.id) {
            let is_recent = task
                .ended_at
                .is_some_and(|at| now.since(at) <= FAILURE_WINDOW);
            if task.is_live() {
                slots.entry(task.slot).or_default().push(task);
            } else if let Some(site) = task.node.and_then(|node| sites.get_mut(&node))
                && task.has_failed()
                && is_recent
            {
                site.failing.insert(service.id);
            }
        }

        for tasks in slots.values() {
            let newest = tasks.iter().max_by_key(|task| task.created);
            let place = tasks
                .iter()
                .find_map(|task| task.destination)
                .or(newest.and_then(|task| task.node));
            let Some(site) = place.and_then(|node| sites.get_mut(&node)) else {
                continue;
            };
            site.add(service.id);
            if let [task] = tasks[..]
                && is_eligible(task)
                && can_move(state, service, task, &users)
            {
                site.movable.entry(service.id).or_default().push(task);
            }
        }
    }
    sites.into_values().collect()
}

/// Returns the number of tasks that mount each volume.
fn volume_users(state: &ClusterState) -> BTreeMap<&str, usize> {
    let mut users = BTreeMap::new();
    for task in state.tasks.values().filter(|task| task.is_live()) {
        for name in state.template(task).volumes() {
            *users.entry(name.as_str()).or_default() += 1;
        }
    }
    users
}

/// A task stays if its clients would notice the move, or if it needs something of its machine.
fn can_move(
    state: &ClusterState,
    service: &Service,
    task: &Task,
    users: &BTreeMap<&str, usize>,
) -> bool {
    let template = state.template(task);
    let is_settled = service
        .update
        .as_ref()
        .is_none_or(|update| update.state.is_complete())
        && task.is_running()
        && task.destination.is_none()
        && is_good(state, service, task)
        && state.missing_file(template).is_none();
    let is_tied = template
        .mounts
        .iter()
        .any(|mount| mount.kind == MountKind::Bind)
        || service
            .spec
            .task
            .volumes()
            .any(|name| name.contains(".Node."))
        || service
            .spec
            .ports
            .iter()
            .any(|port| port.mode == PublishMode::Host);
    let can_follow = |name: &String| users.get(name.as_str()) == Some(&1);

    let is_seamless = match has_volumes(service) {
        true => template.volumes().all(can_follow),
        false => !stops_first(state, service),
    };
    matches!(service.spec.mode, ServiceMode::Replicated { .. })
        && !service.removing
        && is_settled
        && !is_tied
        && is_seamless
}

/// Sorts the sites, and returns the positions of two, and the service whose task should move between them.
fn best<'a>(
    state: &'a ClusterState,
    sites: &mut [Site<'_>],
) -> Option<(usize, usize, &'a Service)> {
    sites.sort_by_key(|site| (site.total, site.node.id));
    for (from, source) in sites.iter().enumerate().rev() {
        let targets = sites
            .iter()
            .enumerate()
            .take_while(|(_, target)| target.total + 2 <= source.total);
        for (to, target) in targets {
            let services = source
                .movable
                .keys()
                .filter_map(|id| state.services.get(id));
            let fitting = services.filter(|service| {
                source.count(service.id) > target.count(service.id)
                    && target.accepts(service)
                    && keeps_spread(sites, source, target, service)
            });

            let chosen = fitting.take(CANDIDATES_MAX).min_by_key(|service| {
                let surplus = source.count(service.id) - target.count(service.id);
                (has_volumes(service), Reverse(surplus))
            });
            if let Some(service) = chosen {
                return Some((from, to, service));
            }
        }
    }
    None
}

/// The first preferred label in which the nodes differ decides.
fn keeps_spread(
    sites: &[Site<'_>],
    source: &Site<'_>,
    target: &Site<'_>,
    service: &Service,
) -> bool {
    let preferences = &service.spec.task.placement.preferences;
    let common = |a: &Site<'_>, b: &Site<'_>| {
        let labels = preferences.iter().map(|preference| &preference.label);
        labels
            .take_while(|label| a.node.labels.get(*label) == b.node.labels.get(*label))
            .count()
    };

    let depth = common(source, target);
    let in_branch_of = |own: &Site<'_>| -> usize {
        let branch = sites.iter().filter(|site| common(own, site) > depth);
        branch.map(|site| site.count(service.id)).sum()
    };
    depth == preferences.len() || in_branch_of(source) > in_branch_of(target)
}

fn has_volumes(service: &Service) -> bool {
    service.spec.task.volumes().next().is_some()
}

impl<'a> Site<'a> {
    fn new(state: &ClusterState, node: &'a Node) -> Site<'a> {
        Site {
            node,
            load: Load::of(state, node.id),
            total: 0,
            of_service: BTreeMap::new(),
            movable: BTreeMap::new(),
            failing: BTreeSet::new(),
        }
    }

    fn count(&self, service: ServiceId) -> usize {
        self.of_service.get(&service).copied().unwrap_or(0)
    }

    fn add(&mut self, service: ServiceId) {
        self.total += 1;
        *self.of_service.entry(service).or_default() += 1;
    }

    fn give(&mut self, service: ServiceId) -> Option<TaskId> {
        let tasks = self.movable.get_mut(&service)?;
        let task = tasks.pop()?;
        if tasks.is_empty() {
            self.movable.remove(&service);
        }

        self.total -= 1;
        *self.of_service.get_mut(&service)? -= 1;
        Some(task.id)
    }

    fn accepts(&self, service: &Service) -> bool {
        let template = &service.spec.task;
        let limit = template.placement.replicas_max_per_node as usize;
        (limit == 0 || self.count(service.id) < limit)
            && !self.failing.contains(&service.id)
            && filter::node(self.node, template).is_none()
            && filter::shortage(self.node, &self.load, service, template).is_none()
    }
}
