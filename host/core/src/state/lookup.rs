//! Lookup tables that are derived from the rows: the tasks of a service, node or template, the
//! holder of an address, and the service, volume or nodes with a name.
//!
//! Only `put_row` and `remove_row` update them. They are never stored.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use crate::id::{Index, NetworkId, NodeId, RequestKey, ServiceId, TaskId, VolumeId};

use super::{Answer, ClusterState, Node, Service, Slot, Task, Volume};

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Lookup {
    tasks_of_service: OrdSet<(ServiceId, Slot, TaskId)>,
    tasks_of_node: OrdSet<(NodeId, TaskId)>,
    /// The tasks that use a shared template.
    tasks_of_template: OrdSet<(ServiceId, Index, TaskId)>,
    addresses: OrdMap<(NetworkId, Ipv4Addr), Holder>,
    /// The keys of the stored answers, ordered by the index of the answer.
    answers: OrdSet<(Index, RequestKey)>,
    service_names: Names,
    volume_names: Names,
    /// In lower case.
    hostnames: Names,
    /// The volumes whose data a node must delete.
    volumes_to_delete: OrdSet<(NodeId, VolumeId)>,
}

/// The name of each row that is not being removed, with the number in its id.
type Names = OrdSet<(String, u64)>;

/// The holder of an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Holder {
    Task(TaskId),
    /// The address is a virtual IP of this service.
    Service(ServiceId),
}

impl Lookup {
    pub(super) fn task(&mut self, old: Option<&Task>, new: Option<&Task>) {
        let by_service = |task: &Task| (task.service, task.slot, task.id);
        replace(
            &mut self.tasks_of_service,
            old.map(by_service),
            new.map(by_service),
        );

        let by_node = |task: &Task| task.node.map(|node| (node, task.id));
        replace(
            &mut self.tasks_of_node,
            old.and_then(by_node),
            new.and_then(by_node),
        );

        let by_template = |task: &Task| {
            let is_shared = task.own_template.is_none();
            is_shared.then_some((task.service, task.template_version, task.id))
        };
        replace(
            &mut self.tasks_of_template,
            old.and_then(by_template),
            new.and_then(by_template),
        );

        // A task that has ended still has its addresses, because `service ps` shows them, but other
        // tasks can use them.
        let held = |task: &&Task| !task.status.state.is_final();
        let holder = Holder::Task(old.or(new).map_or(TaskId(0), |task| task.id));
        self.hold(
            holder,
            old.filter(held).map(|task| &task.addresses),
            new.filter(held).map(|task| &task.addresses),
        );
    }

    pub(super) fn service(&mut self, old: Option<&Service>, new: Option<&Service>) {
        let holder = Holder::Service(old.or(new).map_or(ServiceId(0), |service| service.id));
        self.hold(
            holder,
            old.map(|service| &service.vips),
            new.map(|service| &service.vips),
        );

        let by_name = |row: &Service| (!row.removing).then(|| (row.spec.name.clone(), row.id.0));
        replace(
            &mut self.service_names,
            old.and_then(by_name),
            new.and_then(by_name),
        );
    }

    pub(super) fn volume(&mut self, old: Option<&Volume>, new: Option<&Volume>) {
        let by_name = |row: &Volume| (!row.removing).then(|| (row.spec.name.clone(), row.id.0));
        replace(
            &mut self.volume_names,
            old.and_then(by_name),
            new.and_then(by_name),
        );

        if let Some(old) = old {
            for node in old.deleted_on() {
                self.volumes_to_delete.remove(&(node, old.id));
            }
        }
        if let Some(new) = new {
            for node in new.deleted_on() {
                self.volumes_to_delete.insert((node, new.id));
            }
        }
    }

    pub(super) fn node(&mut self, old: Option<&Node>, new: Option<&Node>) {
        let by_name = |row: &Node| (row.hostname.to_ascii_lowercase(), row.id.0);
        replace(&mut self.hostnames, old.map(by_name), new.map(by_name));
    }

    pub(super) fn answer(&mut self, old: Option<&Answer>, new: Option<&Answer>) {
        let by_index = |answer: &Answer| (answer.index, answer.key);
        replace(&mut self.answers, old.map(by_index), new.map(by_index));
    }

    pub(super) fn clear_answers(&mut self) {
        self.answers.clear();
    }

    pub(super) fn oldest_answer(&self) -> Option<RequestKey> {
        self.answers.get_min().map(|(_, key)| *key)
    }

    /// Replaces the addresses of `holder`.
    fn hold(&mut self, holder: Holder, old: Option<&Addresses>, new: Option<&Addresses>) {
        if old == new {
            return;
        }

        for (network, address) in old.into_iter().flatten() {
            if self.addresses.get(&(*network, *address)) == Some(&holder) {
                self.addresses.remove(&(*network, *address));
            }
        }
        for (network, address) in new.into_iter().flatten() {
            self.addresses.insert((*network, *address), holder);
        }
    }
}

type Addresses = BTreeMap<NetworkId, Ipv4Addr>;

fn replace<T: Ord + Clone>(set: &mut OrdSet<T>, old: Option<T>, new: Option<T>) {
    if old == new {
        return;
    }
    if let Some(old) = old {
        set.remove(&old);
    }
    if let Some(new) = new {
        set.insert(new);
    }
}

fn named(names: &Names, name: &str) -> Option<u64> {
    let (first, number) = names.range((name.to_owned(), 0)..).next()?;
    (first == name).then_some(*number)
}

impl ClusterState {
    pub(crate) fn service_named(&self, name: &str) -> Option<&Arc<Service>> {
        let number = named(&self.lookup.service_names, name)?;
        self.services.get(&ServiceId(number))
    }

    pub fn volume_named(&self, name: &str) -> Option<&Arc<Volume>> {
        let number = named(&self.lookup.volume_names, name)?;
        self.volumes.get(&VolumeId(number))
    }

    /// Whether another node has the same hostname, in any case.
    pub fn shares_hostname(&self, node: &Node) -> bool {
        let name = node.hostname.to_ascii_lowercase();
        let keys = (name.clone(), 0)..=(name, u64::MAX);
        let mut named = self.lookup.hostnames.range(keys);
        named.any(|(_, number)| *number != node.id.0)
    }

    /// Returns the volumes whose data this node must delete.
    pub fn volumes_to_delete(&self, node: NodeId) -> Vec<VolumeId> {
        let keys = (node, VolumeId(0))..=(node, VolumeId(u64::MAX));
        let leaving = self.lookup.volumes_to_delete.range(keys);
        leaving.map(|(_, volume)| *volume).collect()
    }

    /// Returns the tasks of a service, ordered by slot and then by id.
    pub fn tasks_of_service(&self, service: ServiceId) -> impl Iterator<Item = &Arc<Task>> {
        let keys = (service, SLOT_FIRST, TaskId(0))..=(service, SLOT_LAST, TaskId(u64::MAX));
        self.lookup
            .tasks_of_service
            .range(keys)
            .filter_map(|(_, _, task)| self.tasks.get(task))
    }

    /// Returns the tasks of a slot, ordered by id.
    pub fn tasks_of_slot(
        &self,
        service: ServiceId,
        slot: Slot,
    ) -> impl Iterator<Item = &Arc<Task>> {
        let keys = (service, slot, TaskId(0))..=(service, slot, TaskId(u64::MAX));
        self.lookup
            .tasks_of_service
            .range(keys)
            .filter_map(|(_, _, task)| self.tasks.get(task))
    }

    /// Returns the tasks that are assigned to a node, ordered by id. They include tasks that have
    /// ended.
    pub fn tasks_of_node(&self, node: NodeId) -> impl Iterator<Item = &Arc<Task>> {
        let keys = (node, TaskId(0))..=(node, TaskId(u64::MAX));
        self.lookup
            .tasks_of_node
            .range(keys)
            .filter_map(|(_, task)| self.tasks.get(task))
    }

    /// Whether a task uses this shared template.
    pub(super) fn has_task_with_template(&self, service: ServiceId, version: Index) -> bool {
        let keys = (service, version, TaskId(0))..=(service, version, TaskId(u64::MAX));
        self.lookup.tasks_of_template.range(keys).next().is_some()
    }

    /// Returns the holder of an address.
    pub(crate) fn holder(&self, network: NetworkId, address: Ipv4Addr) -> Option<Holder> {
        self.lookup.addresses.get(&(network, address)).copied()
    }
}

const SLOT_FIRST: Slot = Slot::Replica(0);
const SLOT_LAST: Slot = Slot::Node(NodeId(u64::MAX));
