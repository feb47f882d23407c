//! Writes the audit log. A command carries its entry with it. Other changes and refusals get an entry
//! afterwards, which is lost if the cluster has no leader. The log of the node has them either way.
use minicloud_core::access::{AccessCommand, AuditEntry, AuditOutcome};
use minicloud_core::command::Command;
use minicloud_core::state::ClusterState;
use minicloud_core::version::ClusterVersion;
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
        if state.cluster_version() < ClusterVersion::V0_4 {
            return command;
        }

        let entry = self.signed(state, AuditEntry::of(state, &command));
        let command = Some(command);
        AccessCommand::Audit { entry, command }.into()
    }

    /// Records a change that is no command, or that someone has got confidential data.
    pub(in crate::api) async fn record(&self, action: &str, object: &str) {
        let mut entry = AuditEntry::default();
        (entry.action, entry.object) = (action.to_owned(), object.to_owned());
        self.append(entry).await;
    }

    /// A user who is refused often has to wait. Of strangers, only a sample is recorded.
    pub(super) async fn record_refusal(&self, request: &str, reason: String) {
        {
            let pace = &self.refusal_pace.0;
            let mut last = if matches!(self.caller, Caller::Stranger(_)) {
                let is_due = |last: &Option<Instant>| {
                    last.is_none_or(|last| last.elapsed() >= AUDIT_STRANGER_INTERVAL)
                };
                let Some(last) = self
                    .stranger_pace
                    .0
                    .try_lock()
                    .ok()
                    .filter(|last| is_due(last))
                else {
                    return;
                };
                last
            } else {
                pace.lock().await
            };
            if let Some(last) = *last {
                sleep_until(last + AUDIT_REFUSAL_INTERVAL).await;
            }
            *last = Some(Instant::now());
        }

        let mut entry = AuditEntry::default();
        let (method, path) = request.split_once(' ').unwrap_or_default();
        (entry.action, entry.object) = (method.to_owned(), path.to_owned());
        (entry.outcome, entry.detail) = (AuditOutcome::Refused, reason);
        self.append(entry).await;
    }

    async fn append(&self, entry: AuditEntry) {
        let Some(cluster) = self.cluster.get() else {
            return;
        };
        let state = cluster.state();
        let entry = self.signed(&state, entry);
        info!(entry.user, entry.from, entry.action, entry.object, %entry.outcome, "audit");

        if state.cluster_version() >= ClusterVersion::V0_4 {
            let command = None;
            let command = AccessCommand::Audit { entry, command }.into();
            let proposing = tokio::spawn(async move { cluster.propose(command).await });
            let _ = timeout(AUDIT_WAIT, proposing).await;
        }
    }

    fn signed(&self, state: &ClusterState, mut entry: AuditEntry) -> AuditEntry {
        let (user, from) = match &self.caller {
            Caller::Local => ("(local)", self.hostname.clone()),
            Caller::Worker(node) => ("(local)", node_name(state, Some(*node)).unwrap_or_default()),
            Caller::User(user, address) => (user.name.as_str(), address.ip().to_string()),
            Caller::Stranger(address) => ("(unknown)", address.ip().to_string()),
        };
        (entry.user, entry.from) = (user.to_owned(), from);
        entry.shortened()
    }
}
