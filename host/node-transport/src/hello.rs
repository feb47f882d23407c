//! The first frame of each connection. It contains the node, its cluster and epoch, and the
//! protocol versions that the node supports.
//!
//! `peers` sends it on outgoing links. `router` checks it on incoming links, and answers with the
//! frame of its own node. The certificate proves the node id and the role. This frame detects what
//! certificates cannot: nodes of another cluster, nodes that missed a forced recovery, and
//! incompatible versions.
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use minicloud_core::id::{ClusterId, NodeId};
use minicloud_core::state::Role;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};

use crate::frame;
use crate::{BoxStream, Certified, CloseCode, Link, LinkError, LinkKind, Peer};

/// The oldest version of the protocol between nodes that this build supports.
pub const PROTOCOL_MIN: u32 = 1;
/// The newest version of the protocol between nodes that this build supports.
pub const PROTOCOL_MAX: u32 = 1;

/// The identity of this node, as it is sent to other nodes. Cheap to clone. All clones share the
/// same values.
#[derive(Clone, Debug)]
pub struct Local(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    node: NodeId,
    cluster: ClusterId,
    epoch: AtomicU64,
    manager: AtomicBool,
    address: Mutex<SocketAddr>,
}

impl Local {
    pub fn new(
        node: NodeId,
        role: Role,
        cluster: ClusterId,
        epoch: u64,
        address: SocketAddr,
    ) -> Local {
        Local(Arc::new(Inner {
            node,
            cluster,
            epoch: AtomicU64::new(epoch),
            manager: AtomicBool::new(role == Role::Manager),
            address: Mutex::new(address),
        }))
    }

    pub fn node(&self) -> NodeId {
        self.0.node
    }

    pub fn cluster(&self) -> ClusterId {
        self.0.cluster
    }

    pub fn epoch(&self) -> u64 {
        self.0.epoch.load(Ordering::Relaxed)
    }

    /// Sets the epoch, unless the current one is later.
    pub fn raise_epoch(&self, epoch: u64) {
        self.0.epoch.fetch_max(epoch, Ordering::Relaxed);
    }

    pub fn role(&self) -> Role {
        if self.0.manager.load(Ordering::Relaxed) {
            Role::Manager
        } else {
            Role::Worker
        }
    }

    pub fn set_role(&self, role: Role) {
        self.0
            .manager
            .store(role == Role::Manager, Ordering::Relaxed);
    }

    /// Returns the address at which other nodes reach this one.
    pub fn address(&self) -> SocketAddr {
        *self.0.address.lock()
    }

    pub(super) fn set_address(&self, address: SocketAddr) {
        *self.0.address.lock() = address;
    }

    fn hello(&self, link_kind: LinkKind) -> Hello {
        Hello {
            cluster: self.cluster(),
            epoch: self.epoch(),
            node: self.node(),
            protocol_min: PROTOCOL_MIN,
            protocol_max: PROTOCOL_MAX,
            link_kind,
            address: self.address(),
        }
    }

    /// Checks whether the first frame of a peer is compatible with this node and with the
    /// certificate of the peer.
    fn check(
        &self,
        hello: &Hello,
        certified: Certified,
        opened_by: OpenedBy,
    ) -> Result<Peer, Refusal> {
        let refuse = |code, reason: String| Err(Refusal { code, reason });

        if hello.cluster != self.cluster() {
            return refuse(
                CloseCode::WrongCluster,
                format!("this is cluster {}, not {}", self.cluster(), hello.cluster),
            );
        }
        if hello.node != certified.node {
            return refuse(
                CloseCode::NotAMember,
                format!(
                    "node {} used the certificate of node {}",
                    hello.node, certified.node
                ),
            );
        }
        if hello.protocol_min > PROTOCOL_MAX || hello.protocol_max < PROTOCOL_MIN {
            return refuse(
                CloseCode::Protocol,
                format!(
                    "node {} supports protocol versions {PROTOCOL_MIN} to {PROTOCOL_MAX}, but node {} supports {} to {}: install matching versions",
                    self.node(),
                    hello.node,
                    hello.protocol_min,
                    hello.protocol_max
                ),
            );
        }

        self.check_epoch(hello.epoch, certified, opened_by)?;

        Ok(Peer {
            node: certified.node,
            role: certified.role,
            address: hello.address,
        })
    }

    /// A manager of another epoch has a different log, so it is refused. Workers have no log, so
    /// they switch to the later epoch.
    ///
    /// A worker switches only on a link that it has opened itself. A copy of the cluster that was
    /// restored from a backup knows the addresses of the workers. If the copy could switch them by
    /// connecting to them, the original cluster would lose its workers.
    fn check_epoch(
        &self,
        epoch: u64,
        certified: Certified,
        opened_by: OpenedBy,
    ) -> Result<(), Refusal> {
        let ours = self.epoch();
        let is_worker = self.role() == Role::Worker;
        let peer_is_worker = certified.role == Role::Worker;

        if epoch == ours || (is_later(ours, epoch) && peer_is_worker) {
            return Ok(());
        }
        if is_later(epoch, ours) && is_worker {
            if peer_is_worker {
                return Ok(());
            }
            if opened_by == OpenedBy::ThisNode {
                self.raise_epoch(epoch);
                return Ok(());
            }
        }

        let (node, peer) = (self.node(), certified.node);
        let reason = if is_later(epoch, ours) && is_worker {
            format!("worker {node} has not connected to the recovered manager {peer} yet")
        } else if is_later(ours, epoch) {
            missed_recovery(peer, node)
        } else if is_later(epoch, ours) {
            missed_recovery(node, peer)
        } else {
            format!(
                "the clusters of node {node} and node {peer} were recovered separately: remove everything except 'volumes' from the data directory of one of them, and join it to the other cluster"
            )
        };
        Err(Refusal {
            code: CloseCode::WrongEpoch,
            reason,
        })
    }
}

/// Which end of a link has opened it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum OpenedBy {
    ThisNode,
    Peer,
}

fn missed_recovery(behind: NodeId, ahead: NodeId) -> String {
    format!(
        "node {behind} has data from before the recovery of the cluster, unlike node {ahead}: remove everything except 'volumes' from the data directory of node {behind}, and join it again"
    )
}

/// Whether `epoch` is later than `earlier`. If two managers were recovered separately from the same
/// state and in the same second, neither epoch is later than the other: their counters are equal,
/// but their random numbers differ.
fn is_later(epoch: u64, earlier: u64) -> bool {
    let counter = |epoch: u64| epoch >> 32;
    epoch > earlier && (counter(epoch) > counter(earlier) || counter(epoch) == 0)
}

#[derive(Debug, Serialize, Deserialize)]
struct Hello {
    cluster: ClusterId,
    epoch: u64,
    node: NodeId,
    protocol_min: u32,
    protocol_max: u32,
    #[serde(rename = "lane")]
    link_kind: LinkKind,
    address: SocketAddr,
}

/// The reason why a connection was refused. The peer receives it.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Refusal {
    pub code: CloseCode,
    pub reason: String,
}

type Answer = Result<Hello, Refusal>;

/// Sends the first frame on an outgoing link, and returns the peer that answered.
pub async fn send_hello(
    link: &dyn Link,
    local: &Local,
    link_kind: LinkKind,
) -> Result<Peer, LinkError> {
    let Some(certified) = link.certified() else {
        return Err(LinkError::Refused {
            code: CloseCode::CertificateRequired,
            reason: "the peer has no certificate".into(),
        });
    };

    let mut stream = link.open().await?;
    let answer = exchange(&mut stream, &local.hello(link_kind))
        .await
        .map_err(|error| LinkError::Lost(error.to_string()))?;

    let checked = answer.and_then(|hello| local.check(&hello, certified, OpenedBy::ThisNode));
    checked.map_err(|refusal| {
        link.close(refusal.code, &refusal.reason);
        LinkError::Refused {
            code: refusal.code,
            reason: refusal.reason,
        }
    })
}

async fn exchange(stream: &mut BoxStream, hello: &Hello) -> std::io::Result<Answer> {
    frame::write(stream, hello).await?;
    tokio::io::AsyncWriteExt::flush(stream).await?;
    frame::expect(stream).await
}

/// Reads the first frame of an incoming link, and answers. If the frame is valid, `admit` decides
/// whether to accept the peer. The caller must close the link of a refused peer, after it had time
/// to read the answer.
pub async fn receive(
    link: &dyn Link,
    local: &Local,
    certified: Certified,
    admit: impl Fn(Peer) -> Result<Peer, Refusal>,
) -> Result<(Peer, LinkKind), LinkError> {
    let mut stream = link.accept().await?;
    let received: std::io::Result<Hello> = frame::expect(&mut stream).await;
    let hello = received.map_err(|error| {
        link.close(CloseCode::Garbage, "the first frame is invalid");
        LinkError::Lost(error.to_string())
    })?;

    let checked = local
        .check(&hello, certified, OpenedBy::Peer)
        .and_then(admit);
    let answer: Answer = match &checked {
        Ok(_) => Ok(local.hello(hello.link_kind)),
        Err(refusal) => Err(refusal.clone()),
    };

    let sent = frame::write(&mut stream, &answer).await;
    let ended = tokio::io::AsyncWriteExt::shutdown(&mut stream).await;

    match checked {
        Ok(peer) => {
            sent.and(ended)
                .map_err(|error| LinkError::Lost(error.to_string()))?;
            Ok((peer, hello.link_kind))
        }
        // The answer contains the reason. The caller closes the link later. If this function closed
        // it now, the peer might not receive the answer.
        Err(Refusal { code, reason }) => Err(LinkError::Refused { code, reason }),
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::id::Index;

    use super::*;

    fn local(node: u64, role: Role, epoch: u64) -> Local {
        Local::new(
            NodeId(node),
            role,
            ClusterId(7),
            epoch,
            "127.0.0.1:1".parse().unwrap(),
        )
    }

    /// Returns why `here` refuses the link that it has opened to `there`.
    fn code(here: &Local, there: &Local) -> Option<CloseCode> {
        refusal(here, there, OpenedBy::ThisNode)
    }

    fn refusal(here: &Local, there: &Local, opened_by: OpenedBy) -> Option<CloseCode> {
        let certified = Certified {
            node: there.node(),
            role: there.role(),
            issued: Index(0),
            expired: false,
        };
        here.check(&there.hello(LinkKind::Control), certified, opened_by)
            .err()
            .map(|refusal| refusal.code)
    }

    #[test]
    fn managers_of_different_epochs_refuse_each_other() {
        let (old, new) = (local(1, Role::Manager, 0), local(2, Role::Manager, 1));
        assert_eq!(code(&old, &new), Some(CloseCode::WrongEpoch));
        assert_eq!(code(&new, &old), Some(CloseCode::WrongEpoch));
        assert_eq!(code(&new, &local(3, Role::Manager, 1)), None);
    }

    #[test]
    fn a_worker_switches_to_a_later_epoch_and_never_back() {
        let (worker, old, new) = (
            local(9, Role::Worker, 0),
            local(1, Role::Manager, 0),
            local(2, Role::Manager, 1),
        );

        assert_eq!(code(&new, &worker), None);
        assert_eq!(
            refusal(&worker, &new, OpenedBy::Peer),
            Some(CloseCode::WrongEpoch),
            "the new manager may belong to a copy of the cluster"
        );
        assert_eq!(worker.epoch(), 0);
        assert_eq!(code(&worker, &new), None);
        assert_eq!(worker.epoch(), 1);
        assert_eq!(code(&worker, &old), Some(CloseCode::WrongEpoch));
        assert_eq!(code(&old, &worker), Some(CloseCode::WrongEpoch));
    }

    #[test]
    fn managers_that_were_recovered_separately_do_not_share_workers() {
        let (one, other) = (1 << 32 | 7, 1 << 32 | 9);
        let worker = local(9, Role::Worker, one);
        assert_eq!(
            code(&worker, &local(1, Role::Manager, other)),
            Some(CloseCode::WrongEpoch)
        );
        assert_eq!(
            code(&local(1, Role::Manager, other), &worker),
            Some(CloseCode::WrongEpoch)
        );
        assert_eq!(worker.epoch(), one);

        let again = local(2, Role::Manager, 2 << 32 | 1);
        assert_eq!(code(&worker, &again), None);
        assert_eq!(worker.epoch(), again.epoch());
    }

    #[test]
    fn a_refusal_contains_the_reason() {
        let here = local(1, Role::Manager, 0);
        let there = local(2, Role::Manager, 0);
        let certified = Certified {
            node: NodeId(2),
            role: Role::Manager,
            issued: Index(0),
            expired: false,
        };

        let refused = |change: fn(&mut Hello)| {
            let mut hello = there.hello(LinkKind::Control);
            change(&mut hello);
            here.check(&hello, certified, OpenedBy::Peer)
                .unwrap_err()
                .code
        };

        assert_eq!(
            refused(|hello| hello.cluster = ClusterId(8)),
            CloseCode::WrongCluster
        );
        assert_eq!(
            refused(|hello| hello.node = NodeId(3)),
            CloseCode::NotAMember
        );
        assert_eq!(
            refused(|hello| hello.protocol_min = PROTOCOL_MAX + 1),
            CloseCode::Protocol
        );
    }
}
