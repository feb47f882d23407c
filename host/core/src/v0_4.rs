//! The closed types of version 0.4 that have an open successor, and the functions that use them. Programs that
//! were written against 0.4 use them. They leave out newer kinds of rows.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::{AuditEntry, AuditOutcome, User};
use crate::certificate::Certificate;
use crate::command::{Outcome, Request};
use crate::event::{self, Event};
use crate::id::{
    CertificateId, FileId, Index, NetworkId, NodeId, RequestKey, ServiceId, SessionId, TaskId,
    UserId, VolumeId,
};
use crate::monitoring::Session;
use crate::state::{
    Answer, Cluster, ClusterState, File, Network, Node, Record, RecordKey, Service, SharedTemplate,
    Task, Volume,
};
use crate::time::Timestamp;

/// [`RecordKey`] succeeds this type, with the same encoding.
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
}

/// [`Record`] succeeds this type, with the same encoding.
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
}

/// Converts between a closed enum and its successor.
macro_rules! successor {
    ($old:ident => $new:ident: $($variant:ident $(($($field:ident),*))?),*) => {
        impl From<$old> for $new {
            fn from(old: $old) -> $new {
                match old {
                    $($old::$variant $(($($field),*))? => $new::$variant $(($($field),*))?,)*
                }
            }
        }

        impl $old {
            fn of(new: $new) -> Option<$old> {
                match new {
                    $($new::$variant $(($($field),*))? => Some($old::$variant $(($($field),*))?),)*
                    _ => None,
                }
            }
        }
    };
}

successor!(Row => Record: Cluster(row), Node(row), Service(row), Task(row), Network(row), Volume(row),
    Answer(row), File(row), Template(row), Certificate(row), User(row), Audit(row), Session(row));
successor!(RowKey => RecordKey: Cluster, Node(id), Service(id), Task(id), Network(id), Volume(id), Answer(key),
    File(id), Template(service, version), Certificate(id), User(id), Audit(outcome, index), Session(id));

impl Row {
    pub fn key(&self) -> RowKey {
        RowKey::of(Record::from(self.clone()).key()).expect("a row of 0.4 has a key of 0.4")
    }
}

impl ClusterState {
    pub fn apply(&mut self, index: Index, request: &Request) -> (Outcome, Vec<RowKey>) {
        let (outcome, touched) = self.apply_entry(index, request);
        (
            outcome,
            touched.into_iter().filter_map(RowKey::of).collect(),
        )
    }

    pub fn row(&self, key: RowKey) -> Option<Row> {
        self.record(key.into()).and_then(Row::of)
    }

    pub fn rows(&self) -> impl Iterator<Item = (RowKey, Row)> + '_ {
        self.records()
            .filter_map(|(key, row)| RowKey::of(key).zip(Row::of(row)))
    }

    pub fn put_row(&mut self, row: Row) {
        self.put_record(row.into());
    }

    pub fn remove_row(&mut self, key: RowKey) {
        self.remove_record(key.into());
    }
}

pub fn events(
    before: &ClusterState,
    after: &ClusterState,
    touched: &[RowKey],
    at: Timestamp,
) -> Vec<Event> {
    let touched = Vec::from_iter(touched.iter().copied().map(RecordKey::from));
    event::between(before, after, &touched, at)
}
