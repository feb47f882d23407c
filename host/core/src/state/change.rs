//! The changes of a plan. A change whose precondition does not hold is skipped.
//!
//! `plan` applies its changes to a working copy of the state with the same functions. If the state
//! has not changed since then, a plan has exactly the result that `plan` expected.
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::sync::Arc;

use ipnet::Ipv4Net;

use crate::command::{Change, NewTask};
use crate::id::{Index, NetworkId, NodeId, ServiceId, TaskId, VolumeId};
use crate::spec::{PublishMode, PublishedPort};
use crate::task::{TaskState, TaskStatus};

use super::job_slots::JobSlots;
use super::{Availability, Holder, Row, RowKey, Service, Task, UpdateProgress, Writer};

/// The reason why a change was skipped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Skip(pub(crate) &'static str);

impl Writer<'_> {
    /// Applies the changes whose preconditions hold. Returns the number of skipped changes.
    pub(super) fn apply_plan(&mut self, changes: &[Change]) -> u32 {
        let (mut skipped, mut job_slots) = (0, JobSlots::default());
        for change in changes {
            let is_needed = match change {
                Change::CreateTask(new) => job_slots.ensure_free(self.state, new),
                _ => Ok(()),
            };
            if is_needed.and_then(|()| self.change(change)).is_err() {
                skipped += 1;
            }
        }
        skipped
    }

    /// Applies a change, or returns the reason why it was skipped.
    pub(crate) fn change(&mut self, change: &Change) -> Result<(), Skip> {
        match change {
            Change::SetSubnet { network, subnet } => self.set_subnet(*network, *subnet),
            Change::RemoveEgressNetwork => self.remove_egress_network(),
            Change::SetEndpoint {
                service,
                version,
                vips,
                ports,
            } => self.set_endpoint(*service, *version, vips, ports),
            Change::CreateTask(task) => self.create_task(task),
            Change::SetAddresses { task, addresses } => self.set_addresses(*task, addresses),
            Change::AssignTask { task, node } => self.assign_task(*task, *node),
            Change::SetDesired { task, desired } => self.set_desired(*task, *desired),
            Change::SetObserved { task, status } => self.set_observed(*task, status),
            Change::SetWaiting { task, reason } => self.set_waiting(*task, reason),
            Change::RemoveTask { task } => self.remove_task(*task),
            Change::RemoveService { service } => self.forget_service(*service),
            Change::BindVolume { volume, node } => self.bind_volume(*volume, *node),
            Change::CreateVolume { volume, spec } => self
                .create_volume(*volume, spec)
                .map(|()| self.give_to_creator(*volume))
                .map_err(|_| Skip("the volume exists, or its node was removed")),
            Change::ChangeCopySet(proposal) => self.change_copy_set(*proposal),
            Change::SetUpdate {
                service,
                version,
                update,
            } => self.set_update(*service, *version, update),
            Change::UndoUpdate {
                service,
                version,
                message,
            } => {
                let service = self.service_at(*service, *version)?.clone();
                self.undo_update(&service, message)
                    .map_err(|_| Skip("the previous version is no longer valid"))
            }
            Change::ChangeRuns(change) => self.change_runs(change),
            Change::SetDestination { task, node } => self.set_destination(*task, *node),
        }
    }

    fn set_subnet(&mut self, id: NetworkId, subnet: Ipv4Net) -> Result<(), Skip> {
        let network = self
            .state
            .networks
            .get(&id)
            .ok_or(Skip("the network was removed"))?;
        ensure(network.subnet.is_none(), "the network has a subnet")?;
        ensure(self.state.is_free_subnet(subnet), "the subnet is in use")?;

        self.edit_network(id, |network| network.subnet = Some(subnet));
        Ok(())
    }

    fn set_endpoint(
        &mut self,
        id: ServiceId,
        version: Index,
        vips: &BTreeMap<NetworkId, Ipv4Addr>,
        ports: &[PublishedPort],
    ) -> Result<(), Skip> {
        self.service_at(id, version)?;
        self.ensure_free(Holder::Service(id), vips)?;
        let is_taken = |port: &PublishedPort| {
            port.mode == PublishMode::Ingress && self.state.port_conflict(*port, id).is_some()
        };
        ensure(!ports.iter().any(is_taken), "a port is in use")?;

        self.advance_cursors(vips);
        self.edit_service(id, |service| {
            service.vips = vips.clone();
            service.ports = ports.to_vec();
            service.allocated = version;
        });
        Ok(())
    }

    fn create_task(&mut self, new: &NewTask) -> Result<(), Skip> {
        let service = self.service_at(new.service, new.version)?;
        ensure(!self.state.tasks.contains_key(&new.id), "the task exists")?;

        // Tasks with equal templates share one copy in memory.
        let other = self.state.tasks_of_service(new.service).next();
        let own_template = match other {
            Some(other) if other.own_template == new.template => &other.own_template,
            _ => &new.template,
        };

        let task = Task {
            id: new.id,
            service: new.service,
            slot: new.slot,
            own_template: own_template.clone(),
            template_version: service.template_version,
            node: None,
            desired: new.desired,
            status: TaskStatus {
                at: self.at,
                ..TaskStatus::default()
            },
            addresses: BTreeMap::new(),
            start_at: new.start_at,
            failures: new.failures,
            restarts: new.restarts,
            restarts_since: new.restarts_since,
            lost_nodes: new.lost_nodes,
            running_at: None,
            ended_at: None,
            ended_unasked: false,
            destination: None,
            stayed: None,
            created_at: self.at,
            created: self.index,
            desired_at: self.index,
            version: self.index,
        };
        self.put(Row::Task(Arc::new(task)));
        Ok(())
    }

    fn set_addresses(
        &mut self,
        id: TaskId,
        addresses: &BTreeMap<NetworkId, Ipv4Addr>,
    ) -> Result<(), Skip> {
        let task = self.task(id)?;
        ensure(
            task.status.state == TaskState::New,
            "the task has its addresses",
        )?;
        self.ensure_free(Holder::Task(id), addresses)?;

        self.advance_cursors(addresses);
        let at = self.at;
        self.edit_task(id, |task| {
            task.addresses = addresses.clone();
            task.status = TaskStatus {
                state: TaskState::Pending,
                at,
                ..TaskStatus::default()
            };
        });
        Ok(())
    }

    fn assign_task(&mut self, id: TaskId, node: NodeId) -> Result<(), Skip> {
        let task = self.task(id)?;
        ensure(
            task.status.state == TaskState::Pending && task.is_wanted(),
            "the task is not pending",
        )?;

        let row = self
            .state
            .nodes
            .get(&node)
            .filter(|node| node.is_ready() && node.availability == Availability::Active)
            .ok_or(Skip("the node accepts no tasks"))?;

        let template = self
            .state
            .expanded_template(task, Some(row))
            .map_err(|_| Skip("the values of placeholders are too long"))?;
        for name in template.volumes() {
            let volume = self
                .state
                .volume_named(name)
                .ok_or(Skip("a volume was removed"))?;
            ensure(
                volume.node.is_none_or(|holder| holder == node),
                "a volume is on another node",
            )?;
            ensure(volume.accepts_tasks(), "a volume is moving")?;
            ensure(
                self.state.refusal_of_mount(task.service, volume).is_none(),
                "a volume belongs to another stack",
            )?;
        }
        ensure(
            self.state.missing_file(&template).is_none(),
            "a secret or config was removed",
        )?;

        let is_shared = Arc::ptr_eq(&template, self.state.template(task));
        self.note_mounts(task.service, &template);
        self.set_copies_of_mounts(&template);
        self.resize_volumes(&template);

        let at = self.at;
        self.edit_task(id, |task| {
            task.node = Some(node);
            if !is_shared {
                task.own_template = Some(template);
            }
            task.status = TaskStatus {
                state: TaskState::Assigned,
                at,
                ..TaskStatus::default()
            };
        });
        Ok(())
    }

    fn set_desired(&mut self, id: TaskId, desired: TaskState) -> Result<(), Skip> {
        let task = self.task(id)?;
        ensure(
            desired > task.desired,
            "the task has this desired state or a later one",
        )?;

        let index = self.index;
        self.edit_task(id, |task| {
            task.desired = desired;
            task.desired_at = index;
        });
        Ok(())
    }

    fn set_observed(&mut self, id: TaskId, status: &TaskStatus) -> Result<(), Skip> {
        let task = self.task(id)?;
        let has_agent = task
            .node
            .is_some_and(|node| self.state.nodes.contains_key(&node));
        ensure(!has_agent, "an agent reports the state of the task")?;
        ensure(
            self.observe(id, status),
            "the task has this state or a later one",
        )
    }

    fn set_waiting(&mut self, id: TaskId, reason: &str) -> Result<(), Skip> {
        let task = self.task(id)?;
        ensure(
            task.status.state < TaskState::Assigned,
            "the task no longer waits",
        )?;
        ensure(
            task.status.message != reason,
            "the task already has this reason",
        )?;

        self.edit_task(id, |task| task.status.message = reason.to_owned());
        Ok(())
    }

    pub(super) fn set_destination(&mut self, id: TaskId, node: Option<NodeId>) -> Result<(), Skip> {
        let task = self.task(id)?;
        ensure(task.destination != node, "the task has this destination")?;
        ensure(
            node.is_none() || (task.is_running() && task.node != node),
            "the task does not run on another node",
        )?;

        let index = self.index;
        self.edit_task(id, |task| {
            if node.is_none() && task.is_live() {
                task.stayed = Some(index);
            }
            task.destination = node;
        });
        Ok(())
    }

    fn remove_task(&mut self, id: TaskId) -> Result<(), Skip> {
        let task = self.task(id)?;
        let has_ended = !task.occupies_node() && !task.is_live();
        ensure(
            has_ended || self.state.is_abandoned(task),
            "the task may run",
        )?;

        let (service, template_version) = (task.service, task.template_version);
        self.remove(RowKey::Task(id));
        self.forget_template(service, template_version);
        Ok(())
    }

    fn forget_service(&mut self, id: ServiceId) -> Result<(), Skip> {
        let service = self.service(id)?;
        ensure(service.removing, "the service is not being removed")?;
        ensure(
            self.state.tasks_of_service(id).next().is_none(),
            "the service has tasks",
        )?;

        let template_version = service.template_version;
        self.remove(RowKey::Service(id));
        self.forget_template(id, template_version);
        Ok(())
    }

    pub(super) fn bind_volume(&mut self, id: VolumeId, node: NodeId) -> Result<(), Skip> {
        let volume = self
            .state
            .volumes
            .get(&id)
            .ok_or(Skip("the volume was removed"))?;
        ensure(volume.node.is_none(), "the volume is bound to a node")?;
        ensure(self.state.nodes.contains_key(&node), "the node was removed")?;

        self.edit_volume(id, |volume| volume.node = Some(node));
        self.start_copies(id);
        Ok(())
    }

    fn set_update(
        &mut self,
        id: ServiceId,
        version: Index,
        update: &UpdateProgress,
    ) -> Result<(), Skip> {
        let template_version = self.service_at(id, version)?.template_version;
        // An update with 0 replicas completes without a task that could fail.
        let has_run = self
            .state
            .tasks_of_service(id)
            .any(|task| task.template_version == template_version);
        self.edit_service(id, |service| {
            service.update = Some(update.clone());
            if update.state.is_complete() && has_run {
                service.proven = None;
            }
        });
        Ok(())
    }

    fn task(&self, id: TaskId) -> Result<&Task, Skip> {
        let task = self.state.tasks.get(&id);
        task.map(|task| &**task).ok_or(Skip("the task was removed"))
    }

    fn service(&self, id: ServiceId) -> Result<&Service, Skip> {
        let service = self.state.services.get(&id);
        service
            .map(|service| &**service)
            .ok_or(Skip("the service was removed"))
    }

    /// Returns the service if it still has this version and is not being removed.
    pub(super) fn service_at(&self, id: ServiceId, version: Index) -> Result<&Service, Skip> {
        let service = self.service(id)?;
        ensure(
            service.version == version && !service.removing,
            "the service has changed",
        )?;
        Ok(service)
    }

    /// Checks that each address is in a range of its network, and that no other task or service
    /// has it.
    fn ensure_free(
        &self,
        holder: Holder,
        addresses: &BTreeMap<NetworkId, Ipv4Addr>,
    ) -> Result<(), Skip> {
        for (network, address) in addresses {
            let mut ranges = self.state.address_ranges(*network);
            ensure(
                ranges.any(|range| range.contains(address)),
                "the network was removed",
            )?;

            let current = self.state.holder(*network, *address);
            ensure(
                current.is_none_or(|current| current == holder),
                "an address is in use",
            )?;
        }
        Ok(())
    }

    /// Records the last allocated address of each network.
    fn advance_cursors(&mut self, addresses: &BTreeMap<NetworkId, Ipv4Addr>) {
        for (network, address) in addresses {
            self.edit_network(*network, |network| network.cursor = Some(*address));
        }
    }
}

pub(super) fn ensure(holds: bool, otherwise: &'static str) -> Result<(), Skip> {
    if holds { Ok(()) } else { Err(Skip(otherwise)) }
}
