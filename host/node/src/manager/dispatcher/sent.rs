//! What a session has sent to its node, and what it sends next.
use std::io;
use std::sync::Arc;

use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::ClusterState;
use minicloud_core::time::LeaderClock;
use minicloud_core::view::{self, AssignedTask, NodeView, ViewDelta};
use minicloud_node_transport::frame;
use tokio::io::{AsyncWrite, AsyncWriteExt};

use super::Published;
use super::common::{Base, Frames};
use super::message::ToNode;
use super::pieces::pieces;
use crate::limits::VIEW_FRAME_BYTES;

/// The last data that was sent to the node.
pub(super) struct Sent {
    view: NodeView,
    base: Base,
    /// Whether this session has sent a view.
    pub(super) has_begun: bool,
    pub(super) volumes_to_remove: Vec<VolumeId>,
}

/// The messages that bring a node to a later view.
pub(super) struct Update {
    /// The rows for this node alone. It also raises the index, so it can be needed without rows.
    own: Option<ViewDelta>,
    common: Option<Arc<Frames>>,
}

impl Sent {
    /// For a node that has this view.
    pub(super) fn starting_from(view: NodeView, base: Base) -> Sent {
        Sent {
            view,
            base,
            has_begun: false,
            volumes_to_remove: Vec::new(),
        }
    }

    /// Returns what the node needs for its view in `now`, and counts it as sent. Returns `None` if
    /// only the index has changed.
    pub(super) fn advance(
        &mut self,
        node: NodeId,
        now: &Published,
        clock: LeaderClock,
    ) -> io::Result<Option<Update>> {
        let next = now.views.of(node);
        let frames = now.common.since(self.base, &self.view, &next)?;
        let common = Some(frames).filter(|frames| !frames.bytes.is_empty());

        self.base = Base::Published(next.index);
        self.view.routes = next.routes.clone();
        self.view.nodes = next.nodes.clone();

        let mut own = view::delta(&self.view, &next);
        let has_common_rows = common.as_ref().is_some_and(|frames| frames.has_rows);
        let needs_own = !self.has_begun || !own.is_empty() || has_common_rows;
        if !needs_own && common.is_none() {
            return Ok(None);
        }

        set_delays(&mut own.tasks_put, now.views.state(), clock);
        self.view = next;
        self.has_begun = true;
        let own = needs_own.then_some(own);
        Ok(Some(Update { own, common }))
    }
}

impl Update {
    pub(super) async fn write(self, writer: &mut (impl AsyncWrite + Unpin)) -> io::Result<()> {
        let own = self.own.map(|own| pieces(own, VIEW_FRAME_BYTES));
        let mut own = own.unwrap_or_default().into_iter().peekable();
        while let Some(delta) = own.next().map(Box::new) {
            let more = own.peek().is_some() || self.common.is_some();
            frame::write(writer, &ToNode::View { delta, more }).await?;
        }

        match &self.common {
            Some(frames) => writer.write_all(&frames.bytes).await,
            None => Ok(()),
        }
    }
}

/// Sets the remaining time until the start of each task that starts later. The node cannot use the
/// start time, because its clock may differ from that of the leader.
fn set_delays(tasks: &mut [Arc<AssignedTask>], state: &ClusterState, clock: LeaderClock) {
    for assigned in tasks {
        let task = state.tasks.get(&assigned.id);
        if let Some(delay) = task.and_then(|task| task.start_delay(clock)) {
            Arc::make_mut(assigned).start_in_ms = Some(delay.as_millis() as u64);
        }
    }
}
