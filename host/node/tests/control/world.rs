//! Runs several nodes in one process with a fake log. Like a real node, each has a leader's loop, a
//! dispatcher, a session and an agent.
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::command::{Command, NewCluster, NodeChange};
use minicloud_core::id::{ClusterId, NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::spec::{Digest, Image, ServiceMode, ServiceSpec, TaskTemplate, UpdateConfig};
use minicloud_core::state::{Availability, ClusterState, NodeDescription, NodeStatus, Role, Task};
use minicloud_core::version::ClusterVersion;
use minicloud_net::{NoUplink, Switch};
use minicloud_node::manager::dispatcher::{Dispatcher, DispatcherOptions};
use minicloud_node::manager::leader::{Leader, LeaderOptions};
use minicloud_node::manager::liveness::LivenessHandle;
use minicloud_node::testing::{
    FakeCluster, FakeExecutor, FakeFiles, FakeImages, FakeStreams, NoLogs, TestClock, TestRandom,
};
use minicloud_node::worker::agent::{Agent, AgentOptions, StartedJobs};
use minicloud_node::worker::session::{Manager, Session, SessionHandle, SessionOptions};
use minicloud_node::worker::volumes::LocalVolumes;
use minicloud_node_base::env::{Clock, Random};
use minicloud_node_transport::Peer;
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

pub(crate) struct World {
    pub cluster: FakeCluster,
    pub streams: FakeStreams,
    clock: Arc<dyn Clock>,
    random: Arc<dyn Random>,
    nodes: BTreeMap<NodeId, Node>,
    began: Instant,
    folder: TempDir,
}

struct Node {
    executor: Arc<FakeExecutor>,
    session: SessionHandle,
    shutdown: CancellationToken,
    agent: Option<JoinHandle<()>>,
}

pub(crate) fn ids(tasks: &[Arc<Task>]) -> Vec<TaskId> {
    tasks.iter().map(|task| task.id).collect()
}

pub(crate) fn running(state: &ClusterState, service: &str) -> Vec<Arc<Task>> {
    let Ok(service) = state.find_service(service) else {
        return Vec::new();
    };
    state
        .tasks_of_service(service.id)
        .filter(|task| task.is_running())
        .cloned()
        .collect()
}

impl World {
    /// Starts a cluster with this many managers. The first one is the leader.
    pub(crate) async fn start(managers: usize) -> World {
        let clock = TestClock::new();
        let mut world = World {
            cluster: FakeCluster::new(Arc::clone(&clock)),
            streams: FakeStreams::default(),
            clock,
            random: TestRandom::new(7),
            nodes: BTreeMap::new(),
            began: Instant::now(),
            folder: tempfile::tempdir().unwrap(),
        };

        world
            .cluster
            .apply(Command::CreateCluster(new_cluster()))
            .unwrap();
        let version = ClusterVersion::PREVIOUS;
        let raise = Command::RaiseClusterVersion { version };
        world.cluster.apply(raise).unwrap();
        for _ in 0..managers {
            world.add_node();
        }

        let first = world.nodes().next();
        world.cluster.elect(first);
        world
            .cluster
            .wait_for("all nodes are ready", |state| {
                state.nodes.values().all(|node| node.is_ready())
            })
            .await;
        world.began = Instant::now();
        world
    }

    pub(crate) fn add_node(&mut self) -> NodeId {
        let number = self.nodes.len() as u16 + 1;
        let add = Command::AddNode {
            hostname: format!("host-{number}"),
            role: Role::Manager,
            availability: Availability::Active,
            address: SocketAddr::from(([127, 0, 0, number as u8], 2377)),
        };
        let node = self.cluster.apply(add).unwrap().node.unwrap();
        self.start_node(node);
        node
    }

    pub(crate) fn start_node(&mut self, node: NodeId) {
        let shutdown = CancellationToken::new();
        let (hostname, address) = match self.cluster.state().nodes.get(&node) {
            Some(row) => (row.hostname.clone(), row.address),
            // The node was removed from the cluster.
            None => ("gone".into(), SocketAddr::from(([127, 0, 0, 99], 1))),
        };

        let dispatcher = self.start_manager(node, &shutdown);
        self.streams.serve(address, dispatcher);
        let peer = Peer {
            node,
            role: Role::Manager,
            address,
        };

        let known = self
            .cluster
            .state()
            .nodes
            .values()
            .map(|row| Manager {
                node: Some(row.id),
                address: row.address,
            })
            .collect();
        let (session, handle) = Session::new(SessionOptions {
            node,
            hostname,
            address,
            description: NodeDescription {
                version: "test".into(),
                memory_bytes: 8 << 30,
                cpu_millis: 4_000,
                ..Default::default()
            },
            dial: self.streams.dial_from(peer),
            managers: known,
            managers_file: self.folder.path().join(format!("{node}.managers.json")),
            clock: Arc::clone(&self.clock),
            random: Arc::clone(&self.random),
        });

        let executor = FakeExecutor::new();
        let (agent, _) = Agent::new(AgentOptions {
            node,
            clock: Arc::clone(&self.clock),
            session: handle.clone(),
            executor: executor.clone(),
            images: Arc::new(FakeImages::default()),
            files: Arc::new(FakeFiles::default()),
            logs: Arc::new(NoLogs),
            consoles: Default::default(),
            volumes: Arc::new(LocalVolumes::new(self.folder.path().join(node.to_string()))),
            started_jobs: StartedJobs::new(self.folder.path().join(format!("{node}.jobs"))),
            switch: Switch::new(node, Arc::new(NoUplink)),
            on_view: Box::new(|_| {}),
        });

        tokio::spawn(session.run(shutdown.clone()));
        let agent = tokio::spawn(agent.run(shutdown.clone()));
        self.nodes.insert(
            node,
            Node {
                executor,
                session: handle,
                shutdown,
                agent: Some(agent),
            },
        );
    }

    fn start_manager(&self, node: NodeId, shutdown: &CancellationToken) -> Arc<Dispatcher> {
        let manager = self.cluster.manager(node);
        let liveness = LivenessHandle::new();
        let dispatcher = Dispatcher::new(DispatcherOptions {
            replicated: manager.clone(),
            liveness: liveness.clone(),
            clock: Arc::clone(&self.clock),
        });
        let leader = Leader::new(LeaderOptions {
            replicated: manager,
            liveness,
            clock: Arc::clone(&self.clock),
            random: Arc::clone(&self.random),
        });
        tokio::spawn(Arc::clone(&dispatcher).run(shutdown.clone()));
        tokio::spawn(leader.run(shutdown.clone()));
        dispatcher
    }

    /// Stops a node gracefully.
    pub(crate) async fn stop_node(&mut self, node: NodeId) {
        let node = self.nodes.get_mut(&node).unwrap();
        node.shutdown.cancel();
        node.agent.take().unwrap().await.unwrap();
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.nodes.keys().copied()
    }

    pub(crate) fn three(&self) -> [NodeId; 3] {
        self.nodes().collect::<Vec<_>>().try_into().unwrap()
    }

    pub(crate) fn address(&self, node: NodeId) -> SocketAddr {
        self.cluster.state().nodes[&node].address
    }

    pub(crate) fn executor(&self, node: NodeId) -> &FakeExecutor {
        &self.nodes[&node].executor
    }

    pub(crate) fn session_status(&self, node: NodeId) -> String {
        format!("{:?}", *self.nodes[&node].session.status().borrow())
    }

    pub(crate) fn elapsed(&self) -> Duration {
        self.began.elapsed()
    }

    pub(crate) fn create(&self, name: &str, replicas: u32) {
        self.create_with(name, replicas, |_| {});
    }

    pub(crate) fn create_with(
        &self,
        name: &str,
        replicas: u32,
        change: impl FnOnce(&mut ServiceSpec),
    ) {
        let mut spec = service_spec(name, replicas);
        change(&mut spec);
        self.cluster
            .apply(Command::CreateService {
                id: ServiceId(self.random.next_u64() % 1_000_000),
                spec: Box::new(spec),
            })
            .unwrap();
    }

    pub(crate) fn scale(&self, name: &str, replicas: u32) {
        let id = self.cluster.state().find_service(name).unwrap().id;
        self.cluster
            .apply(Command::ScaleServices {
                replicas: [(id, replicas)].into(),
            })
            .unwrap();
    }

    pub(crate) fn remove(&self, name: &str) {
        let id = self.cluster.state().find_service(name).unwrap().id;
        self.cluster.apply(Command::RemoveService { id }).unwrap();
    }

    pub(crate) fn available(&self, node: NodeId, availability: Availability) {
        let change = NodeChange {
            availability: Some(availability),
            ..NodeChange::default()
        };
        self.cluster
            .apply(Command::UpdateNode { node, change })
            .unwrap();
    }

    /// Waits until exactly this many tasks of the service run, in the state and on the nodes.
    pub(crate) async fn converged(&self, service: &str, tasks: usize) {
        self.cluster
            .wait_for(&format!("{tasks} tasks of {service} run"), |state| {
                running(state, service).len() == tasks
            })
            .await;

        let prefix = format!("{service}.");
        let count_on_nodes = || {
            let mut count = 0;
            for node in self.nodes.values() {
                if !node.shutdown.is_cancelled() {
                    let running = node.executor.running();
                    count += running
                        .iter()
                        .filter(|name| name.starts_with(&prefix))
                        .count();
                }
            }
            count
        };
        let what = format!("{tasks} tasks of {service} run on the nodes");
        self.until(&what, || count_on_nodes() == tasks).await;
    }

    /// Waits for a condition, for up to a minute on tokio's clock.
    pub(crate) async fn until(&self, what: &str, condition: impl Fn() -> bool) {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !condition() {
            assert!(Instant::now() < deadline, "not within a minute: {what}");
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }

    /// Returns the tasks of the service that the node's executor runs, regardless of the state.
    pub(crate) fn running_on(&self, node: NodeId, service: &str) -> Vec<Arc<Task>> {
        let state = self.cluster.state();
        let Ok(service) = state.find_service(service) else {
            return Vec::new();
        };

        let ids = self.executor(node).running_ids();
        ids.iter()
            .filter_map(|id| state.tasks.get(id))
            .filter(|task| task.service == service.id)
            .cloned()
            .collect()
    }

    /// Returns how many tasks were started on all nodes so far.
    pub(crate) fn starts(&self) -> usize {
        let mut count = 0;
        for node in self.nodes.values() {
            let asked = node.executor.asked();
            count += asked
                .iter()
                .filter(|asked| asked.starts_with("start"))
                .count();
        }
        count
    }

    /// Returns the nodes that were ever set to this status.
    pub(crate) fn status_changes(&self, wanted: NodeStatus) -> Vec<NodeId> {
        let mut changed = Vec::new();
        for command in self.cluster.commands() {
            if let Command::SetNodeStatus { nodes } = command {
                let matching = nodes.into_iter().filter(|(_, status)| *status == wanted);
                changed.extend(matching.map(|(node, _)| node));
            }
        }
        changed
    }
}

impl Drop for World {
    fn drop(&mut self) {
        for node in self.nodes.values() {
            node.shutdown.cancel();
        }
    }
}

pub(crate) fn service_spec(name: &str, replicas: u32) -> ServiceSpec {
    ServiceSpec {
        name: name.into(),
        labels: BTreeMap::new(),
        mode: ServiceMode::Replicated { replicas },
        task: TaskTemplate::new(Image {
            name: name.into(),
            digest: Digest([1; 32]),
        }),
        networks: Vec::new(),
        endpoint_mode: Default::default(),
        ports: Vec::new(),
        update: UpdateConfig::default(),
        rollback: UpdateConfig::default(),
        routes: Vec::new(),
        weight: None,
        automation: Default::default(),
    }
}

pub(crate) fn new_cluster() -> NewCluster {
    NewCluster {
        id: ClusterId(1),
        ca_certificate: String::new(),
        ca_key: String::new(),
        worker_secret_hash: [0; 32],
        manager_secret_hash: [0; 32],
        address_pool: "10.0.0.0/8".parse().unwrap(),
        ingress_network: NetworkId(1),
        egress_network: None,
    }
}
