//! Commits the commands of handlers, with the check of the caller's grants and an entry in the audit log.
use axum::Json;
use minicloud_client::types::Changed;
use minicloud_core::command::{Applied, Command, Rejection};
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_consensus::limits::PROPOSE_TIMEOUT;
use tokio::time::timeout;

use super::Context;
use super::error::ApiError;

/// A command, and what the handler needs for its response.
pub(super) type Decision<T> = Result<(Command, T), ApiError>;

impl Context {
    /// Commits the command that `decide` derives from the current state. That is what [`super::Shared::read`] and
    /// [`Context::change`] do, but the leader saves a round of the managers.
    ///
    /// `decide` can run several times, and must change nothing. A command whose version is outdated is derived again,
    /// until it has been tried `tries_max` times.
    pub(super) async fn decide<T, F: Future<Output = Decision<T>>>(
        &self,
        tries_max: usize,
        decide: impl Fn(ClusterState) -> F,
    ) -> Result<(Applied, T), ApiError> {
        let cluster = self.cluster()?;
        let mut tries = 1;

        if let Some((state, read)) = cluster.read_unconfirmed().await
            && let Ok((command, more)) = decide(state).await
            && let Ok(command) = self.checked(&cluster, command)
        {
            match cluster.propose_confirming(read, command).await {
                Ok(Some(applied)) => return Ok((applied, more)),
                Ok(None) => {}
                Err(error) if is_stale(&error) && tries < tries_max => tries += 1,
                Err(error) => return Err(error.into()),
            }
        }

        // Only a current state can justify a refusal.
        self.refusal.lock().take();
        loop {
            let (command, more) = decide(cluster.read().await?).await?;
            match self.try_change(command).await {
                Ok(applied) => return Ok((applied, more)),
                Err(error) if is_stale(&error) && tries < tries_max => tries += 1,
                Err(error) => return Err(error.into()),
            }
        }
    }

    /// Like [`Context::decide`], for a handler that has nothing to add to the response.
    pub(super) async fn commit_from(
        &self,
        decide: impl Fn(&ClusterState) -> Result<Command, ApiError>,
    ) -> Result<Json<Changed>, ApiError> {
        let decide = |state| std::future::ready(decide(&state).map(|command| (command, ())));
        let (applied, ()) = self.decide(1, decide).await?;
        Ok(changed(&applied))
    }

    /// Commits a command. Returns when the state of this node contains the change.
    pub(super) async fn change(&self, command: Command) -> Result<Applied, ApiError> {
        self.cluster()?;
        Ok(self.try_change(command).await?)
    }

    /// Commits a command, for a handler that has nothing to add to the response.
    pub(super) async fn commit(&self, command: Command) -> Result<Json<Changed>, ApiError> {
        Ok(changed(&self.change(command).await?))
    }

    /// Commits a command like [`Context::change`], for callers that examine the error.
    pub(super) async fn try_change(&self, command: Command) -> Result<Applied, ProposeError> {
        let cluster = self
            .cluster
            .get()
            .ok_or_else(|| ProposeError::Unavailable("this node is a worker".into()))?;
        let applied = cluster.propose(self.checked(&cluster, command)?).await?;

        // The change is committed, even if this node is slow and its state does not contain it yet.
        let _ = timeout(PROPOSE_TIMEOUT, cluster.wait_applied(applied.index)).await;
        Ok(applied)
    }

    /// Returns the command with its entry for the audit log, if the caller may give it.
    fn checked(&self, cluster: &Cluster, command: Command) -> Result<Command, Rejection> {
        // This state is at least as new as that from which the handler has made the command.
        let state = cluster.state();
        if let Some(Err(reason)) = self.limits().map(|grants| grants.check(&state, &command)) {
            self.refuse(reason.clone());
            return Err(Rejection::Invalid(reason));
        }
        Ok(self.audited(&state, command))
    }
}

fn is_stale(error: &ProposeError) -> bool {
    matches!(error, ProposeError::Rejected(Rejection::Stale(_)))
}

fn changed(applied: &Applied) -> Json<Changed> {
    Json(Changed {
        index: applied.index,
        warnings: Vec::new(),
    })
}
