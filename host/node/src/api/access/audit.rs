//! Writes the audit log. A command carries its entry with it. Other changes and refusals get an entry
//! afterwards, which is lost if the cluster has no leader. The log of the node has them either way.
use std::time::Duration;

use minicloud_core::access::{AuditEntry, AuditOutcome};
use minicloud_core::command::{AccessCommand, Command};
use minicloud_core::copies::{CopiesCommand, SNAPSHOT_SEPARATOR, replacement_name};
use minicloud_core::state::{ClusterState, Rule};
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep_until, timeout};
use tracing::info;

use super::super::Context;
use super::super::task::node_name;
use super::Caller;
use crate::limits::{AUDIT_REFUSAL_INTERVAL, AUDIT_STRANGER_INTERVAL, AUDIT_WAIT};

/// Keeps refused requests from flooding the replicated log. It has the time of the last entry.
#[derive(Default)]
pub(in crate::api) struct RefusalPace(Mutex<Option<Instant>>);

impl Context {
    /// Returns the command together with its entry, if all managers know the audit log.
    pub(in crate::api) fn audited(&self, state: &ClusterState, command: Command) -> Command {
        if !state.follows(Rule::AuditLog) {
            return command;
        }

        let mut entry = self.signed(state, AuditEntry::of(state, &command));
        if is_snapshot(&command) {
            "volume snapshot create".clone_into(&mut entry.action);
        }
        let command = Some(command);
        AccessCommand::Audit { entry, command }.into()
    }

    /// Records a change that is no command, or that someone has got confidential data.
    pub(in crate::api) async fn record(&self, action: &str, object: &str) {
        let mut entry = AuditEntry::default();
        (entry.action, entry.object) = (action.to_owned(), object.to_owned());
        self.append(self.logged(entry)).await;
    }

    /// A user who is refused often has to wait. Of strangers, only a sample is recorded.
    pub(in crate::api) async fn record_refusal(&self, request: &str, reason: String) {
        let is_stranger = matches!(self.caller, Caller::Stranger(..));
        if is_stranger && !self.stranger_pace.try_turn(AUDIT_STRANGER_INTERVAL) {
            return;
        }

        let mut entry = AuditEntry::default();
        let (method, path) = request.split_once(' ').unwrap_or_default();
        (entry.action, entry.object) = (method.to_owned(), path.to_owned());
        (entry.outcome, entry.detail) = (AuditOutcome::Refused, reason);

        // The client can disconnect while it waits.
        let entry = self.logged(entry);
        if !is_stranger {
            self.refusal_pace.turn(AUDIT_REFUSAL_INTERVAL).await;
        }
        self.append(entry).await;
    }

    /// Signs an entry, and writes it to the log of the node.
    fn logged(&self, entry: AuditEntry) -> AuditEntry {
        let state = self.cluster.get().map(|cluster| cluster.state());
        let entry = self.signed(&state.unwrap_or_default(), entry);
        info!(entry.user, entry.from, entry.action, entry.object, %entry.outcome, "audit");
        entry
    }

    async fn append(&self, entry: AuditEntry) {
        if let Some(cluster) = self.cluster.get()
            && cluster.state().follows(Rule::AuditLog)
        {
            let command = None;
            let command = AccessCommand::Audit { entry, command }.into();
            let proposing = crate::spawn(async move { cluster.propose(command).await });
            let _ = timeout(AUDIT_WAIT, proposing).await;
        }
    }

    fn signed(&self, state: &ClusterState, mut entry: AuditEntry) -> AuditEntry {
        (entry.user, entry.from) = self.signature(state);
        entry.shortened()
    }

    /// Returns the name of the caller, and where the request comes from.
    pub(in crate::api) fn signature(&self, state: &ClusterState) -> (String, String) {
        let (user, from) = match &self.caller {
            Caller::Local => ("(local)", self.hostname.clone()),
            Caller::Worker(node) => ("(local)", node_name(state, Some(*node)).unwrap_or_default()),
            Caller::User(user, address) => (user.name.as_str(), address.ip().to_string()),
            Caller::Stranger(address, name) => (
                name.as_deref().unwrap_or("(unknown)"),
                address.ip().to_string(),
            ),
        };
        (user.to_owned(), from)
    }
}

/// A snapshot, a clone and a restore all begin with the same command.
fn is_snapshot(command: &Command) -> bool {
    let Command::ChangeCopies(CopiesCommand::BeginFill(fill)) = command else {
        return false;
    };
    let parts = fill.name.split_once(SNAPSHOT_SEPARATOR);
    parts.is_some_and(|(volume, _)| fill.name != replacement_name(volume))
}

impl RefusalPace {
    async fn turn(&self, interval: Duration) {
        let mut last = self.0.lock().await;
        if let Some(last) = *last {
            sleep_until(last + interval).await;
        }
        *last = Some(Instant::now());
    }

    fn try_turn(&self, interval: Duration) -> bool {
        let Ok(mut last) = self.0.try_lock() else {
            return false;
        };
        let is_due = last.is_none_or(|last| last.elapsed() >= interval);
        if is_due {
            *last = Some(Instant::now());
        }
        is_due
    }
}
