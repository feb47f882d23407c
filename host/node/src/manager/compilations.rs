//! Lets the target of a planned move compile the images of its tasks while they still run on the old node.
//!
//! The planner says which compilations it waits for. One that fails or takes too long counts as ended, and the move
//! continues.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::id::NodeId;
use minicloud_core::spec::{Digest, Image};
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{StreamKind, frame};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

use super::upgrade::Call;
use crate::limits::MOVE_COMPILE_WAIT_MAX;

#[derive(Default)]
pub(super) struct Compilations(BTreeMap<(NodeId, Digest), AbortOnDropHandle<()>>);

impl Compilations {
    pub(super) fn ended(&self) -> BTreeSet<(NodeId, Digest)> {
        let ended = self.0.iter().filter(|(_, call)| call.is_finished());
        ended.map(|(key, _)| *key).collect()
    }

    /// Starts those that are new, and forgets those that are no longer needed.
    pub(super) fn set(&mut self, peers: &Peers, needed: &BTreeMap<(NodeId, Digest), Image>) {
        self.0.retain(|key, _| needed.contains_key(key));
        for (&(node, digest), image) in needed {
            self.0.entry((node, digest)).or_insert_with(|| {
                AbortOnDropHandle::new(crate::spawn(compile(peers.clone(), node, image.clone())))
            });
        }
    }
}

async fn compile(peers: Peers, node: NodeId, image: Image) {
    let name = image.name.clone();
    let asking = async {
        let mut stream = peers.open(node, StreamKind::Program).await.ok()?;
        let call = Call::Compile(Box::new(image));
        frame::ask::<bool>(&mut stream, &call).await.ok()
    };
    if timeout(MOVE_COMPILE_WAIT_MAX, asking).await != Ok(Some(true)) {
        info!(%node, image = name, "a task moves to a node that has not compiled its image");
    }
}
