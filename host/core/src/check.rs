//! Checks the invariants of the state, which must hold after every command. Only tests call it.
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::certificate::Source;
use crate::id::Index;
use crate::spec::PublishMode;
use crate::state::{ClusterState, Slot, Task};
use crate::task::TaskState;

/// A violated invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation(pub String);

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

/// Returns all violated invariants of the state.
pub fn check(state: &ClusterState) -> Vec<Violation> {
    let mut violations = Violations::default();
    names(state, &mut violations);
    versions(state, &mut violations);
    addresses(state, &mut violations);
    subnets(state, &mut violations);
    ports(state, &mut violations);
    for task in state.tasks.values() {
        self::task(state, task, &mut violations);
    }
    templates(state, &mut violations);
    volumes(state, &mut violations);
    copies(state, &mut violations);
    certificates(state, &mut violations);
    deployments(state, &mut violations);
    lookups(state, &mut violations);
    violations.0
}

#[derive(Default)]
struct Violations(Vec<Violation>);

impl Violations {
    /// Adds a violation if the invariant does not hold.
    fn ensure(&mut self, holds: bool, message: impl FnOnce() -> String) {
        if !holds {
            self.0.push(Violation(message()));
        }
    }
}

/// Names are unique among rows of the same kind.
fn names(state: &ClusterState, violations: &mut Violations) {
    let mut counts: BTreeMap<(String, &str), usize> = BTreeMap::new();
    let mut count = |kind: &str, name| *counts.entry((kind.to_owned(), name)).or_default() += 1;
    for service in state.services.values().filter(|row| !row.removing) {
        count("service", service.spec.name.as_str());
    }
    for network in state.networks.values() {
        count("network", network.spec.name.as_str());
    }
    for volume in state.volumes.values().filter(|row| !row.removing) {
        count("volume", volume.spec.name.as_str());
    }
    for file in state.files.values() {
        count(&file.spec.kind.to_string(), file.spec.name.as_str());
    }
    for row in state.certificates.values() {
        count(&format!("{} certificate", row.source), row.name.as_str());
    }

    for ((kind, name), count) in counts {
        violations.ensure(count == 1, || {
            format!("{count} rows of the kind {kind} have the name '{name}'")
        });
    }
}

/// There is at most one local authority, and the current key of the cluster encrypts all private keys.
fn certificates(state: &ClusterState, violations: &mut Violations) {
    let authorities = state.certificates_from(Source::Authority).count();
    violations.ensure(authorities <= 1, || {
        format!("there are {authorities} local authorities")
    });

    let account = state.acme().and_then(|acme| acme.account.as_ref());
    let keys = state.certificates.values().flat_map(|row| row.keys());
    for key in keys.chain(account.map(|account| &account.key)) {
        violations.ensure(state.can_open(key), || {
            format!("private key {} is encrypted with an old key", key.id)
        });
    }
}

/// Every row has a version, and none is later than the index of the state.
fn versions(state: &ClusterState, violations: &mut Violations) {
    let mut ensure = |kind: &str, id: &dyn fmt::Display, version: Index| {
        violations.ensure(version > Index(0) && version <= state.index, || {
            format!(
                "{kind} {id} has version {version}, but the state has index {}",
                state.index
            )
        });
    };

    for row in state.nodes.values() {
        ensure("node", &row.id, row.version);
    }
    for row in state.services.values() {
        ensure("service", &row.id, row.version.max(row.template_version));
    }
    for row in state.tasks.values() {
        let latest = row.version.max(row.created).max(row.desired_at);
        ensure("task", &row.id, latest);
    }
    for row in state.networks.values() {
        ensure("network", &row.id, row.version);
    }
    for row in state.volumes.values() {
        ensure("volume", &row.id, row.version);
    }
    for row in state.files.values() {
        ensure("file", &row.id, row.version);
    }
}

/// Each address is in the subnet of its network and has only one holder. Tasks that have ended do
/// not count.
fn addresses(state: &ClusterState, violations: &mut Violations) {
    let mut held = Vec::new();
    for task in state.tasks.values() {
        if !task.status.state.is_final() {
            held.push((format!("task {}", task.id), &task.addresses));
        }
    }
    for service in state.services.values() {
        held.push((format!("service {}", service.id), &service.vips));
    }

    let mut holders = BTreeMap::new();
    for (holder, addresses) in held {
        for (id, address) in addresses {
            if let Some(network) = state.networks.get(id) {
                let subnet = network.subnet;
                violations.ensure(
                    state
                        .address_ranges(*id)
                        .any(|range| range.contains(address)),
                    || format!("the address {address} of {holder} is not in the subnet {subnet:?}"),
                );
            }
            if let Some(other) = holders.insert((*id, *address), holder.clone()) {
                violations.ensure(false, || {
                    format!("{holder} and {other} have the same address {address}")
                });
            }
        }
    }
}

/// The subnets of two networks do not overlap.
fn subnets(state: &ClusterState, violations: &mut Violations) {
    for (index, one) in state.networks.values().enumerate() {
        for other in state.networks.values().skip(index + 1) {
            let overlap = match (one.subnet, other.subnet) {
                (Some(one), Some(other)) => one.contains(&other) || other.contains(&one),
                _ => false,
            };
            violations.ensure(!overlap, || {
                format!(
                    "the networks {} and {} overlap",
                    one.spec.name, other.spec.name
                )
            });
        }
    }
}

/// Only one service publishes a port in ingress mode.
fn ports(state: &ClusterState, violations: &mut Violations) {
    let mut published = Vec::new();
    for service in state.services.values().filter(|row| !row.removing) {
        for port in service.effective_ports() {
            if port.mode == PublishMode::Ingress && port.published != 0 {
                published.push((service, port));
            }
        }
    }

    for (index, (one, port)) in published.iter().enumerate() {
        for (other, other_port) in &published[index + 1..] {
            let clash = one.id != other.id && port.clashes(other_port);
            violations.ensure(!clash, || {
                format!(
                    "the services {} and {} both publish port {}",
                    one.spec.name, other.spec.name, port.published
                )
            });
        }
    }
}

/// The states of a task match its node, its service and each other, and its secrets and configs
/// exist.
fn task(state: &ClusterState, task: &Task, violations: &mut Violations) {
    let id = task.id;
    let service = state.services.get(&task.service);
    let (observed, desired) = (task.status.state, task.desired);

    violations.ensure(service.is_some(), || format!("task {id} has no service"));

    let needs_node = observed >= TaskState::Assigned && observed != TaskState::Orphaned;
    violations.ensure(task.node.is_some() || !needs_node, || {
        format!("task {id} is {observed}, but has no node")
    });
    violations.ensure(
        task.node.is_none() || observed >= TaskState::Assigned,
        || format!("task {id} is {observed}, but has a node"),
    );
    violations.ensure(observed != TaskState::Remove, || {
        format!("task {id} has the observed state {observed}, which is only a desired state")
    });

    let desired_states = [
        TaskState::Running,
        TaskState::Complete,
        TaskState::Shutdown,
        TaskState::Remove,
    ];
    violations.ensure(desired_states.contains(&desired), || {
        format!("task {id} has the desired state {desired}, which is only an observed state")
    });
    if let Some(service) = service
        && service.template_version == task.template_version
        && task.is_wanted()
    {
        let is_job = service.spec.mode.is_job();
        violations.ensure(is_job == (desired == TaskState::Complete), || {
            format!(
                "task {id} of {} has the desired state {desired}, which does not match the mode of the service",
                service.spec.name
            )
        });
    }

    violations.ensure(
        task.created_at.0 > 0 && task.created <= task.version,
        || format!("task {id} changed before it was created"),
    );

    if task.occupies_node()
        && let Some(missing) = state.missing_file(state.template(task))
    {
        violations.ensure(false, || {
            format!("task {id} uses {missing}, which does not exist")
        });
    }
    if let (Slot::Node(expected), Some(node)) = (task.slot, task.node) {
        violations.ensure(expected == node, || {
            format!("task {id} of the slot for node {expected} is on node {node}")
        });
    }
}

/// Every task has a template, and every stored template is in use. The stored template of the
/// current version of a service is equal to the one in its spec.
fn templates(state: &ClusterState, violations: &mut Violations) {
    let mut used = BTreeSet::new();
    for service in state.services.values() {
        let key = (service.id, service.template_version);
        let stored = state.templates.get(&key);
        let is_current = stored.is_none_or(|stored| *stored.template == service.spec.task);
        violations.ensure(is_current, || {
            format!(
                "the template of {} differs from its spec",
                service.spec.name
            )
        });
        used.insert(key);
    }

    for task in state.tasks.values() {
        let key = (task.service, task.template_version);
        if task.own_template.is_none() {
            let has_template = state.templates.contains_key(&key);
            violations.ensure(has_template, || format!("task {} has no template", task.id));
            used.insert(key);
        }
    }

    for key in state.templates.keys() {
        violations.ensure(used.contains(key), || {
            format!("nothing uses the template {key:?}")
        });
    }
}

/// A task that mounts a volume runs on the node of the volume, and only one task of a slot uses the
/// volume at the same time.
fn volumes(state: &ClusterState, violations: &mut Violations) {
    let mut users = BTreeMap::new();
    for task in state.tasks.values().filter(|task| task.occupies_node()) {
        for name in state.template(task).volumes() {
            let volume = state.volume_named(name);
            // After a failover, the old task is suspended until its node stops it.
            if !task.is_wanted() && volume.is_some_and(|volume| volume.copy_set.is_some()) {
                continue;
            }

            let is_here = volume.is_some_and(|volume| volume.node == task.node);
            violations.ensure(is_here, || {
                format!("task {} is not on the node of volume {name}", task.id)
            });

            let other = users.insert((task.service, task.slot, name.as_str()), task.id);
            if let Some(other) = other.filter(|other| *other != task.id) {
                violations.ensure(false, || {
                    format!(
                        "the tasks {other} and {} of one slot both use volume {name}",
                        task.id
                    )
                });
            }
        }
    }
}

/// A copy has one role, and is on a member of the cluster.
fn copies(state: &ClusterState, violations: &mut Violations) {
    for volume in state.volumes.values() {
        let Some(set) = &volume.copy_set else {
            continue;
        };
        let name = &volume.spec.name;
        violations.ensure(volume.node == Some(set.leader), || {
            format!("volume {name} is not on the node of its leader")
        });

        let mut seen = BTreeSet::new();
        for node in set.holders().chain(set.discarded.iter().copied()) {
            violations.ensure(seen.insert(node) && state.nodes.contains_key(&node), || {
                format!("the copy of volume {name} on node {node} has two roles, or no node")
            });
        }
    }
}

/// A stack has at most one deployment that has not ended, and that is its last one.
fn deployments(state: &ClusterState, violations: &mut Violations) {
    for row in state.deployments() {
        let mut others = state
            .deployments()
            .filter(|other| other.stack == row.stack && other.id != row.id);
        let is_in_order = others.all(|other| {
            other.number < row.number || (other.number > row.number && row.state.has_ended())
        });
        violations.ensure(is_in_order, || {
            format!(
                "deployment {} of {} overlaps with another one",
                row.number, row.stack
            )
        });
    }
}

/// The lookup tables match the rows: a state that is built from the same rows has the same tables.
fn lookups(state: &ClusterState, violations: &mut Violations) {
    let mut rebuilt = ClusterState::default();
    for (_, row) in state.rows() {
        rebuilt.put_row(row);
    }
    rebuilt.set_index(state.index);

    violations.ensure(rebuilt == *state, || {
        "the lookup tables do not match the rows".to_owned()
    });
}
