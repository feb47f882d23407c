//! Finds the node that leads a volume, and asks it to work on the data.
use std::io;
use std::sync::Arc;

use minicloud_client::types::ErrorBody;
use minicloud_core::command::Command;
use minicloud_core::copies::CopiesCommand;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, Volume};
use minicloud_node_transport::{BoxStream, frame, memory_stream};
use serde::de::DeserializeOwned;

use super::super::Context;
use super::super::error::ApiError;
use super::super::task::node_name;
use crate::worker::volumes::work::{Answer, Job, Work, WorkService};

/// A volume on its node.
pub(super) struct Site {
    pub(super) volume: Arc<Volume>,
    pub(super) node: NodeId,
    /// The start of each error, such as "cannot export volume 'data' on node2".
    failure: String,
}

impl Site {
    /// `verb` says what the user wants to do with the volume. One without a node gets one.
    pub(super) async fn find(api: &Context, name: &str, verb: &str) -> Result<Site, ApiError> {
        let mut state = api.read().await?;
        let volume = Arc::clone(state.find_volume(name)?);
        api.check_data_of(&state, &volume)?;
        if volume.is_filling {
            return Err(ApiError::conflict(format!(
                "'{name}' is incomplete; wait for the command that creates it, or remove it"
            )));
        }
        if volume.node.is_none() {
            let (volume, node) = (volume.id, first_node(api, &state)?);
            change(api, CopiesCommand::Bind { volume, node }).await?;
            state = api.read().await?;
        }
        Site::of(&state, state.find_volume(&volume.id.to_string())?, verb)
    }

    pub(super) fn of(
        state: &ClusterState,
        volume: &Arc<Volume>,
        verb: &str,
    ) -> Result<Site, ApiError> {
        let name = &volume.spec.name;
        let hostname = node_name(state, volume.node).unwrap_or_default();
        let leader = volume.roles().filter(|set| set.has_leader());
        let node = leader.and_then(|set| state.nodes.get(&set.leader));
        let Some(node) = node.filter(|node| node.is_ready()) else {
            return Err(ApiError::unavailable(format!(
                "cannot {verb} '{name}': it is not available on node {hostname}; see 'minicloud volume inspect --pretty {name}'"
            )));
        };

        Ok(Site {
            volume: Arc::clone(volume),
            node: node.id,
            failure: format!("cannot {verb} '{name}' on {hostname}"),
        })
    }

    /// Reports errors as those of the volume that the user has named.
    pub(super) fn with_failure(self, failure: String) -> Site {
        Site { failure, ..self }
    }

    pub(super) async fn start(&self, api: &Context, job: Job) -> Result<BoxStream, ApiError> {
        let work = Work::new(&self.volume, job);
        if self.node != api.own_id() {
            let sent = work.send(&api.peers, self.node).await;
            return sent.map_err(|error| self.broken(&error));
        }

        let ((mut near, far), service) = (memory_stream::pair(), WorkService(api.volumes.clone()));
        crate::spawn(async move { service.answer(far).await });
        let sent = frame::write(&mut near, &work).await;
        sent.map(|()| near).map_err(|error| self.broken(&error))
    }

    pub(super) async fn ask<T: DeserializeOwned>(
        &self,
        api: &Context,
        job: Job,
    ) -> Result<T, ApiError> {
        let mut stream = self.start(api, job).await?;
        let answer = self.checked(frame::expect(&mut stream).await)?;
        self.confirm(api).await?;
        Ok(answer)
    }

    pub(super) fn checked<T>(&self, answer: io::Result<Answer<T>>) -> Result<T, ApiError> {
        let refused =
            |ErrorBody { kind, error }| ApiError::new(kind, format!("{}: {error}", self.failure));
        answer
            .map_err(|error| self.broken(&error))?
            .map_err(refused)
    }

    pub(super) async fn confirm(&self, api: &Context) -> Result<(), ApiError> {
        if has_left(&api.read().await?, &self.volume) {
            let failure = &self.failure;
            return Err(ApiError::conflict(format!(
                "{failure}: it was moved or removed meanwhile; try again"
            )));
        }
        Ok(())
    }

    fn broken(&self, error: &io::Error) -> ApiError {
        let failure = &self.failure;
        ApiError::unavailable(format!(
            "{failure}: the connection to the node has failed: {error}; try again"
        ))
    }
}

/// Whether an answer of the node of `old` can be wrong. Without roles, a node cannot tell a volume that has
/// left it from one that is empty.
pub(in crate::api) fn has_left(state: &ClusterState, old: &Volume) -> bool {
    let now = state.volumes.get(&old.id);
    let now = now.filter(|row| !row.removing && row.deletion().is_none());
    now.is_none_or(|now| old.copy_set.is_none() && old.node.is_some() && now.node != old.node)
}

pub(super) async fn change(api: &Context, command: CopiesCommand) -> Result<Index, ApiError> {
    Ok(api.change(Command::ChangeCopies(command)).await?.index)
}

/// Chooses the node for a volume that has none. The volume moves if its task cannot run there.
pub(super) fn first_node(api: &Context, state: &ClusterState) -> Result<NodeId, ApiError> {
    let ready = state.nodes.values().filter(|node| node.is_ready());
    let best = ready.max_by_key(|node| (node.takes_work(), node.id == api.own_id()));
    best.map(|node| node.id)
        .ok_or_else(|| ApiError::unavailable("no node is ready; try again"))
}
