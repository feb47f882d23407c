//! When this node may stand for election.
//!
//! A manager that joins, or is promoted again, starts with an empty log and receives the cluster's
//! history from the first entry on. In that history it may have been a voter, even the only one. If
//! it stood for election then, it would win alone and accept writes that no other manager sees. It
//! therefore waits until its log contains a membership change that is later than its admission.
use std::sync::Weak;

use minicloud_core::id::{Index, NodeId};
use openraft::alias::WatchReceiverOf;
use openraft::async_runtime::WatchReceiver;
use openraft::metrics::RaftMetrics;

use super::Shared;
use crate::raft::{StoredMembership, TypeConfig};

/// Whether `node` votes in a membership that is later than its admission. `admitted` is `None` for
/// the first manager of a cluster, because its log is its own from the first entry on.
pub(super) fn votes(membership: &StoredMembership, node: NodeId, admitted: Option<Index>) -> bool {
    let changed_at = membership.log_id().map(|id| Index(id.index()));
    let is_outdated = admitted.is_some() && changed_at <= admitted;

    !is_outdated && membership.voter_ids().any(|voter| voter == node)
}

/// Lets the node stand for election as soon as it votes. Returns then, or when consensus has ended.
pub(super) async fn allow_once_admitted(
    mut metrics: WatchReceiverOf<TypeConfig, RaftMetrics<TypeConfig>>,
    shared: Weak<Shared>,
) {
    loop {
        let membership = metrics.borrow_watched().membership_config.clone();
        let Some(shared) = shared.upgrade() else {
            return;
        };

        if votes(&membership, shared.peers.local().node(), shared.admitted) {
            shared.raft.runtime_config().elect(true);
            return;
        }

        drop(shared);
        if metrics.changed().await.is_err() {
            return;
        }
    }
}
