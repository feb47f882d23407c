//! Assembles a view from its parts. The code here is pure.
//!
//! The node uses a view only when it is complete. If a session ends before that, the next one
//! continues a transfer that began from nothing. A change of the view in use starts again instead.
//! If it is interrupted a second time, the node asks for a complete view, so that it makes progress.
use std::error::Error;

use minicloud_core::id::Index;
use minicloud_core::view::{NodeView, Patch, ViewDelta};

use crate::manager::dispatcher::Fingerprint;

#[derive(Default)]
pub(super) struct Incoming {
    /// The view after the parts so far. `None` if it is the view in use.
    partial: Option<NodeView>,
    /// Whether `partial` began from nothing.
    is_from_nothing: bool,
    /// Whether a change was interrupted since the last complete view.
    was_interrupted: bool,
    /// Describes the view to which the next part applies. It is kept for further attempts, because
    /// it needs every row.
    fingerprint: Option<Fingerprint>,
}

pub(super) enum Part {
    Rows(Box<ViewDelta>),
    /// Patches, and the index of the view after them.
    Patches(Vec<Patch>, Index),
}

impl Incoming {
    /// Prepares for a new session. Returns what the node has, for the leader.
    pub(super) fn begin(&mut self, in_use: &NodeView) -> Fingerprint {
        if !self.is_from_nothing && self.partial.take().is_some() {
            self.fingerprint = self.was_interrupted.then(Fingerprint::default);
            self.was_interrupted = true;
        }

        let view = self.partial.as_ref().unwrap_or(in_use);
        *self
            .fingerprint
            .get_or_insert_with(|| Fingerprint::of(view))
    }

    /// Applies a part. After an error, the next session gets a complete view.
    pub(super) fn add(&mut self, in_use: &NodeView, part: Part) -> Result<(), Box<dyn Error>> {
        self.fingerprint = None;
        self.is_from_nothing |= matches!(&part, Part::Rows(delta) if delta.from == Index(0));

        let view = self.partial.get_or_insert_with(|| in_use.clone());
        apply(view, part).inspect_err(|_| {
            *self = Incoming {
                fingerprint: Some(Fingerprint::default()),
                ..Incoming::default()
            };
        })
    }

    /// Returns the view after its last part.
    pub(super) fn finish(&mut self) -> Option<NodeView> {
        std::mem::take(self).partial
    }
}

fn apply(view: &mut NodeView, part: Part) -> Result<(), Box<dyn Error>> {
    match part {
        Part::Rows(delta) => view.apply(*delta)?,
        Part::Patches(patches, index) => {
            for patch in patches {
                view.patch(patch)?;
            }
            (view.index, view.routes.index) = (index, index);
        }
    }
    Ok(())
}
