//! Events: what has changed in the cluster, derived from the difference between two states.
//!
//! A manager calls [`between`] for each entry of the log that it applies. Every manager derives the
//! same events, so the index of the entry and a number identify an event. Events are not stored.
//! `minicloud events` shows them.
mod automation;
mod certificate;
mod changes;
mod copies;
mod deployment;

use std::borrow::Cow;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::id::Index;
use crate::state::{ClusterState, RowKey};
use crate::time::Timestamp;

/// A change in the cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Event {
    /// The index of the log entry that caused the event.
    pub index: Index,
    /// The position among the events of this entry.
    pub number: u32,
    /// The time of the entry, by the clock of the node that proposed it.
    pub at_ms: Timestamp,
    #[serde(rename = "type")]
    pub subject: Subject,
    /// The action, such as `created`, `scaled`, `running` or `drained`. The module `changes` lists
    /// all of them.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub action: Cow<'static, str>,
    /// The id of the service, task, node and so on.
    pub id: String,
    pub name: String,
    /// The name of the service, for events of services and tasks.
    #[serde(default)]
    pub service: Option<String>,
    /// The hostname of the node, for events of nodes, tasks and volumes.
    #[serde(default)]
    pub node: Option<String>,
    /// What changed or what is wrong. It can be empty.
    #[serde(default)]
    pub detail: String,
}

/// The kind of object that an event belongs to.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, strum::Display,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum Subject {
    Cluster,
    Node,
    Service,
    Task,
    Network,
    Volume,
    Secret,
    Config,
    Certificate,
}

impl Subject {
    pub const ALL: [Subject; 9] = [
        Subject::Cluster,
        Subject::Node,
        Subject::Service,
        Subject::Task,
        Subject::Network,
        Subject::Volume,
        Subject::Secret,
        Subject::Config,
        Subject::Certificate,
    ];
}

/// Returns the events between two states. `touched` contains the rows that may differ, and `at` is
/// the time of the change.
pub fn between(
    before: &ClusterState,
    after: &ClusterState,
    touched: &[RowKey],
    at: Timestamp,
) -> Vec<Event> {
    let mut recorder = Recorder {
        before,
        after,
        at,
        events: Vec::new(),
    };
    for key in touched {
        recorder.row(*key);
    }
    recorder.events
}

/// Collects the events between two states.
struct Recorder<'a> {
    before: &'a ClusterState,
    after: &'a ClusterState,
    at: Timestamp,
    events: Vec<Event>,
}

impl Recorder<'_> {
    /// Adds an event. The caller can set the remaining fields of the returned event.
    fn add(
        &mut self,
        subject: Subject,
        action: impl Into<Cow<'static, str>>,
        id: impl fmt::Display,
        name: &str,
    ) -> &mut Event {
        let number = u32::try_from(self.events.len()).unwrap_or(u32::MAX);
        self.events.push(Event {
            index: self.after.index,
            number,
            at_ms: self.at,
            subject,
            action: action.into(),
            id: id.to_string(),
            name: name.to_owned(),
            service: None,
            node: None,
            detail: String::new(),
        });
        self.events
            .last_mut()
            .expect("the event was added in the previous statement")
    }
}
