//! The changes that all nodes need. They are found and encoded once for all sessions that start from
//! the same view.
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use minicloud_core::id::Index;
use minicloud_core::view::{self, NodeView};
use minicloud_node_transport::frame;
use parking_lot::Mutex;

use super::message::ToNode;
use super::pieces::{groups_of_patches, pieces};
use crate::limits::VIEW_FRAME_BYTES;

/// Identifies the common part of the view that a node has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Base {
    #[default]
    Empty,
    /// The view is from an earlier session, and has this checksum.
    Resumed(u64),
    /// This leader has published the view at this index.
    Published(Index),
}

/// The changes from each base to one published view.
#[derive(Default)]
pub(super) struct CommonChanges(Mutex<BTreeMap<Base, Arc<Frames>>>);

/// Encoded messages. The last one completes the view.
pub(super) struct Frames {
    pub(super) bytes: Vec<u8>,
    /// Whether there are whole rows. They apply only to a view that has the new index already.
    pub(super) has_rows: bool,
}

impl CommonChanges {
    /// Returns the changes from `old`, which `base` identifies, to `new`.
    pub(super) fn since(
        &self,
        base: Base,
        old: &NodeView,
        new: &NodeView,
    ) -> io::Result<Arc<Frames>> {
        let mut known = self.0.lock();
        if let Some(frames) = known.get(&base) {
            return Ok(Arc::clone(frames));
        }

        let frames = Arc::new(encode(old, new)?);
        known.insert(base, Arc::clone(&frames));
        Ok(frames)
    }
}

/// The patches come first. An interrupted transfer then leaves the first rows of the new view.
fn encode(old: &NodeView, new: &NodeView) -> io::Result<Frames> {
    let old = NodeView {
        routes: old.routes.clone(),
        nodes: old.nodes.clone(),
        ..new.clone()
    };
    let mut rows = view::delta(&old, new);
    let groups = groups_of_patches(rows.take_patches(&old), VIEW_FRAME_BYTES);
    let has_rows = !rows.is_empty();
    let rows = if has_rows {
        pieces(rows, VIEW_FRAME_BYTES)
    } else {
        Vec::new()
    };

    let (mut bytes, mut remaining) = (Vec::new(), groups.len() + rows.len());
    let mut has_more = || {
        remaining -= 1;
        remaining > 0
    };
    for patches in groups {
        let (to, more) = (new.index, has_more());
        bytes.extend(frame::to_bytes(&ToNode::Patch { to, patches, more })?);
    }
    for delta in rows.into_iter().map(Box::new) {
        let more = has_more();
        bytes.extend(frame::to_bytes(&ToNode::View { delta, more })?);
    }
    Ok(Frames { bytes, has_rows })
}
