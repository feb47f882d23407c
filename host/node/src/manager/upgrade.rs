//! Drives an upgrade while this manager is the leader. `minicloud_core::upgrade` decides, and explains it.
use std::collections::BTreeMap;

use futures::future::join_all;
use minicloud_core::command::Command;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::plan::upgrade::{Action, next};
use minicloud_core::spec::{Digest, Image};
use minicloud_core::state::ClusterState;
use minicloud_core::upgrade::{Order, ProgramStatus, Upgrade};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{StreamKind, frame};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::{Instant, sleep, timeout};
use tracing::{debug, info};

use crate::limits::UPGRADE_POLL_INTERVAL;

/// The first frame on a stream of the kind `Program`. Old and new programs exchange it, so it can only grow.
#[derive(Serialize, Deserialize)]
pub(crate) enum Call {
    /// By the id of the upgrade.
    Status(u64),
    Order(Order, Box<Upgrade>),
    /// The answer is the file.
    Download(u64),
    /// For a task that will move to the node. The answer comes at the end, and says whether it has succeeded.
    Compile(Box<Image>),
    /// The same for a task that the node would take over. The code is only stored on its disk.
    StandBy(Digest),
}

/// Runs until it is dropped.
pub(crate) async fn drive(cluster: Cluster, peers: Peers) {
    let mut changes = cluster.changes();
    // A new leader gives each step its full time, because the clocks of managers can differ.
    let mut unchanged: Option<(Index, Instant)> = None;

    loop {
        let is_running = |_: &Index| cluster.state().running_upgrade().is_some();
        changes.wait_for(is_running).await.map(drop).ok();

        let is_leader = cluster.leadership().borrow().leading;
        if is_leader
            && let Ok(state) = cluster.read().await
            && let Some(upgrade) = state.running_upgrade()
        {
            unchanged = unchanged.filter(|(revision, _)| *revision == upgrade.revision);
            let (_, since) = *unchanged.get_or_insert((upgrade.revision, Instant::now()));
            let statuses = statuses(&peers, &state, upgrade.id).await;
            let own = peers.local().node();
            let action = next(&state, upgrade, &statuses, own, since.elapsed());
            execute(&cluster, &peers, upgrade, action).await;
        } else if !is_leader {
            unchanged = None;
        }
        sleep(UPGRADE_POLL_INTERVAL).await;
    }
}

async fn execute(cluster: &Cluster, peers: &Peers, upgrade: &Upgrade, action: Action) {
    match action {
        Action::Set(new) => {
            info!(?new.phase, ?new.step, new.failure, "the upgrade continues");
            if let Err(error) = cluster.propose(Command::SetUpgrade(Box::new(new))).await {
                debug!(%error, "cannot record the progress of the upgrade");
            }
        }
        Action::Order(order, nodes) => {
            // Asking the nodes has taken time, in which another leader can have gone on.
            let now = cluster.read().await.unwrap_or_default();
            if now
                .upgrade()
                .is_some_and(|now| now.revision == upgrade.revision)
            {
                let order = Call::Order(order, Box::new(upgrade.clone()));
                join_all(nodes.iter().map(|node| call::<()>(peers, *node, &order))).await;
            }
        }
        _ => {}
    }
}

/// Asks all nodes. Those that do not answer are missing in the result.
pub(crate) async fn statuses(
    peers: &Peers,
    state: &ClusterState,
    upgrade: u64,
) -> BTreeMap<NodeId, ProgramStatus> {
    let question = Call::Status(upgrade);
    let question = &question;
    let ask = |node: NodeId| async move { Some((node, call(peers, node, question).await?)) };
    let answers = join_all(state.nodes.keys().copied().map(ask)).await;
    answers.into_iter().flatten().collect()
}

async fn call<T: DeserializeOwned>(peers: &Peers, node: NodeId, call: &Call) -> Option<T> {
    let asking = async {
        let mut stream = peers.open(node, StreamKind::Program).await.ok()?;
        frame::ask(&mut stream, call).await.ok()
    };
    timeout(QUERY_TIMEOUT, asking).await.ok()?
}
