//! The rows of the state, as the storage and snapshots contain them.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{
    Answer, Cluster, ClusterState, File, Network, Node, Service, SharedTemplate, Task, Volume,
};
use crate::access::{AuditEntry, AuditOutcome, ObjectKey, Ownership, Sso, User};
use crate::certificate::Certificate;
use crate::deployment::Deployment;
use crate::id::{
    CertificateId, DeploymentId, FileId, Index, NetworkId, NodeId, PreviewId, RequestKey,
    ServiceId, SessionId, TaskId, UserId, VolumeId,
};
use crate::monitoring::Session;
use crate::preview::{Preview, PreviewSettings};

/// The key of a row, in the storage and in snapshots. `apply_entry` returns the keys of the rows that it
/// changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub enum RecordKey {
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
pub enum Record {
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

impl Record {
    pub fn key(&self) -> RecordKey {
        match self {
            Record::Cluster(_) => RecordKey::Cluster,
            Record::Node(row) => RecordKey::Node(row.id),
            Record::Service(row) => RecordKey::Service(row.id),
            Record::Task(row) => RecordKey::Task(row.id),
            Record::Network(row) => RecordKey::Network(row.id),
            Record::Volume(row) => RecordKey::Volume(row.id),
            Record::Answer(row) => RecordKey::Answer(row.key),
            Record::File(row) => RecordKey::File(row.id),
            Record::Certificate(row) => RecordKey::Certificate(row.id),
            Record::Deployment(row) => RecordKey::Deployment(row.id),
            Record::Session(row) => RecordKey::Session(row.id),
            Record::Ownership(row) => RecordKey::Ownership(row.object),
            Record::Preview(row) => RecordKey::Preview(row.id),
            Record::PreviewSettings(_) => RecordKey::PreviewSettings,
            Record::Sso(_) => RecordKey::Sso,
            Record::User(row) => RecordKey::User(row.id),
            Record::Audit(row) => RecordKey::Audit(row.outcome, row.index),
            Record::Template(row) => RecordKey::Template(row.service, row.version),
        }
    }
}

impl ClusterState {
    /// Returns the row with this key, or `None` if it does not exist.
    pub fn record(&self, key: RecordKey) -> Option<Record> {
        match key {
            RecordKey::Cluster => self.cluster.clone().map(Record::Cluster),
            RecordKey::Node(id) => self.nodes.get(&id).cloned().map(Record::Node),
            RecordKey::Service(id) => self.services.get(&id).cloned().map(Record::Service),
            RecordKey::Task(id) => self.tasks.get(&id).cloned().map(Record::Task),
            RecordKey::Network(id) => self.networks.get(&id).cloned().map(Record::Network),
            RecordKey::Volume(id) => self.volumes.get(&id).cloned().map(Record::Volume),
            RecordKey::Answer(key) => self.answers.get(&key).cloned().map(Record::Answer),
            RecordKey::File(id) => self.files.get(&id).cloned().map(Record::File),
            RecordKey::Certificate(id) => {
                self.certificates.get(&id).cloned().map(Record::Certificate)
            }
            RecordKey::Deployment(id) => self.deployments.get(&id).cloned().map(Record::Deployment),
            RecordKey::Session(id) => self.sessions.get(&id).cloned().map(Record::Session),
            RecordKey::Ownership(key) => self.owners.rows.get(&key).cloned().map(Record::Ownership),
            RecordKey::Preview(id) => self.preview(id).cloned().map(Record::Preview),
            RecordKey::PreviewSettings => {
                self.previews.settings.clone().map(Record::PreviewSettings)
            }
            RecordKey::Sso => self.sso.clone().map(Record::Sso),
            RecordKey::User(id) => self.users.get(&id).cloned().map(Record::User),
            RecordKey::Audit(outcome, index) => self
                .audit
                .of(outcome)
                .get(&index)
                .cloned()
                .map(Record::Audit),
            RecordKey::Template(service, version) => {
                let row = self.templates.get(&(service, version));
                row.cloned().map(Record::Template)
            }
        }
    }

    /// Returns all rows in the order of their keys.
    pub fn records(&self) -> impl Iterator<Item = (RecordKey, Record)> + '_ {
        let cluster = self.cluster.iter().cloned().map(Record::Cluster);
        let nodes = self.nodes.values().cloned().map(Record::Node);
        let services = self.services.values().cloned().map(Record::Service);
        let tasks = self.tasks.values().cloned().map(Record::Task);
        let networks = self.networks.values().cloned().map(Record::Network);
        let volumes = self.volumes.values().cloned().map(Record::Volume);
        let answers = self.answers.values().cloned().map(Record::Answer);
        let files = self.files.values().cloned().map(Record::File);
        let templates = self.templates.values().cloned().map(Record::Template);
        let certificates = self.certificates.values().cloned().map(Record::Certificate);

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
            .chain(self.users.values().cloned().map(Record::User))
            .chain(self.audit_entries().cloned().map(Record::Audit))
            .chain(self.sessions.values().cloned().map(Record::Session))
            .chain(self.deployments().cloned().map(Record::Deployment))
            .chain(self.owners.rows.values().cloned().map(Record::Ownership))
            .chain(self.previews().cloned().map(Record::Preview))
            .chain(self.previews.settings.clone().map(Record::PreviewSettings))
            .chain(self.sso.clone().map(Record::Sso));
        rows.map(|row| (row.key(), row))
    }

    /// Writes a stored row, to load the state. Entries of the log are applied with `apply_entry` instead.
    pub fn put_record(&mut self, row: Record) {
        match row {
            Record::Cluster(row) => self.cluster = Some(row),
            Record::Node(row) => {
                let old = self.nodes.insert(row.id, Arc::clone(&row));
                self.lookup.node(old.as_deref(), Some(&row));
            }
            Record::Service(row) => {
                let old = self.services.insert(row.id, Arc::clone(&row));
                self.lookup.service(old.as_deref(), Some(&row));
            }
            Record::Task(row) => {
                let old = self.tasks.insert(row.id, Arc::clone(&row));
                self.lookup.task(old.as_deref(), Some(&row));
            }
            Record::Network(row) => drop(self.networks.insert(row.id, row)),
            Record::Volume(row) => {
                let old = self.volumes.insert(row.id, Arc::clone(&row));
                self.lookup.volume(old.as_deref(), Some(&row));
            }
            Record::File(row) => drop(self.files.insert(row.id, row)),
            Record::Certificate(row) => drop(self.certificates.insert(row.id, row)),
            Record::Deployment(row) => drop(self.deployments.insert(row.id, row)),
            Record::Session(row) => drop(self.sessions.insert(row.id, row)),
            Record::Ownership(row) => self.owners.put(row),
            Record::Preview(row) => self.previews.put(row),
            Record::PreviewSettings(row) => self.previews.settings = Some(row),
            Record::Sso(row) => self.sso = Some(row),
            Record::User(row) => drop(self.users.insert(row.id, row)),
            Record::Audit(row) => drop(self.audit.of_mut(row.outcome).insert(row.index, row)),
            Record::Template(row) => {
                drop(self.templates.insert((row.service, row.version), row));
            }
            Record::Answer(row) => {
                let old = self.answers.insert(row.key, Arc::clone(&row));
                self.lookup.answer(old.as_deref(), Some(&row));
            }
        }
    }

    /// Removes a row if it exists.
    pub fn remove_record(&mut self, key: RecordKey) {
        match key {
            RecordKey::Cluster => self.cluster = None,
            RecordKey::Node(id) => {
                let old = self.nodes.remove(&id);
                self.lookup.node(old.as_deref(), None);
            }
            RecordKey::Service(id) => {
                let old = self.services.remove(&id);
                self.lookup.service(old.as_deref(), None);
            }
            RecordKey::Task(id) => {
                let old = self.tasks.remove(&id);
                self.lookup.task(old.as_deref(), None);
            }
            RecordKey::Network(id) => drop(self.networks.remove(&id)),
            RecordKey::Volume(id) => {
                let old = self.volumes.remove(&id);
                self.lookup.volume(old.as_deref(), None);
            }
            RecordKey::File(id) => drop(self.files.remove(&id)),
            RecordKey::Certificate(id) => drop(self.certificates.remove(&id)),
            RecordKey::Deployment(id) => drop(self.deployments.remove(&id)),
            RecordKey::Session(id) => drop(self.sessions.remove(&id)),
            RecordKey::Ownership(key) => self.owners.remove(key),
            RecordKey::Preview(id) => self.previews.remove(id),
            RecordKey::PreviewSettings => self.previews.settings = None,
            RecordKey::Sso => self.sso = None,
            RecordKey::User(id) => drop(self.users.remove(&id)),
            RecordKey::Audit(outcome, index) => drop(self.audit.of_mut(outcome).remove(&index)),
            RecordKey::Template(service, version) => {
                drop(self.templates.remove(&(service, version)));
            }
            RecordKey::Answer(key) => {
                let old = self.answers.remove(&key);
                self.lookup.answer(old.as_deref(), None);
            }
        }
    }
}
