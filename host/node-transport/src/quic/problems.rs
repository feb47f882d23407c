//! The causes of failing connections that only the operator can remove: wrong clocks, and paths with
//! a small MTU.
//!
//! The transport reports them here. Each one is logged once, and `minicloud info` shows it until a
//! connection succeeds or it stops recurring.
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::time::Instant;
use tracing::warn;

use super::path::Path;
use crate::limits::{CONNECTION_PROBLEM_KEPT, PATH_PROBE_PAUSE};

/// Cheap to clone. All clones share the same problems.
#[derive(Clone)]
pub(super) struct Problems {
    /// The address on which this node listens.
    local: Arc<Mutex<IpAddr>>,
    table: Arc<Mutex<Table>>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Cause {
    /// The certificate of the peer is not valid by the clock of this node.
    PeerCertificate,
    /// The certificate of this node is not valid by the clock of the peer.
    OwnCertificate,
    Mtu,
}

/// Why a path is probed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Symptom {
    SlowHandshake,
    LostPackets,
}

#[derive(Default)]
struct Table {
    messages: BTreeMap<(SocketAddr, Cause), (Instant, String)>,
    /// The last probe of each path since the last successful handshake: its time, and whether a
    /// handshake stalled although the peer answered.
    probes: BTreeMap<SocketAddr, (Instant, bool)>,
}

impl Problems {
    pub(super) fn new(local: IpAddr) -> Problems {
        Problems {
            local: Arc::new(Mutex::new(local)),
            table: Arc::default(),
        }
    }

    /// Sends later probes from this address.
    pub(super) fn move_to(&self, local: IpAddr) {
        *self.local.lock() = local;
    }

    pub(super) fn current(&self) -> Vec<(Cause, String)> {
        let mut table = self.table.lock();
        table.forget_old();
        let messages = table.messages.iter();
        messages
            .map(|((_, cause), (_, message))| (*cause, message.clone()))
            .collect()
    }

    pub(super) fn report(&self, peer: SocketAddr, cause: Cause, message: String) {
        let mut table = self.table.lock();
        table.forget_old();
        let entry = (Instant::now(), message.clone());
        let is_new = table.messages.insert((peer, cause), entry).is_none();
        drop(table);

        if is_new {
            warn!(%peer, "{message}");
        }
    }

    /// Records a successful handshake. The peer may still refuse the certificate of this node.
    pub(super) fn connected(&self, peer: SocketAddr) {
        let mut table = self.table.lock();
        table.probes.remove(&peer);
        table.messages.remove(&(peer, Cause::PeerCertificate));
        table.messages.remove(&(peer, Cause::Mtu));
    }

    /// Records that this node has a new certificate.
    pub(super) fn renewed(&self) {
        let mut table = self.table.lock();
        table
            .messages
            .retain(|(_, cause), _| *cause != Cause::OwnCertificate);
    }

    /// Probes the path to a peer in the background, unless that was done a moment ago.
    pub(super) fn probe(&self, peer: SocketAddr, symptom: Symptom) {
        let mut table = self.table.lock();
        table.forget_old();
        let has_stalled = match table.probes.get(&peer) {
            Some((at, _)) if at.elapsed() < PATH_PROBE_PAUSE => return,
            earlier => earlier.is_some_and(|(_, stalled)| *stalled),
        };
        table.probes.insert(peer, (Instant::now(), false));
        drop(table);

        let (problems, local) = (self.clone(), *self.local.lock());
        tokio::spawn(async move {
            let path = Path::probe(local, peer).await;
            let stalls = symptom == Symptom::SlowHandshake && path == Path::Open;
            match problems.table.lock().probes.get_mut(&peer) {
                Some((_, stalled)) => *stalled = stalls,
                // A handshake has succeeded meanwhile.
                None => return,
            }

            // A single slow handshake only shows that the peer is busy, or has just started.
            if (path.is_too_small() || (stalls && has_stalled))
                && let Some(message) = path.explain(peer)
            {
                problems.report(peer, Cause::Mtu, message);
            }
        });
    }
}

impl Table {
    fn forget_old(&mut self) {
        let is_recent = |at: &Instant| at.elapsed() < CONNECTION_PROBLEM_KEPT;
        self.messages.retain(|_, (at, _)| is_recent(at));
        self.probes.retain(|_, (at, _)| is_recent(at));
    }
}
