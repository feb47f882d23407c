//! Creates a volume, lets its node fill it, and completes it. Snapshots, clones and restores do this.
use std::sync::Arc;

use minicloud_core::command::Command;
use minicloud_core::copies::{CopiesCommand, Fill, Filled};
use minicloud_core::id::{Index, VolumeId};
use minicloud_core::state::Volume;
use minicloud_node_consensus::cluster::ProposeError;

use super::super::Context;
use super::super::error::ApiError;
use super::site::change;

/// Removes the volume when it is dropped, unless it is complete. The client may have disconnected.
pub(super) struct Filling {
    api: Arc<Context>,
    pub(super) id: VolumeId,
    /// Completing must not be undone, even if its result is unknown.
    is_kept: bool,
}

impl Filling {
    /// This sets the id.
    pub(super) async fn begin(api: &Arc<Context>, mut fill: Fill) -> Result<Filling, ApiError> {
        let id = VolumeId(api.random_id());
        fill.volume = id;
        let api = Arc::clone(api);
        let filling = Filling {
            api,
            id,
            is_kept: false,
        };

        change(&filling.api, CopiesCommand::BeginFill(fill)).await?;
        Ok(filling)
    }

    pub(super) fn row(&self) -> Result<Arc<Volume>, ApiError> {
        let row = self.api.cluster()?.state().volumes.get(&self.id).cloned();
        row.ok_or_else(|| ApiError::unavailable("this manager is behind; try again"))
    }

    pub(super) async fn finish(mut self, mut filled: Filled) -> Result<Index, ApiError> {
        filled.volume = self.id;
        self.is_kept = true;
        let finish = Command::ChangeCopies(CopiesCommand::FinishFill(filled));
        let finished = self.api.try_change(finish).await;

        self.is_kept = !matches!(finished, Err(ProposeError::Rejected(_)));
        Ok(finished?.index)
    }
}

impl Drop for Filling {
    fn drop(&mut self) {
        let (api, id) = (Arc::clone(&self.api), self.id);
        if !self.is_kept && self.row().is_ok() {
            crate::spawn(async move { api.change(Command::RemoveVolume { id }).await });
        }
    }
}
