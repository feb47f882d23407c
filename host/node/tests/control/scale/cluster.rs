//! Three managers and many workers, and what happens to them.
use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::id::{NetworkId, NodeId, ServiceId};
use minicloud_core::spec::{NetworkAttachment, NetworkSpec, ServiceSpec};
use minicloud_core::state::{Availability, ClusterState, NodeDescription, Role};
use minicloud_core::version::ClusterVersion;
use minicloud_core::view;
use minicloud_node::manager::dispatcher::{Dispatcher, DispatcherOptions};
use minicloud_node::manager::leader::{Leader, LeaderOptions};
use minicloud_node::manager::liveness::LivenessHandle;
use minicloud_node::testing::{FakeCluster, FakeStreams, TestClock, TestRandom};
use minicloud_node::worker::session::{
    Manager, Session, SessionHandle, SessionOptions, SessionStatus,
};
use minicloud_node_base::env::{Clock, Random};
use minicloud_node_transport::Peer;
use tempfile::TempDir;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::agent::{self, SharedViews};
use super::meter::{Meter, Wire};
use crate::world::{new_cluster, service_spec};

const MANAGERS: usize = 3;
/// A network has room for 65,000 tasks.
const NETWORKS: usize = 4;
const COMMIT_TIME: Duration = Duration::from_millis(3);
const ELECTION_TIME: Duration = Duration::from_millis(500);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);
const WAIT_MAX: Duration = Duration::from_secs(120);

pub(super) struct LargeCluster {
    pub meter: Arc<Meter>,
    log: FakeCluster,
    streams: FakeStreams,
    clock: Arc<dyn Clock>,
    random: Arc<dyn Random>,
    managers: Vec<Manager>,
    /// The nodes that are not lost.
    nodes: BTreeMap<NodeId, (SessionHandle, CancellationToken)>,
    networks: Vec<NetworkId>,
    /// Each service with its replicas.
    services: Vec<(ServiceId, u32)>,
    changes: usize,
    views: SharedViews,
    folder: TempDir,
}

impl LargeCluster {
    pub(super) async fn start(nodes: usize, wire: Wire) -> LargeCluster {
        let clock = TestClock::new();
        let mut cluster = LargeCluster {
            meter: Meter::new(),
            log: FakeCluster::new(Arc::clone(&clock)),
            streams: FakeStreams::default(),
            clock,
            random: TestRandom::new(7),
            managers: Vec::new(),
            nodes: BTreeMap::new(),
            networks: Vec::new(),
            services: Vec::new(),
            changes: 0,
            views: SharedViews::default(),
            folder: tempfile::tempdir().unwrap(),
        };

        cluster.apply(Command::CreateCluster(new_cluster()));
        let version = ClusterVersion::CURRENT;
        cluster.apply(Command::RaiseClusterVersion { version });
        cluster.log.delay_proposals(COMMIT_TIME);
        for _ in 0..NETWORKS {
            cluster.add_network();
        }

        for _ in 0..MANAGERS {
            cluster.add_manager(wire);
        }
        cluster.log.elect(cluster.managers[0].node);
        for _ in MANAGERS..nodes {
            cluster.add_worker();
        }
        cluster.settle().await;
        cluster
    }

    fn apply(&self, command: Command) -> Option<NodeId> {
        self.log.apply(command).unwrap().node
    }

    fn add_network(&mut self) {
        let id = NetworkId(self.random.next_u64() >> 4);
        let spec = NetworkSpec {
            name: format!("network-{}", self.networks.len()),
            labels: BTreeMap::new(),
            subnet: None,
            internal: false,
            attachable: false,
        };
        self.apply(Command::CreateNetwork { id, spec });
        self.networks.push(id);
    }

    fn add_manager(&mut self, wire: Wire) {
        let Peer { node, address, .. } = self.add_node(Role::Manager);
        let (replicated, liveness) = (self.log.manager(node), LivenessHandle::new());
        let dispatcher = Dispatcher::new(DispatcherOptions {
            replicated: replicated.clone(),
            liveness: liveness.clone(),
            clock: Arc::clone(&self.clock),
        });
        let leader = Leader::new(LeaderOptions {
            replicated,
            liveness,
            clock: Arc::clone(&self.clock),
            random: Arc::clone(&self.random),
        });

        let (meter, stop) = (&self.meter, &self.nodes[&node].1);
        self.streams
            .serve(address, meter.around(dispatcher.clone(), wire));
        tokio::spawn(Arc::clone(meter).count(dispatcher.run(stop.clone())));
        tokio::spawn(Arc::clone(meter).count(leader.run(stop.clone())));
    }

    pub(super) fn add_worker(&mut self) {
        self.add_node(Role::Worker);
    }

    fn add_node(&mut self, role: Role) -> Peer {
        let number = self.log.state().nodes.len() as u32 + 1;
        let ip = Ipv4Addr::from_bits(Ipv4Addr::LOCALHOST.to_bits() + number);
        let (hostname, address) = (format!("host-{number}"), SocketAddr::from((ip, 2377)));
        let node = self.apply(Command::AddNode {
            hostname: hostname.clone(),
            role,
            availability: Availability::Active,
            address,
        });
        if role == Role::Manager {
            self.managers.push(Manager { node, address });
        }

        let node = node.unwrap();
        let peer = Peer {
            node,
            role,
            address,
        };
        let (session, handle) = Session::new(SessionOptions {
            node,
            hostname,
            address,
            description: NodeDescription {
                version: env!("CARGO_PKG_VERSION").into(),
                ..NodeDescription::default()
            },
            dial: self.streams.dial_from(peer),
            managers: self.managers.clone(),
            managers_file: self.folder.path().join(format!("{node}.json")),
            clock: Arc::clone(&self.clock),
            random: Arc::clone(&self.random),
        });

        let stop = CancellationToken::new();
        tokio::spawn(session.run(stop.clone()));
        tokio::spawn(agent::run(handle.clone(), Arc::clone(&self.views)));
        self.nodes.insert(node, (handle, stop));
        peer
    }

    pub(super) fn create(&mut self, replicas: u32, change: impl FnOnce(&mut ServiceSpec)) {
        let number = self.services.len();
        let mut spec = Box::new(service_spec(&format!("service-{number}"), replicas));
        spec.networks.push(NetworkAttachment {
            network: self.networks[number % NETWORKS],
            aliases: Vec::new(),
        });
        change(&mut spec);

        let id = ServiceId(self.random.next_u64() >> 4);
        self.apply(Command::CreateService { id, spec });
        self.services.push((id, replicas));
    }

    /// Scales a random service, up and down in turn.
    pub(super) fn start_or_stop_a_task(&mut self) {
        self.changes += 1;
        let step = if self.changes.is_multiple_of(2) {
            1
        } else {
            -1
        };
        let at = self.random.next_u64() as usize % self.services.len();
        let (_, replicas) = &mut self.services[at];
        *replicas = replicas.saturating_add_signed(step);

        let replicas = [self.services[at]].into();
        self.apply(Command::ScaleServices { replicas });
    }

    /// Returns when the leader has noticed the loss.
    pub(super) async fn lose_workers(&mut self, count: usize) {
        for node in Vec::from_iter(self.nodes.keys().rev().take(count).copied()) {
            self.lose(node);
        }
        let has_noticed = |state: &ClusterState| self.are_only_live_nodes_ready(state);
        self.until("the nodes are down", has_noticed).await;
    }

    /// Returns when all other nodes have a session with the new leader.
    pub(super) async fn lose_leader(&mut self) {
        let (old, new) = (self.managers[0], self.managers[1]);
        self.lose(old.node.unwrap());
        self.log.elect(None);
        sleep(ELECTION_TIME).await;
        self.log.elect(new.node);

        let has_session = |(session, _): &(SessionHandle, _)| {
            *session.status().borrow() == SessionStatus::Connected(new)
        };
        let have_sessions = |_: &ClusterState| self.nodes.values().all(has_session);
        self.until("all nodes have a session", have_sessions).await;
    }

    fn lose(&mut self, node: NodeId) {
        self.streams.cut(self.log.state().nodes[&node].address);
        self.nodes.remove(&node).unwrap().1.cancel();
    }

    /// Waits until all tasks run, and all nodes know that.
    pub(super) async fn settle(&self) {
        let wanted: u32 = self.services.iter().map(|(_, replicas)| replicas).sum();
        self.until("all tasks run", |state| {
            let serving = state.tasks.values().filter(|task| state.serves(task));
            let knows =
                |(session, _): &(SessionHandle, _)| *session.acknowledged().borrow() == state.index;
            self.nodes.values().all(knows)
                && self.are_only_live_nodes_ready(state)
                && serving.count() == wanted as usize
        })
        .await;
    }

    fn are_only_live_nodes_ready(&self, state: &ClusterState) -> bool {
        let mut nodes = state.nodes.values();
        nodes.all(|node| node.is_ready() == self.nodes.contains_key(&node.id))
    }

    async fn until(&self, what: &str, holds: impl Fn(&ClusterState) -> bool) {
        let waited = timeout(WAIT_MAX, async {
            while !holds(&self.log.state()) {
                sleep(CHECK_INTERVAL).await;
            }
        });
        assert!(waited.await.is_ok(), "not in time: {what}");
    }

    /// Compares the views of all nodes with those that are built from the state.
    pub(super) fn check_views(&self) {
        let state = self.log.state();
        let (mut services, mut nodes) = (view::routes(&state).services, view::endpoints(&state));
        for (node, (session, _)) in &self.nodes {
            let view = Arc::clone(&session.view().borrow());
            assert!(view.routes.services == services && view.nodes == nodes);
            assert!(view.tasks == view::assignment(&state, *node));

            // The next node shares these rows, so its comparison is fast.
            (services, nodes) = (view.routes.services.clone(), view.nodes.clone());
        }
    }
}
