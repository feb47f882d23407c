//! A replicated state without a log. All managers share one state, and the test chooses the leader.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use minicloud_core::command::{Applied, Command, Request};
use minicloud_core::id::{Index, NodeId};
use minicloud_core::state::ClusterState;
use minicloud_node_base::env::Clock;
use minicloud_node_consensus::cluster::{Leadership, ProposeError};
use minicloud_node_consensus::recent::RecentStates;
use minicloud_node_consensus::replicated::ReplicatedState;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::sleep;

/// The state that the managers share. Cheap to clone.
#[derive(Clone)]
pub struct FakeCluster {
    shared: Arc<Shared>,
}

struct Shared {
    clock: Arc<dyn Clock>,
    state: Mutex<ClusterState>,
    recent: Mutex<RecentStates>,
    applied: watch::Sender<Index>,
    managers: Mutex<BTreeMap<NodeId, watch::Sender<Leadership>>>,
    leader: Mutex<(Option<NodeId>, u64)>,
    faults: Mutex<Faults>,
    commands: Mutex<Vec<Command>>,
}

#[derive(Default)]
struct Faults {
    delay: Duration,
    /// The number of proposals that are lost before they are applied.
    lost: usize,
    /// The number of proposals that are applied without an answer.
    unanswered: usize,
}

/// The replicated state of one manager.
pub struct FakeManager {
    cluster: FakeCluster,
    node: NodeId,
}

impl FakeCluster {
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        FakeCluster {
            shared: Arc::new(Shared {
                clock,
                state: Mutex::default(),
                recent: Mutex::default(),
                applied: watch::Sender::default(),
                managers: Mutex::default(),
                leader: Mutex::default(),
                faults: Mutex::default(),
                commands: Mutex::default(),
            }),
        }
    }

    pub fn manager(&self, node: NodeId) -> Arc<FakeManager> {
        self.shared.managers.lock().entry(node).or_default();
        self.publish_leadership();
        Arc::new(FakeManager {
            cluster: self.clone(),
            node,
        })
    }

    /// Makes this manager the leader of a new term. With `None`, there is no leader.
    pub fn elect(&self, node: Option<NodeId>) {
        {
            let mut leader = self.shared.leader.lock();
            *leader = (node, leader.1 + 1);
        }
        self.publish_leadership();
    }

    pub fn state(&self) -> ClusterState {
        self.shared.state.lock().clone()
    }

    /// Applies a command at once, no matter who the leader is.
    pub fn apply(&self, command: Command) -> Result<Applied, ProposeError> {
        self.shared.commands.lock().push(command.clone());
        let request = Request {
            at: self.shared.clock.now(),
            key: None,
            command,
        };

        let (index, outcome) = {
            let mut state = self.shared.state.lock();
            let index = Index(state.index.0 + 1);
            let (outcome, touched) = state.apply(index, &request);
            self.shared.recent.lock().push(&state, touched.len());
            (index, outcome)
        };

        self.shared.applied.send_if_modified(|applied| {
            *applied = index.max(*applied);
            true
        });
        Ok(outcome?)
    }

    /// Returns every command so far, in order.
    pub fn commands(&self) -> Vec<Command> {
        self.shared.commands.lock().clone()
    }

    /// From now on, a proposal takes this long.
    pub fn delay_proposals(&self, delay: Duration) {
        self.shared.faults.lock().delay = delay;
    }

    /// Makes the next reports of task statuses fail. The first `lost` of them are not applied. The
    /// next `unanswered` of them are applied, but the caller gets an error.
    pub fn lose_reports(&self, lost: usize, unanswered: usize) {
        let mut faults = self.shared.faults.lock();
        faults.lost = lost;
        faults.unanswered = unanswered;
    }

    /// Waits for a condition. After a minute on tokio's clock, this panics and shows the state.
    pub async fn wait_for(&self, what: &str, wanted: impl Fn(&ClusterState) -> bool) {
        let mut changes = self.shared.applied.subscribe();
        let met = async {
            while !wanted(&self.state()) {
                changes
                    .changed()
                    .await
                    .expect("the cluster holds the sender");
            }
        };

        let result = tokio::time::timeout(Duration::from_secs(60), met).await;
        if result.is_err() {
            panic!("not within a minute: {what}\n{:#?}", self.state());
        }
    }

    fn publish_leadership(&self) {
        let (leader, term) = *self.shared.leader.lock();
        for (node, leadership) in self.shared.managers.lock().iter() {
            leadership.send_replace(Leadership {
                leader,
                leading: leader == Some(*node),
                term,
            });
        }
    }

    /// Returns whether this proposal is lost, and whether it is applied without an answer.
    fn next_fault(&self, command: &Command) -> (bool, bool) {
        let mut faults = self.shared.faults.lock();
        let report = matches!(command, Command::ReportStatus { .. });
        let lost = report && faults.lost > 0;
        let unanswered = report && !lost && faults.unanswered > 0;
        faults.lost -= usize::from(lost);
        faults.unanswered -= usize::from(unanswered);
        (lost, unanswered)
    }
}

#[async_trait]
impl ReplicatedState for FakeManager {
    async fn propose(&self, command: Command) -> Result<Applied, ProposeError> {
        let delay = self.cluster.shared.faults.lock().delay;
        if !delay.is_zero() {
            sleep(delay).await;
        }
        if !self.leadership().borrow().leading {
            return Err(ProposeError::Unavailable(
                "this manager does not lead".into(),
            ));
        }

        let (lost, unanswered) = self.cluster.next_fault(&command);
        if lost {
            return Err(ProposeError::Unavailable("lost".into()));
        }

        let applied = self.cluster.apply(command);
        if unanswered {
            Err(ProposeError::Unknown("no answer".into()))
        } else {
            applied
        }
    }

    fn state(&self) -> ClusterState {
        self.cluster.state()
    }

    fn recent_state(&self, index: Index) -> Option<ClusterState> {
        self.cluster.shared.recent.lock().nearest(index)
    }

    fn keep_state(&self, index: Index) {
        self.cluster.shared.recent.lock().keep(index);
    }

    fn changes(&self) -> watch::Receiver<Index> {
        self.cluster.shared.applied.subscribe()
    }

    fn leadership(&self) -> watch::Receiver<Leadership> {
        self.cluster
            .shared
            .managers
            .lock()
            .entry(self.node)
            .or_default()
            .subscribe()
    }

    fn members(&self) -> Vec<NodeId> {
        self.cluster
            .shared
            .managers
            .lock()
            .keys()
            .copied()
            .collect()
    }
}
