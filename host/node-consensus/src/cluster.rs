//! The handle on the replicated state, on managers. It proposes commands, reads and watches the
//! state, and changes which nodes are managers.
//!
//! Every manager offers all of this. A request that only the leader can handle is forwarded to the
//! leader over `StreamKind::Forward`. A command that must not be applied twice has a key, so that
//! its proposal can be repeated if the answer was lost.
mod copies;
mod elections;
mod forward;
mod full_disk;
mod kept_states;
mod leadership;
mod members;
mod minority;
mod pause;
mod propose;
mod quorum;
mod reconcile;
mod silent_leader;
mod slot;
mod span;
mod split_vote;
mod tokens;
mod transfer;
mod unconfirmed;

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use minicloud_core::command::Rejection;
use minicloud_core::erased::Erased;
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::{ClusterState, Role};
use minicloud_core::version::ClusterVersion;
use minicloud_node_base::env::Env;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::{Allow, Members, Services};
use minicloud_node_transport::{Certified, StreamKind};
use openraft::async_runtime::WatchReceiver;
use serde::{Deserialize, Serialize};
use tokio::sync::{Mutex, mpsc, watch};
use tokio_util::sync::CancellationToken;
use tracing::{error, warn};

use crate::events::Events;
use crate::limits::BALLOTS_QUEUED_MAX;
use crate::raft::log::LogStore;
use crate::raft::machine::{Machine, WeakMachine};
use crate::raft::promise::Promise;
use crate::raft::{Closed, Gate, Network, Raft, RaftService, Slack, StoreError, Tuning};
use forward::ForwardService;
pub use leadership::Leadership;
pub use slot::ClusterSlot;
pub use unconfirmed::Unconfirmed;

/// The replicated state, as this manager uses it. Cheap to clone.
#[derive(Clone)]
pub struct Cluster {
    shared: Arc<Shared>,
}

struct Shared {
    env: Env,
    peers: Peers,
    raft: Erased<Raft>,
    log: Erased<LogStore>,
    machine: Erased<Machine>,
    slack: Erased<Slack>,
    gate: Gate,
    /// See `Network::commit_awaited`.
    commit_awaited: watch::Sender<()>,
    leadership: watch::Sender<Leadership>,
    /// Why this node can no longer take part in consensus.
    failure: watch::Sender<Option<String>>,
    /// Cancelled when this node stops taking part in consensus.
    ended: CancellationToken,
    /// Whether this manager is the leader, and no manager has space for new data on its disk.
    refuses_data: AtomicBool,
    /// Held by the leader while it changes the membership, because openraft allows only one change
    /// at a time.
    membership: Mutex<()>,
    /// The log entry after which this node became a manager. See `elections`.
    admitted: Option<Index>,
}

/// Why a proposal or a read has no result.
#[derive(Clone, Debug, thiserror::Error)]
pub enum ProposeError {
    #[error(transparent)]
    Rejected(#[from] Rejection),
    /// The change was not applied.
    #[error("the cluster cannot process the request: {0}")]
    Unavailable(String),
    /// The change may or may not have been applied.
    #[error("no answer, so the change may or may not have been applied: {0}")]
    Unknown(String),
}

/// A manager, as `minicloud node ls` shows it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ManagerStatus {
    pub node: NodeId,
    pub address: SocketAddr,
    pub leader: bool,
    /// Whether the manager votes. A new manager does not vote until it has caught up.
    pub voter: bool,
    /// Whether the manager has answered the leader recently.
    pub reachable: bool,
}

/// Why consensus cannot start.
#[derive(Debug, thiserror::Error)]
pub enum ClusterError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("cannot start consensus: {0}")]
    Raft(String),
}

impl Cluster {
    /// Opens the log and the state in `directory`, and takes part in consensus. A new manager
    /// starts with an empty directory and must then call [`Cluster::enlist`]. `certified` is the
    /// index of the state in which the node got its certificate, and `promise` is what it promised
    /// when it was a manager before.
    pub async fn open(
        env: &Env,
        directory: &Path,
        peers: &Peers,
        certified: Index,
        promise: Promise,
        tuning: &Tuning,
    ) -> Result<Cluster, ClusterError> {
        let log = LogStore::open(env, directory)?;
        let machine = Machine::open(env, directory)?;
        crate::raft::check_pair(directory, &log, &machine)?;
        let admitted = log.admitted(certified, promise)?;

        let local = peers.local();
        let mut config = crate::raft::config(&local.cluster().to_string(), tuning)
            .map_err(|error| ClusterError::Raft(error.to_string()))?;
        config.enable_elect = admitted.is_none();

        learn_members(peers, &machine.state());
        let (ballot_sender, ballots) = mpsc::channel(BALLOTS_QUEUED_MAX);
        let slack = Slack::new(machine.downgrade());
        let network = Network::new(peers.clone(), ballot_sender).with_timing(tuning, slack.clone());
        let commit_awaited = network.commit_awaited();
        let raft = Raft::new(
            local.node(),
            Arc::new(config),
            network,
            log.clone(),
            machine.clone(),
        )
        .await
        .map_err(|error| ClusterError::Raft(error.to_string()))?;

        let shared = Arc::new(Shared {
            env: env.clone(),
            peers: peers.clone(),
            raft: Erased::new(raft),
            log: Erased::new(log),
            machine: Erased::new(machine),
            slack: Erased::new(slack),
            gate: Gate::default(),
            commit_awaited,
            leadership: watch::Sender::default(),
            failure: watch::Sender::default(),
            ended: CancellationToken::new(),
            refuses_data: AtomicBool::new(false),
            membership: Mutex::default(),
            admitted,
        });

        if admitted.is_some() {
            let metrics = shared.raft.metrics();
            tokio::spawn(elections::allow_once_admitted(
                metrics,
                Arc::downgrade(&shared),
            ));
        }

        tokio::spawn(split_vote::repeat_split_elections(
            ballots,
            Arc::downgrade(&shared),
        ));
        tokio::spawn(silent_leader::time_elections(
            Arc::downgrade(&shared),
            shared.leadership.subscribe(),
            tuning.election_timeout,
        ));
        tokio::spawn(minority::release_followers(
            Arc::downgrade(&shared),
            shared.leadership.subscribe(),
            tuning.heartbeat_timeout(),
        ));
        tokio::spawn(reconcile::reconcile_while_leading(Arc::downgrade(&shared)));
        tokio::spawn(full_disk::yield_when_disk_is_full(Arc::downgrade(&shared)));

        // These tasks do not keep consensus alive. They end when the last handle is dropped.
        tokio::spawn(leadership::watch_raft(
            local.node(),
            shared.raft.server_metrics(),
            shared.raft.metrics(),
            env.disk.clone(),
            shared.slack.clone(),
            shared.leadership.clone(),
            shared.failure.clone(),
        ));
        tokio::spawn(watch_state(
            shared.peers.clone(),
            shared.machine.downgrade(),
            shared.machine.index(),
        ));
        tokio::spawn(start_journal(
            shared.log.journal_starter(),
            shared.machine.downgrade(),
            shared.machine.index(),
        ));
        tokio::spawn(leadership::name_leaders(
            shared.leadership.subscribe(),
            shared.machine.downgrade(),
            shared.machine.events(),
        ));
        Ok(Cluster { shared })
    }

    /// Adds the services that a manager offers to other managers: Raft's messages, and requests for
    /// the leader. Also adds the list of members, which decides whose streams are served.
    pub fn serve(&self, services: Services) -> Services {
        let raft = Arc::new(RaftService::new(
            self.shared.raft.clone(),
            self.shared.gate.clone(),
            self.shared.log.confirmed_before(),
        ));
        let forward = Arc::new(ForwardService::new(self.clone()));
        let services = services.members(Arc::new(self.clone()));
        services
            .stream(StreamKind::Raft, Allow::RaftMembers, raft)
            .stream(StreamKind::Forward, Allow::Managers, forward)
    }

    /// Returns the state after the last entry that this node has applied.
    pub fn state(&self) -> ClusterState {
        self.shared.machine.state()
    }

    pub(crate) fn recent_state(&self, index: Index) -> Option<ClusterState> {
        self.shared.machine.recent_state(index)
    }

    /// Watches the index of [`Cluster::state`].
    pub fn changes(&self) -> watch::Receiver<Index> {
        self.shared.machine.index()
    }

    /// Returns the events of the cluster, as this node applies them.
    pub fn events(&self) -> Events {
        self.shared.machine.events()
    }

    pub fn leadership(&self) -> watch::Receiver<Leadership> {
        self.shared.leadership.subscribe()
    }

    /// Waits until [`Cluster::state`] is at `index` or later. Does not return if this node stops
    /// taking part in consensus before that.
    pub async fn wait_applied(&self, index: Index) {
        // This cannot fail, because `self` holds the sender.
        let _ = self.changes().wait_for(|at| *at >= index).await;
    }

    /// Waits until this node can no longer take part in consensus, for example because the disk
    /// failed. Returns the reason.
    pub async fn failed(&self) -> String {
        let mut failure = self.shared.failure.subscribe();
        let reason = match failure.wait_for(Option::is_some).await {
            Ok(reason) => reason.clone(),
            Err(_) => None,
        };
        match reason {
            Some(reason) => reason,
            None => std::future::pending().await,
        }
    }

    /// Stops confirming entries and granting votes until the returned value is dropped.
    pub async fn pause(&self) -> Closed {
        self.shared.gate.close().await
    }

    /// Returns what this node has promised to the other managers until now.
    pub fn promise(&self) -> Promise {
        self.shared.log.promise()
    }

    /// Waits until this node stops taking part in consensus, because it shuts down or was demoted.
    pub async fn ended(&self) {
        self.shared.ended.cancelled().await;
    }

    /// Transfers leadership if this node is the leader, stops taking part in consensus, and writes
    /// the state to disk.
    pub async fn shutdown(&self) {
        if let Err(error) = self.transfer_between_changes().await {
            warn!(?error, "cannot transfer leadership before stopping");
        }

        self.shared.ended.cancel();
        self.shared.env.disk.stop_waiting();
        if let Err(error) = self.shared.raft.shutdown().await {
            error!(%error, "consensus did not stop gracefully");
        }
        if let Err(error) = self.shared.machine.checkpoint().await {
            error!(%error, "cannot write the state");
        }
    }

    fn is_leader(&self) -> bool {
        self.shared.leadership.borrow().leading
    }
}

impl Members for Cluster {
    fn role(&self, certified: Certified) -> Option<Role> {
        let state = self.state();
        let listed = state.nodes.get(&certified.node).map(|row| row.role);
        certified.current_role(listed, state.index)
    }

    /// Until its removal is committed, a member can become the leader and undo it.
    fn is_raft_member(&self, node: NodeId) -> bool {
        let metrics = self.shared.raft.metrics();
        let metrics = metrics.borrow_watched();
        [
            &metrics.membership_config,
            &metrics.committed_membership_config,
        ]
        .iter()
        .any(|stored| stored.membership().get_node(&node).is_some())
    }
}

/// Watches the state, and updates the addresses of members and the epoch of the cluster.
async fn watch_state(peers: Peers, machine: WeakMachine, mut changes: watch::Receiver<Index>) {
    let mut seen = ClusterState::default();
    while let Some(state) = machine.state() {
        if !state.nodes.ptr_eq(&seen.nodes) {
            learn_members(&peers, &state);
        }
        seen = state;

        if changes.changed().await.is_err() {
            return;
        }
    }
}

/// Until an old cluster has risen to version 0.5, a manager can return to a program that knows no journal.
async fn start_journal(
    start: impl FnOnce(),
    machine: WeakMachine,
    mut changes: watch::Receiver<Index>,
) {
    while let Some(version) = machine.state().map(|state| state.cluster_version()) {
        if version >= ClusterVersion::V0_5 {
            return start();
        }
        if changes.changed().await.is_err() {
            return;
        }
    }
}

fn learn_members(peers: &Peers, state: &ClusterState) {
    let local = peers.local();
    if let Some(cluster) = &state.cluster {
        local.raise_epoch(cluster.epoch);
    }

    for node in state.nodes.values().filter(|node| node.id != local.node()) {
        peers.learn(node.id, node.address, node.role);
    }
}
