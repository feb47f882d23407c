//! One search for a component among the peers. `fetch` shares and repeats searches.
//!
//! A majority of the managers has every component of a service, so they are asked first. If one of
//! them is busy or silent, many nodes probably need the component at once. If each then asked all
//! workers, the new connections would overload the cluster. A task therefore asks only a few, at
//! random. Some of them already have the component, so it spreads faster with each attempt.
use std::io;
use std::path::PathBuf;
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_core::spec::Digest;
use tracing::{debug, warn};

use super::store::ReceiveError;
use super::{ImageError, Images, blob};
use crate::limits::{
    IMAGE_BUSY_WAIT_MAX, IMAGE_FETCH_WAIT_MAX, IMAGE_PEERS_ASKED_MAX, IMAGE_WORKERS_SAMPLED,
};

/// The workers that a search asks if a manager may provide the component later.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Workers {
    Sample,
    All,
}

/// The file of the component, or why no peer has provided it.
pub(super) type Found = Result<PathBuf, Missing>;

#[derive(Clone, Default)]
pub(super) struct Missing {
    /// The last error of a peer. `None` if each has answered that it lacks the component.
    last: Option<String>,
    /// For how long further searches are useful.
    pub retry_for: Duration,
}

impl Missing {
    pub(super) fn into_error(self, digest: Digest) -> ImageError {
        let last = self.last;
        ImageError::NotFound { digest, last }
    }
}

impl Images {
    /// Fetches a component from the first peer that has it. Fails if this node cannot store it.
    pub(super) async fn search(&self, digest: Digest, workers: Workers) -> io::Result<Found> {
        let peers = &self.shared.peers;
        let managers = rotated(peers.managers(), peers.random());
        let mut missing = match self.ask_each(&managers, digest).await? {
            Ok(path) => return Ok(Ok(path)),
            Err(missing) => missing,
        };

        let mut others = rotated(peers.others(), peers.random());
        others.truncate(match workers {
            Workers::Sample if !missing.retry_for.is_zero() => IMAGE_WORKERS_SAMPLED,
            _ => IMAGE_PEERS_ASKED_MAX.saturating_sub(managers.len()),
        });

        let found = self.ask_each(&others, digest).await?;
        Ok(found.map_err(|of_workers| {
            missing.last = missing.last.take().or(of_workers.last);
            missing
        }))
    }

    async fn ask_each(&self, nodes: &[NodeId], digest: Digest) -> io::Result<Found> {
        let mut missing = Missing::default();
        for &node in nodes {
            let error = match self.ask(node, digest).await {
                Ok(Some(path)) => return Ok(Ok(path)),
                Ok(None) => {
                    debug!(%node, %digest, "the peer does not have the component");
                    continue;
                }
                // No other peer can help if this node cannot store the component.
                Err(ReceiveError::Disk(error)) => return Err(error),
                Err(ReceiveError::Source(error)) => error,
            };

            if error.kind() != io::ErrorKind::ResourceBusy {
                warn!(%node, %digest, %error, "cannot fetch a component");
            }
            missing.last = Some(format!("{node}: {error}"));
            missing.retry_for = missing.retry_for.max(match error.kind() {
                io::ErrorKind::ResourceBusy => IMAGE_BUSY_WAIT_MAX,
                // The peer would send the same bytes again.
                io::ErrorKind::InvalidData => Duration::ZERO,
                _ => IMAGE_FETCH_WAIT_MAX,
            });
        }
        Ok(Err(missing))
    }

    async fn ask(&self, node: NodeId, digest: Digest) -> Result<Option<PathBuf>, ReceiveError> {
        let opened = self.shared.peers.open(node).await;
        let mut stream = opened.map_err(|error| ReceiveError::Source(io::Error::other(error)))?;
        blob::get(&mut stream, &self.shared.store, digest).await
    }
}

fn rotated(mut nodes: Vec<NodeId>, random: u64) -> Vec<NodeId> {
    let first = random.checked_rem(nodes.len() as u64).unwrap_or(0);
    nodes.rotate_left(first as usize);
    nodes
}
