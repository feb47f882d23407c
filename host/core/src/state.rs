//! The state of the cluster, and `apply`, which is the only function that changes it.
//!
//! The state consists of rows. There is one module per kind of row: `state/network.rs` contains the
//! row of a network and the commands that change it. Nothing here reads a clock, and `plan` decides
//! what to do next. A manager applies the entries of the log, stores the rows that it returns,
//! and loads the state from them after a restart.
use std::sync::Arc;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use crate::access::{Session, User};
use crate::certificate::Certificate;
use crate::command::{Applied, Command, Outcome, Rejection, Request};
use crate::deployment::Deployment;
use crate::id::{
    CertificateId, DeploymentId, FileId, Index, NetworkId, NodeId, RequestKey, ServiceId,
    SessionId, TaskId, UserId, VolumeId,
};
use crate::time::Timestamp;

mod access;
mod automation;
mod certificate;
mod change;
mod cluster;
mod copies;
mod copy_history;
mod deleted_volume;
mod deployment;
mod egress;
mod file;
mod fill;
mod find;
mod founded_stack;
mod http_route;
mod job_slots;
mod lookup;
mod migrate;
mod monitoring;
mod network;
mod node;
mod old_nodes;
mod ownership;
mod preview;
mod restore;
mod row;
mod rules;
mod runs;
mod service;
mod session;
mod sso;
mod stacks;
mod task;
mod template;
mod upgrade;
mod validate;
mod volume;
mod volume_backup;
mod writer;

pub use crate::id::Slot;
pub use crate::spec::{
    Availability, NodeDescription, NodeStatus, Role, UpdateProgress, UpdateState,
};
pub(crate) use change::Skip;
pub use cluster::Cluster;
pub use file::File;
pub(crate) use lookup::Holder;
use network::EGRESS;
pub use network::{INGRESS, Network};
pub use node::Node;
pub use row::{Row, RowKey};
pub use rules::Rule;
pub use service::Service;
pub(crate) use stacks::Owners;
pub use stacks::{Object, StackConflict};
pub use task::Task;
pub use template::SharedTemplate;
pub use template::TooLong;
pub use validate::{Mistake, Setting};
pub use volume::Volume;
pub(crate) use writer::Writer;

/// The state of the cluster. Cloning takes constant time, because clones share their data.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ClusterState {
    /// The index of the last applied entry.
    pub index: Index,
    pub cluster: Option<Arc<Cluster>>,
    pub nodes: OrdMap<NodeId, Arc<Node>>,
    pub services: OrdMap<ServiceId, Arc<Service>>,
    pub tasks: OrdMap<TaskId, Arc<Task>>,
    /// The templates that tasks share, by service and template version.
    pub templates: OrdMap<(ServiceId, Index), Arc<SharedTemplate>>,
    pub networks: OrdMap<NetworkId, Arc<Network>>,
    pub volumes: OrdMap<VolumeId, Arc<Volume>>,
    /// Secrets and configs.
    pub files: OrdMap<FileId, Arc<File>>,
    /// The certificates of HTTP routes.
    pub certificates: OrdMap<CertificateId, Arc<Certificate>>,
    /// The answers to recent requests that had a key. The oldest ones are removed first.
    pub answers: OrdMap<RequestKey, Arc<Answer>>,
    pub users: OrdMap<UserId, Arc<User>>,
    pub(crate) sessions: OrdMap<SessionId, Arc<Session>>,
    pub(crate) deployments: OrdMap<DeploymentId, Arc<Deployment>>,
    pub(crate) previews: preview::Previews,
    pub(crate) sso: Option<Arc<crate::access::Sso>>,
    pub(crate) audit: access::AuditLog,
    pub(crate) owners: crate::state::Owners,
    /// Lookup tables that are derived from the rows and never stored.
    pub(crate) lookup: lookup::Lookup,
}

/// The answer to a request that had a key. It is kept in case the client repeats the request.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Answer {
    /// The key of the request.
    #[serde(default)]
    pub key: RequestKey,
    pub index: Index,
    pub outcome: Outcome,
}

impl ClusterState {
    /// Applies the entry at `index`. Returns the outcome and the keys of the changed rows, which
    /// [`ClusterState::record`] returns.
    ///
    /// An entry that was applied before changes nothing. A repeated request, which has the key of
    /// an earlier one, gets the same answer again. A rejected command changes only the index, and
    /// stores the answer if the request has a key.
    pub fn apply(&mut self, index: Index, request: &Request) -> (Outcome, Vec<RowKey>) {
        let earlier_answer = request.key.and_then(|key| self.answers.get(&key));
        if let Some(answer) = earlier_answer {
            let outcome = answer.outcome.clone();
            self.set_index(index);
            return (outcome, Vec::new());
        }
        if index <= self.index {
            let applied = Applied {
                index,
                node: None,
                skipped: 0,
            };
            return (Ok(applied), Vec::new());
        }

        self.index = index;
        let mut writer = Writer::new(self, index, request.at);
        let outcome = writer.command(&request.command);
        if let Some(key) = request.key {
            writer.record(key, &outcome);
        }
        (outcome, writer.touched())
    }

    /// Returns a clone without the answers and the audit log. Almost every request changes these two, and
    /// must first copy the parts that a clone shares.
    pub fn without_history(&self) -> ClusterState {
        let mut state = self.clone();
        state.answers.clear();
        state.lookup.clear_answers();
        state.audit = access::AuditLog::default();
        state
    }

    /// Applies commands to a copy of the state, and returns the first rejection.
    pub fn rehearse(&self, commands: &[Command]) -> Result<(), Rejection> {
        let mut copy = self.clone();
        let mut writer = Writer::new(&mut copy, self.index, Timestamp::default());
        for command in commands {
            writer.command(command)?;
        }
        Ok(())
    }

    /// Sets the index of the last applied entry. Callers use it for log entries that contain no
    /// request.
    pub fn set_index(&mut self, index: Index) {
        self.index = self.index.max(index);
    }
}

impl Writer<'_> {
    /// Executes a command.
    fn command(&mut self, command: &Command) -> Outcome {
        let mut applied = Applied {
            index: self.index,
            node: None,
            skipped: 0,
        };

        match command {
            Command::CreateCluster(cluster) => self.create_cluster(cluster)?,
            Command::RaiseClusterVersion { version } => self.raise_cluster_version(*version)?,
            Command::ForceNewCluster { manager, epoch } => {
                self.force_new_cluster(*manager, *epoch)?
            }
            Command::RestoreCluster(restored) => {
                applied.node = Some(self.restore_cluster(restored)?);
            }
            Command::RotateJoinSecret { role, secret_hash } => {
                self.rotate_join_secret(*role, secret_hash)?
            }
            Command::UpdateEgress(change) => self.update_egress(change)?,
            Command::UpdateHttps(change) => self.update_https(change)?,
            Command::UpdateRouteClients(change) => self.update_route_clients(change)?,
            Command::ChangeCertificate(change) => self.change_certificate(change)?,
            Command::ChangeAccess(command) => self.change_access(command)?,
            Command::ChangeMonitoring(command) => self.change_monitoring(command)?,
            Command::SetUpgrade(upgrade) => self.set_upgrade(upgrade)?,
            Command::AddNode {
                hostname,
                role,
                availability,
                address,
            } => {
                applied.node = Some(self.add_node(hostname, *role, *availability, *address)?);
            }
            Command::UpdateNode { node, change } => self.update_node(*node, change)?,
            Command::DescribeNode {
                node,
                hostname,
                address,
                description,
            } => {
                self.describe_node(*node, hostname, *address, description)?;
            }
            Command::SetPublicAddresses { node, addresses } => {
                self.set_public_addresses(*node, addresses)?
            }
            Command::SetNodeStatus { nodes } => self.set_node_status(nodes),
            Command::RemoveNode { node, force } => self.remove_node(*node, *force)?,

            Command::CreateNetwork { id, spec } => self.create_network(*id, spec)?,
            Command::RemoveNetwork { id } => self.remove_network(*id)?,
            Command::CreateVolume { id, spec } => self.create_volume(*id, spec)?,
            Command::RemoveVolume { id } => self.remove_volume(*id)?,
            Command::ForgetVolumes { node, volumes } => self.forget_volumes(*node, volumes),
            Command::ChangeCopies(command) => self.change_copies(command)?,

            Command::SetSealKey {
                fingerprint,
                replaces,
            } => self.set_seal_key(fingerprint, *replaces)?,
            Command::CreateFile { id, spec } => self.create_file(*id, spec)?,
            Command::LabelFile { id, labels } => self.label_file(*id, labels)?,
            Command::RemoveFile { id } => self.remove_file(*id)?,

            Command::CreateService { id, spec } => self.create_service(*id, spec)?,
            Command::UpdateService { id, version, spec } => {
                self.update_service(*id, *version, spec)?
            }
            Command::RollbackService { id, version } => self.rollback_service(*id, *version)?,
            Command::ScaleServices { replicas } => self.scale_services(replicas)?,
            Command::RemoveService { id } => self.remove_service(*id)?,
            Command::Automate(command) => self.automate(command)?,

            Command::ReportStatus { node, tasks } => self.report_status(*node, tasks)?,
            Command::ApplyPlan { changes } => applied.skipped = self.apply_plan(changes),
        }

        Ok(applied)
    }
}
