//! Asks nodes to compile the images of tasks that they would take over. See `plan::standbys`.
//!
//! A node gets one image at a time. The call is repeated from time to time, so that the node keeps the component.
use std::collections::BTreeMap;

use minicloud_core::id::NodeId;
use minicloud_core::plan::standbys;
use minicloud_core::spec::Digest;
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{StreamKind, frame};
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::info;

use super::pacing::interval_of_standby;
use super::upgrade::Call;
use crate::limits::{STANDBY_REPEAT, STANDBY_RETRY_DELAY};

/// After many failures, a node is asked less than once a day.
const DOUBLINGS_MAX: u32 = 10;

/// Runs until it is dropped.
pub(crate) async fn run(cluster: Cluster, peers: Peers) {
    let mut leadership = cluster.leadership();
    let mut nodes = BTreeMap::new();
    while leadership.wait_for(|now| now.leading).await.is_ok() {
        update(&mut nodes, &cluster.state(), &peers);
        let interval = interval_of_standby(&cluster.state());
        sleep(interval).await;

        if !leadership.borrow().leading {
            nodes.clear();
        }
    }
}

/// What the leader asks of one node.
struct Standby {
    images: watch::Sender<Vec<Digest>>,
    _asking: AbortOnDropHandle<()>,
}

fn update(nodes: &mut BTreeMap<NodeId, Standby>, state: &ClusterState, peers: &Peers) {
    let wanted = standbys(state);
    nodes.retain(|node, _| wanted.contains_key(node));

    for (node, images) in wanted {
        let standby = nodes.entry(node).or_insert_with(|| {
            let (images, wanted) = watch::channel(Vec::new());
            let asking = crate::spawn(ask(peers.clone(), node, wanted));
            Standby {
                images,
                _asking: AbortOnDropHandle::new(asking),
            }
        });
        standby.images.send_replace(Vec::from_iter(images));
    }
}

/// Looks for work whenever the list is renewed.
async fn ask(peers: Peers, node: NodeId, mut wanted: watch::Receiver<Vec<Digest>>) {
    // For each image, the time of the next call and the number of failures in a row.
    let mut calls: BTreeMap<Digest, (Instant, u32)> = BTreeMap::new();
    while wanted.changed().await.is_ok() {
        calls.retain(|digest, (at, _)| Instant::now() < *at || wanted.borrow().contains(digest));

        loop {
            let is_due = |digest: &&Digest| {
                calls
                    .get(digest)
                    .is_none_or(|(at, _)| *at <= Instant::now())
            };
            let Some(digest) = wanted.borrow().iter().find(is_due).copied() else {
                break;
            };

            let failures = calls.get(&digest).map_or(0, |(_, failures)| *failures);
            let (pause, failures) = match timeout(STANDBY_REPEAT, call(&peers, node, digest)).await
            {
                Ok(Some(true)) => (STANDBY_REPEAT, 0),
                _ => {
                    info!(%node, %digest, "a node has not compiled an image ahead");
                    (
                        STANDBY_RETRY_DELAY * (1 << failures.min(DOUBLINGS_MAX)),
                        failures + 1,
                    )
                }
            };
            calls.insert(digest, (Instant::now() + pause, failures));
        }
    }
}

async fn call(peers: &Peers, node: NodeId, digest: Digest) -> Option<bool> {
    let mut stream = peers.open(node, StreamKind::Program).await.ok()?;
    frame::ask(&mut stream, &Call::StandBy(digest)).await.ok()
}
