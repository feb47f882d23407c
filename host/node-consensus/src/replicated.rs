//! The replicated state, as the leader's loop and the dispatcher use it. `cluster::Cluster`
//! implements it in production, and `testing::FakeCluster` in tests.
use std::net::SocketAddr;

use async_trait::async_trait;
use minicloud_core::command::{Applied, Command};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::ClusterState;
use tokio::sync::watch;

use crate::cluster::{Cluster, Leadership, ProposeError};

#[async_trait]
pub trait ReplicatedState: Send + Sync + 'static {
    /// Proposes a command. On the leader, this returns after this node has applied the command.
    async fn propose(&self, command: Command) -> Result<Applied, ProposeError>;
    /// Returns the state after the last entry that this node has applied.
    fn state(&self) -> ClusterState;
    /// Returns the state at an earlier index, or else the nearest one that this node still has.
    fn recent_state(&self, _index: Index) -> Option<ClusterState> {
        None
    }
    /// Asks all managers to keep a recent state for a while, however many entries follow.
    fn keep_state(&self, _index: Index) {}
    /// Watches the index of `state`.
    fn changes(&self) -> watch::Receiver<Index>;
    fn leadership(&self) -> watch::Receiver<Leadership>;
    /// Returns the managers that keep the log: those that vote, and those that are catching up.
    fn members(&self) -> Vec<NodeId>;
    /// Adds an event about a copy of the node that was refused. `copy` is its address.
    fn report_copy(&self, _node: NodeId, _copy: SocketAddr) {}
}

#[async_trait]
impl ReplicatedState for Cluster {
    async fn propose(&self, command: Command) -> Result<Applied, ProposeError> {
        Cluster::propose(self, command).await
    }

    fn state(&self) -> ClusterState {
        Cluster::state(self)
    }

    fn recent_state(&self, index: Index) -> Option<ClusterState> {
        Cluster::recent_state(self, index)
    }

    fn keep_state(&self, index: Index) {
        Cluster::keep_state(self, index);
    }

    fn changes(&self) -> watch::Receiver<Index> {
        Cluster::changes(self)
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        Cluster::leadership(self)
    }

    fn members(&self) -> Vec<NodeId> {
        Cluster::members(self)
    }

    fn report_copy(&self, node: NodeId, copy: SocketAddr) {
        Cluster::report_copy(self, node, copy);
    }
}
