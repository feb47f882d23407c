//! Distributes the key that encrypts secrets between managers, over streams of kind `SealKey`, and
//! chooses the first key of a cluster.
//!
//! The manager that encrypts the first secret creates a key, has more than half of the managers
//! store it, and then proposes its fingerprint. With several managers, the loss of one of them
//! therefore does not lose the key. If two keys are created at the same time, the log determines
//! which one is valid. A node that joins as a manager or is promoted gets the key with its
//! certificate (see `join`).
use std::io;
use std::sync::Arc;

use anyhow::Context;
use async_trait::async_trait;
use minicloud_core::certificate::SealedKey;
use minicloud_core::command::Command;
use minicloud_core::id::NodeId;
use minicloud_core::spec::{FileKind, Fingerprint};
use minicloud_core::state::{ClusterState, Role};
use minicloud_node_base::disk::FileError;
use minicloud_node_base::env::Random;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_transport::frame;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};
use zeroize::Zeroizing;

use super::{SealKey, SealKeys};
use crate::limits::{SEAL_KEY_RETRY_DELAY, SEAL_KEY_TIMEOUT};

#[derive(Serialize, Deserialize)]
enum Request {
    Get { fingerprint: Fingerprint },
    Keep { key: WireKey },
}

#[derive(Serialize, Deserialize)]
enum Answer {
    Key(WireKey),
    Absent,
    Kept,
    Refused(String),
}

/// A key in a frame. It does not implement `Debug`, so that nobody prints it by accident.
#[derive(Serialize, Deserialize)]
pub(crate) struct WireKey(Vec<u8>);

impl WireKey {
    pub(crate) fn key(self) -> Option<SealKey> {
        SealKey::from_bytes(&zeroize::Zeroizing::new(self.0))
    }
}

impl From<&SealKey> for WireKey {
    fn from(key: &SealKey) -> WireKey {
        WireKey(key.bytes().to_vec())
    }
}

/// Why the key that encrypts secrets is not available.
#[derive(Debug, thiserror::Error)]
pub enum SealKeyError {
    #[error(
        "no reachable manager has the key that encrypts secrets; start the managers that are down, or restore identity/seal-*.key on one of them from a backup"
    )]
    Lost,
    #[error(
        "only {kept} of {managers} managers could store the new key that encrypts secrets; start the other managers and try again"
    )]
    TooFew { kept: usize, managers: usize },
    #[error(transparent)]
    Disk(#[from] FileError),
    #[error(transparent)]
    Propose(#[from] ProposeError),
}

/// Decrypts a value of the state.
pub(crate) async fn open_sealed(
    peers: &Peers,
    keys: &SealKeys,
    state: &ClusterState,
    sealed: &SealedKey,
) -> anyhow::Result<Zeroizing<Vec<u8>>> {
    let key = get_or_fetch_key(peers, keys, state).await?;
    let key = key.context("the cluster has no key to decrypt secrets")?;
    Ok(key.open(sealed.id, &sealed.data)?)
}

/// Returns the key of the cluster, or `None` if the cluster has none. If this manager does not have
/// the key, it gets the key from another manager and stores it.
pub async fn get_or_fetch_key(
    peers: &Peers,
    keys: &SealKeys,
    state: &ClusterState,
) -> Result<Option<SealKey>, SealKeyError> {
    let Some(fingerprint) = state.cluster.as_ref().and_then(|cluster| cluster.seal_key) else {
        return Ok(None);
    };
    if let Some(key) = keys.get(&fingerprint) {
        return Ok(Some(key));
    }

    for manager in other_managers(peers, state) {
        match request(peers, manager, &Request::Get { fingerprint }).await {
            Ok(Answer::Key(key)) => {
                if let Some(key) = key.key().filter(|key| key.fingerprint() == fingerprint) {
                    keys.keep(&key)?;
                    info!(from = %manager, "received the key that encrypts secrets");
                    return Ok(Some(key));
                }
            }
            Ok(_) => {}
            Err(error) => {
                debug!(%manager, %error, "cannot get the key that encrypts secrets");
            }
        }
    }
    Err(SealKeyError::Lost)
}

impl SealKeys {
    /// Returns the key for new secrets. If the cluster has no key yet, this creates its first one.
    pub async fn get_or_create_key(
        &self,
        peers: &Peers,
        cluster: &Cluster,
        random: &dyn Random,
    ) -> Result<SealKey, SealKeyError> {
        let state = cluster.read().await?;
        let is_needed = has_secrets(&state) || state.has_issued_certificates();
        match get_or_fetch_key(peers, self, &state).await {
            Ok(Some(key)) => return Ok(key),
            Ok(None) => {}
            // Nothing needs the lost key any more, so a new one can replace it.
            Err(SealKeyError::Lost) if !is_needed => {}
            Err(error) => return Err(error),
        }

        // An earlier attempt may have stored a key. It is used again, because otherwise each
        // attempt would leave another key.
        let key = self.any().unwrap_or_else(|| SealKey::generate(random));
        self.keep(&key)?;

        let mut others = cluster.voters();
        others.retain(|manager| *manager != peers.local().node());
        let requests = others.iter().map(|manager| {
            let manager = *manager;
            let keep = Request::Keep { key: (&key).into() };
            async move { request(peers, manager, &keep).await }
        });
        let answers = futures::future::join_all(requests).await;
        let kept_by_others = answers
            .iter()
            .filter(|answer| matches!(answer, Ok(Answer::Kept)))
            .count();

        let kept = 1 + kept_by_others;
        let managers = 1 + others.len();
        if kept <= managers / 2 {
            return Err(SealKeyError::TooFew { kept, managers });
        }

        let choose = Command::SetSealKey {
            fingerprint: key.fingerprint(),
            replaces: state.cluster.as_ref().and_then(|cluster| cluster.seal_key),
        };
        match cluster.propose(choose).await {
            Ok(applied) => {
                cluster.wait_applied(applied.index).await;
                info!(kept, "chose the key that encrypts secrets");
                Ok(key)
            }
            // Another manager may have chosen its key first. Then the cluster uses that key.
            Err(error) => {
                let state = cluster.read().await?;
                get_or_fetch_key(peers, self, &state)
                    .await?
                    .ok_or(SealKeyError::Propose(error))
            }
        }
    }

    /// Ensures that this manager has the key of the cluster and no other key. Returns when `end` is
    /// cancelled.
    pub async fn follow(self, peers: Peers, cluster: Cluster, end: CancellationToken) {
        let _ = end
            .run_until_cancelled(self.follow_changes(&peers, &cluster))
            .await;
    }

    async fn follow_changes(&self, peers: &Peers, cluster: &Cluster) {
        let mut changes = cluster.changes();
        let mut current = None;
        loop {
            let state = cluster.state();
            let chosen = state.cluster.as_ref().and_then(|cluster| cluster.seal_key);
            if chosen.is_some() && chosen != current {
                if let Err(error) = self.replace_with(chosen, peers, &state).await {
                    warn!(%error, "this manager cannot decrypt secrets yet");
                    sleep(SEAL_KEY_RETRY_DELAY).await;
                    continue;
                }
                current = chosen;
            }

            if changes.changed().await.is_err() {
                return;
            }
        }
    }

    /// Gets the chosen key and then deletes all others.
    async fn replace_with(
        &self,
        chosen: Option<Fingerprint>,
        peers: &Peers,
        state: &ClusterState,
    ) -> Result<(), SealKeyError> {
        get_or_fetch_key(peers, self, state).await?;
        self.remove_all_except(chosen.as_ref())?;
        Ok(())
    }
}

fn has_secrets(state: &ClusterState) -> bool {
    state
        .files
        .values()
        .any(|file| file.spec.kind == FileKind::Secret)
}

/// Returns the other managers, including those that do not vote yet.
fn other_managers(peers: &Peers, state: &ClusterState) -> Vec<NodeId> {
    let own = peers.local().node();
    state
        .nodes
        .values()
        .filter(|node| node.role == Role::Manager && node.id != own)
        .map(|node| node.id)
        .collect()
}

async fn request(peers: &Peers, manager: NodeId, request: &Request) -> io::Result<Answer> {
    let exchange = async {
        let mut stream = peers
            .open(manager, StreamKind::SealKey)
            .await
            .map_err(io::Error::other)?;
        frame::write(&mut stream, request).await?;
        stream.shutdown().await?;
        frame::expect(&mut stream).await
    };
    timeout(SEAL_KEY_TIMEOUT, exchange)
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

/// Serves streams of kind `SealKey`, which only managers may open.
pub struct SealKeyService {
    pub keys: SealKeys,
    pub cluster: Cluster,
}

impl SealKeyService {
    pub fn new(keys: &SealKeys, cluster: &Cluster) -> Arc<SealKeyService> {
        Arc::new(SealKeyService {
            keys: keys.clone(),
            cluster: cluster.clone(),
        })
    }

    fn answer(&self, request: Request) -> Answer {
        match request {
            Request::Get { fingerprint } => match self.keys.get(&fingerprint) {
                Some(key) => Answer::Key((&key).into()),
                None => Answer::Absent,
            },
            Request::Keep { key } => match key.key() {
                Some(key) => self.keep(&key),
                None => Answer::Refused("the key is invalid".into()),
            },
        }
    }

    fn keep(&self, key: &SealKey) -> Answer {
        let state = self.cluster.state();
        let chosen = state.cluster.as_ref().and_then(|cluster| cluster.seal_key);
        let is_other = chosen.is_some_and(|chosen| chosen != key.fingerprint());
        if is_other && has_secrets(&state) {
            return Answer::Refused("the cluster has chosen another key".into());
        }

        match self.keys.keep(key) {
            Ok(()) => Answer::Kept,
            Err(error) => Answer::Refused(error.to_string()),
        }
    }
}

#[async_trait]
impl StreamService for SealKeyService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let served = async {
            let request = timeout(SEAL_KEY_TIMEOUT, frame::expect(&mut stream))
                .await
                .map_err(|_| io::ErrorKind::TimedOut)??;
            frame::write(&mut stream, &self.answer(request)).await?;
            stream.shutdown().await
        };
        if let Err(error) = served.await {
            debug!(node = %peer.node, %error, "a request for the key that encrypts secrets failed");
            stream.reset();
        }
    }
}
