//! The rows of the state, as the storage and snapshots contain them.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{
    Answer, Cluster, ClusterState, File, Network, Node, Service, SharedTemplate, Task, Volume,
};
use crate::access::{AuditEntry, AuditOutcome, ObjectKey, Ownership, Session, Sso, User};
use crate::certificate::Certificate;
use crate::deployment::Deployment;
use crate::id::{
    CertificateId, DeploymentId, FileId, Index, NetworkId, NodeId, PreviewId, RequestKey,
    ServiceId, SessionId, TaskId, UserId, VolumeId,
};
use crate::preview::{Preview, PreviewSettings};

/// The key of a row, in the storage and in snapshots. `apply` returns the keys of the rows that it
/// changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RowKey {
    Cluster,
    Node(NodeId),
    Service(ServiceId),
    Task(TaskId),
    Network(NetworkId),
    Volume(VolumeId),
    Answer(RequestKey),
    File(FileId),
    Template(ServiceId, Index),
    Certificate(CertificateId),
    User(UserId),
    Audit(AuditOutcome, Index),
    Session(SessionId),
    Deployment(DeploymentId),
    Ownership(ObjectKey),
    Preview(PreviewId),
    PreviewSettings,
    Sso,
}

/// The value of a row.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Row {
    Cluster(Arc<Cluster>),
    Node(Arc<Node>),
    Service(Arc<Service>),
    Task(Arc<Task>),
    Network(Arc<Network>),
    Volume(Arc<Volume>),
    Answer(Arc<Answer>),
    File(Arc<File>),
    Template(Arc<SharedTemplate>),
    Certificate(Arc<Certificate>),
    User(Arc<User>),
    Audit(Arc<AuditEntry>),
    Session(Arc<Session>),
    Deployment(Arc<Deployment>),
    Ownership(Arc<Ownership>),
    Preview(Arc<Preview>),
    PreviewSettings(Arc<PreviewSettings>),
    Sso(Arc<Sso>),
}

impl Row {
    pub fn key(&self) -> RowKey {
        match self {
            Row::Cluster(_) => RowKey::Cluster,
            Row::Node(row) => RowKey::Node(row.id),
            Row::Service(row) => RowKey::Service(row.id),
            Row::Task(row) => RowKey::Task(row.id),
            Row::Network(row) => RowKey::Network(row.id),
            Row::Volume(row) => RowKey::Volume(row.id),
            Row::Answer(row) => RowKey::Answer(row.key),
            Row::File(row) => RowKey::File(row.id),
            Row::Certificate(row) => RowKey::Certificate(row.id),
            Row::Deployment(row) => RowKey::Deployment(row.id),
            Row::Session(row) => RowKey::Session(row.id),
            Row::Ownership(row) => RowKey::Ownership(row.object),
            Row::Preview(row) => RowKey::Preview(row.id),
            Row::PreviewSettings(_) => RowKey::PreviewSettings,
            Row::Sso(_) => RowKey::Sso,
            Row::User(row) => RowKey::User(row.id),
            Row::Audit(row) => RowKey::Audit(row.outcome, row.index),
            Row::Template(row) => RowKey::Template(row.service, row.version),
        }
    }
}

impl ClusterState {
    /// Returns the row with this key, or `None` if it does not exist.
    pub fn row(&self, key: RowKey) -> Option<Row> {
        match key {
            RowKey::Cluster => self.cluster.clone().map(Row::Cluster),
            RowKey::Node(id) => self.nodes.get(&id).cloned().map(Row::Node),
            RowKey::Service(id) => self.services.get(&id).cloned().map(Row::Service),
            RowKey::Task(id) => self.tasks.get(&id).cloned().map(Row::Task),
            RowKey::Network(id) => self.networks.get(&id).cloned().map(Row::Network),
            RowKey::Volume(id) => self.volumes.get(&id).cloned().map(Row::Volume),
            RowKey::Answer(key) => self.answers.get(&key).cloned().map(Row::Answer),
            RowKey::File(id) => self.files.get(&id).cloned().map(Row::File),
            RowKey::Certificate(id) => self.certificates.get(&id).cloned().map(Row::Certificate),
            RowKey::Deployment(id) => self.deployments.get(&id).cloned().map(Row::Deployment),
            RowKey::Session(id) => self.sessions.get(&id).cloned().map(Row::Session),
            RowKey::Ownership(key) => self.owners.rows.get(&key).cloned().map(Row::Ownership),
            RowKey::Preview(id) => self.preview(id).cloned().map(Row::Preview),
            RowKey::PreviewSettings => self.previews.settings.clone().map(Row::PreviewSettings),
            RowKey::Sso => self.sso.clone().map(Row::Sso),
            RowKey::User(id) => self.users.get(&id).cloned().map(Row::User),
            RowKey::Audit(outcome, index) => {
                self.audit.of(outcome).get(&index).cloned().map(Row::Audit)
            }
            RowKey::Template(service, version) => {
                let row = self.templates.get(&(service, version));
                row.cloned().map(Row::Template)
            }
        }
    }

    /// Returns all rows in the order of their keys.
    pub fn rows(&self) -> impl Iterator<Item = (RowKey, Row)> + '_ {
        let cluster = self.cluster.iter().cloned().map(Row::Cluster);
        let nodes = self.nodes.values().cloned().map(Row::Node);
        let services = self.services.values().cloned().map(Row::Service);
        let tasks = self.tasks.values().cloned().map(Row::Task);
        let networks = self.networks.values().cloned().map(Row::Network);
        let volumes = self.volumes.values().cloned().map(Row::Volume);
        let answers = self.answers.values().cloned().map(Row::Answer);
        let files = self.files.values().cloned().map(Row::File);
        let templates = self.templates.values().cloned().map(Row::Template);
        let certificates = self.certificates.values().cloned().map(Row::Certificate);

        let rows = cluster
            .chain(nodes)
            .chain(services)
            .chain(tasks)
            .chain(networks)
            .chain(volumes)
            .chain(answers)
            .chain(files)
            .chain(templates)
            .chain(certificates)
            .chain(self.users.values().cloned().map(Row::User))
            .chain(self.audit_entries().cloned().map(Row::Audit))
            .chain(self.sessions.values().cloned().map(Row::Session))
            .chain(self.deployments().cloned().map(Row::Deployment))
            .chain(self.owners.rows.values().cloned().map(Row::Ownership))
            .chain(self.previews().cloned().map(Row::Preview))
            .chain(self.previews.settings.clone().map(Row::PreviewSettings))
            .chain(self.sso.clone().map(Row::Sso));
        rows.map(|row| (row.key(), row))
    }

    /// Writes a stored row, to load the state. Entries of the log are applied with `apply` instead.
    pub fn put_row(&mut self, row: Row) {
        match row {
            Row::Cluster(row) => self.cluster = Some(row),
            Row::Node(row) => {
                let old = self.nodes.insert(row.id, Arc::clone(&row));
                self.lookup.node(old.as_deref(), Some(&row));
            }
            Row::Service(row) => {
                let old = self.services.insert(row.id, Arc::clone(&row));
                self.lookup.service(old.as_deref(), Some(&row));
            }
            Row::Task(row) => {
                let old = self.tasks.insert(row.id, Arc::clone(&row));
                self.lookup.task(old.as_deref(), Some(&row));
            }
            Row::Network(row) => drop(self.networks.insert(row.id, row)),
            Row::Volume(row) => {
                let old = self.volumes.insert(row.id, Arc::clone(&row));
                self.lookup.volume(old.as_deref(), Some(&row));
            }
            Row::File(row) => drop(self.files.insert(row.id, row)),
            Row::Certificate(row) => drop(self.certificates.insert(row.id, row)),
            Row::Deployment(row) => drop(self.deployments.insert(row.id, row)),
            Row::Session(row) => drop(self.sessions.insert(row.id, row)),
            Row::Ownership(row) => self.owners.put(row),
            Row::Preview(row) => self.previews.put(row),
            Row::PreviewSettings(row) => self.previews.settings = Some(row),
            Row::Sso(row) => self.sso = Some(row),
            Row::User(row) => drop(self.users.insert(row.id, row)),
            Row::Audit(row) => drop(self.audit.of_mut(row.outcome).insert(row.index, row)),
            Row::Template(row) => {
                drop(self.templates.insert((row.service, row.version), row));
            }
            Row::Answer(row) => {
                let old = self.answers.insert(row.key, Arc::clone(&row));
                self.lookup.answer(old.as_deref(), Some(&row));
            }
        }
    }

    /// Removes a row if it exists.
    pub fn remove_row(&mut self, key: RowKey) {
        match key {
            RowKey::Cluster => self.cluster = None,
            RowKey::Node(id) => {
                let old = self.nodes.remove(&id);
                self.lookup.node(old.as_deref(), None);
            }
            RowKey::Service(id) => {
                let old = self.services.remove(&id);
                self.lookup.service(old.as_deref(), None);
            }
            RowKey::Task(id) => {
                let old = self.tasks.remove(&id);
                self.lookup.task(old.as_deref(), None);
            }
            RowKey::Network(id) => drop(self.networks.remove(&id)),
            RowKey::Volume(id) => {
                let old = self.volumes.remove(&id);
                self.lookup.volume(old.as_deref(), None);
            }
            RowKey::File(id) => drop(self.files.remove(&id)),
            RowKey::Certificate(id) => drop(self.certificates.remove(&id)),
            RowKey::Deployment(id) => drop(self.deployments.remove(&id)),
            RowKey::Session(id) => drop(self.sessions.remove(&id)),
            RowKey::Ownership(key) => self.owners.remove(key),
            RowKey::Preview(id) => self.previews.remove(id),
            RowKey::PreviewSettings => self.previews.settings = None,
            RowKey::Sso => self.sso = None,
            RowKey::User(id) => drop(self.users.remove(&id)),
            RowKey::Audit(outcome, index) => drop(self.audit.of_mut(outcome).remove(&index)),
            RowKey::Template(service, version) => {
                drop(self.templates.remove(&(service, version)));
            }
            RowKey::Answer(key) => {
                let old = self.answers.remove(&key);
                self.lookup.answer(old.as_deref(), None);
            }
        }
    }
}
