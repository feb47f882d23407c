//! The messages between a node and the leader on a dispatcher stream. They are frames of
//! MessagePack with named fields.
//!
//! No message contains its sender. The sender is the node in the certificate of the peer.
use std::net::{IpAddr, SocketAddr};

use minicloud_core::copies::Proposal;
use minicloud_core::id::{Index, NodeId, TaskId, VolumeId};
use minicloud_core::state::NodeDescription;
use minicloud_core::task::TaskStatus;
use minicloud_core::time::Timestamp;
use minicloud_core::view::{Patch, ViewDelta};
use serde::{Deserialize, Serialize};

use super::Fingerprint;

/// A message from a node. The first message of a session is `Hello`, which is sent only once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum ToLeader {
    Hello(Hello),
    Heartbeat,
    /// Task statuses. The leader answers with `Reported` when they are in the log. The node sends
    /// the next report after that answer.
    Report {
        sequence: u64,
        tasks: Vec<(TaskId, TaskStatus)>,
    },
    /// The node now uses the routes of the view at this index.
    Acknowledge {
        index: Index,
    },
    /// The node has deleted the data of these volumes.
    VolumesRemoved {
        volumes: Vec<VolumeId>,
    },
    /// The interfaces of the node have these public addresses.
    PublicAddresses {
        addresses: Vec<IpAddr>,
    },
    /// Steps for the volumes that the node leads.
    Proposals {
        proposals: Vec<Proposal>,
    },
    /// Instead of a session: asks any node which address it has for the sender, and who leads.
    Locate,
    /// Instead of a session: the sender is a copy of the receiver, and stops if the answer is
    /// [`ToNode::Heard`].
    CopyGivesUp,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Hello {
    pub(crate) hostname: String,
    /// The address at which other nodes reach this node.
    pub(crate) address: SocketAddr,
    pub(crate) description: NodeDescription,
    /// The index of the node's view from an earlier session. The node never gets an older view.
    #[serde(default)]
    pub(crate) seen: Index,
    #[serde(default)]
    pub(crate) process: Option<Process>,
    /// The rows that the node has.
    #[serde(default)]
    pub(crate) fingerprint: Box<Fingerprint>,
}

/// Distinguishes the processes that use the identity of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Process {
    /// Identifies the data directory and the boot of its machine, if the system allows that.
    pub(crate) place: Option<String>,
    pub(crate) started: Timestamp,
}

impl Process {
    /// Whether this process has locked the data directory of `other` later, so that `other` has ended.
    pub(crate) fn succeeds(&self, other: &Process) -> bool {
        self.place.is_some() && self.place == other.place && self.started > other.started
    }
}

/// A message from the leader, or from a manager that is not the leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum ToNode {
    /// The node must ask the leader, or another manager if `leader` is `None`. The stream ends
    /// after this message.
    NotLeader {
        leader: Option<(NodeId, SocketAddr)>,
    },
    /// The node cannot have a session. The stream ends after this message.
    Refused { reason: String },
    /// A change of the view. If `more` is set, the next frame continues the same change. The node
    /// must apply all pieces before it uses the view.
    View {
        delta: Box<ViewDelta>,
        #[serde(default)]
        more: bool,
    },
    /// The report with this sequence number is in the log.
    Reported { sequence: u64 },
    /// Every live node has acknowledged a view at or after this index.
    Acknowledged { index: Index },
    /// The node must delete the data of these volumes and then send `VolumesRemoved`.
    RemoveVolumes { volumes: Vec<VolumeId> },
    /// The answer to a heartbeat.
    Heard,
    /// The node is a copy of the one that has the session, and must stop. The stream ends after this
    /// message.
    Copy { original: SocketAddr },
    /// The answer to [`ToLeader::Locate`].
    Located {
        address: Option<SocketAddr>,
        #[serde(default)]
        leader: Option<(NodeId, SocketAddr)>,
    },
    /// An answer to [`ToLeader::CopyGivesUp`]: the copy must continue, because the sender may stop.
    GivesUpToo,
    /// Like [`ToNode::View`], for single backends and addresses. The view then has the index `to`.
    Patch {
        to: Index,
        patches: Vec<Patch>,
        more: bool,
    },
}
