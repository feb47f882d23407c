//! A simulated machine: its data directory, its disk, and the node that runs on it.
use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_core::state::NodeDescription;
use minicloud_core::time::Timestamp;
use minicloud_net::{NoUplink, Switch};
use minicloud_node::node::control::{ControlPlane, Stop, endpoints_to};
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::member::Member;
use minicloud_node::testing::{FakeExecutor, FakeFiles, FakeImages, NoLogs};
use minicloud_node::worker::agent::{Agent, AgentOptions, StartedJobs};
use minicloud_node::worker::session::SessionHandle;
use minicloud_node::worker::volumes::LocalVolumes;
use minicloud_node_base::env::{Clock, Env, Random};
use minicloud_node_consensus::raft::Tuning;
use minicloud_node_transport::Transport;
use minicloud_node_transport::router::Services;
use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use tokio::time::{Instant, timeout};

use super::disk::SimDisk;
use super::net::Net;

pub(crate) struct Machine {
    pub hostname: String,
    pub address: SocketAddr,
    /// The data directory. It gets a new path after each crash, because Tokio tasks of the crashed
    /// node may still write to the old one.
    folder: PathBuf,
    disk: SimDisk,
    random: StdRng,
    start: Instant,
    clock_ahead: Duration,
    /// `None` while the machine is off.
    pub running: Option<Running>,
}

/// A running node.
pub(crate) struct Running {
    pub member: Arc<Member>,
    pub executor: Arc<FakeExecutor>,
    pub switch: Switch,
    pub session: SessionHandle,
    stop: Stop,
}

/// The largest difference between the clocks of two machines.
const CLOCK_SKEW_MAX: Duration = Duration::from_secs(20 * 60);

/// How long an operator waits for a node to start before looking for the reason.
const PATIENCE: Duration = Duration::from_secs(5);

struct SimClock {
    start: Instant,
    /// How far the clock of this machine is ahead.
    ahead: Duration,
}

impl Clock for SimClock {
    fn now(&self) -> Timestamp {
        Timestamp(1_800_000_000_000) + self.ahead + self.start.elapsed()
    }
}

struct SimRandom(Mutex<StdRng>);

impl Random for SimRandom {
    fn fill(&self, bytes: &mut [u8]) {
        self.0.lock().unwrap().fill_bytes(bytes);
    }
}

impl Machine {
    /// `start` is the time at which the simulation started.
    pub(crate) fn new(
        number: usize,
        folders: &Path,
        start: Instant,
        random: &mut StdRng,
    ) -> Machine {
        let last_byte = u8::try_from(number + 1).unwrap();
        Machine {
            hostname: format!("m{number}"),
            address: SocketAddr::from(([10, 0, 0, last_byte], 2377)),
            folder: folders.join(format!("m{number}-0")),
            disk: SimDisk::new(random.next_u64()),
            random: StdRng::seed_from_u64(random.next_u64()),
            start,
            clock_ahead: CLOCK_SKEW_MAX.mul_f64(random.random()),
            running: None,
        }
    }

    /// Returns the environment of a node that starts now.
    pub(crate) fn env(&mut self) -> Env {
        let random = StdRng::seed_from_u64(self.random.next_u64());
        Env {
            clock: Arc::new(SimClock {
                start: self.start,
                ahead: self.clock_ahead,
            }),
            random: Arc::new(SimRandom(Mutex::new(random))),
            disk: Arc::new(self.disk.after_restart()),
        }
    }

    pub(crate) fn data_dir(&self) -> DataDir {
        DataDir::lock(&self.folder).unwrap()
    }

    /// Fills the disk, or frees space.
    pub(crate) fn set_disk_full(&self, is_full: bool) {
        self.disk.set_full(is_full);
    }

    /// Whether the data directory contains a node.
    pub(crate) fn has_node(&self) -> bool {
        self.folder.join("node.json").exists()
    }

    /// The node in the data directory.
    pub(crate) fn node(&self) -> NodeId {
        let text = fs::read(self.folder.join("node.json")).unwrap();
        let file: serde_json::Value = serde_json::from_slice(&text).unwrap();
        serde_json::from_value(file["node"].clone()).unwrap()
    }

    pub(crate) fn has_log(&self) -> bool {
        self.disk.has_databases()
    }

    /// Starts the node in the data directory.
    pub(crate) async fn start(&mut self, net: &Net, tuning: Tuning) {
        let env = self.env();
        let dir = self.data_dir();
        let certified = dir.identity().unwrap().certified;
        let transport: Arc<dyn Transport> = Arc::new(net.attach(self.address, certified));
        let member = Arc::new(self.open(&env, dir, transport, tuning).await);

        let description = NodeDescription {
            version: env!("CARGO_PKG_VERSION").into(),
            memory_bytes: 8 << 30,
            cpu_millis: 4_000,
            ..Default::default()
        };
        let control = ControlPlane::new(member.clone(), self.hostname.clone(), description);
        let executor = FakeExecutor::new();
        super::world::script_tasks(&executor);
        let switch = Switch::new(certified.node, Arc::new(NoUplink));
        let (agent, _) = Agent::new(AgentOptions {
            node: certified.node,
            clock: env.clock,
            session: control.session(),
            executor: executor.clone(),
            images: Arc::new(FakeImages::default()),
            files: Arc::new(FakeFiles::default()),
            logs: Arc::new(NoLogs),
            consoles: Default::default(),
            volumes: Arc::new(LocalVolumes::new(self.folder.join("volumes"))),
            started_jobs: StartedJobs::new(self.folder.join("jobs")),
            switch: switch.clone(),
            on_view: endpoints_to(member.peers.clone()),
        });

        let (stop, session) = (Stop::default(), control.session());
        tokio::spawn(agent.run(stop.tasks.clone()));
        let deploying = super::world::carry_out_deployments(member.cluster.clone());
        tokio::spawn(stop.serving.clone().run_until_cancelled_owned(deploying));
        let (serving, parts) = (stop.serving.clone(), stop.clone());
        tokio::spawn(async move {
            let started = control.start(Services::default(), &parts);
            serving.run_until_cancelled(started).await
        });
        self.running = Some(Running {
            member,
            executor,
            switch,
            session,
            stop,
        });
    }

    /// Opens the node. If its disk is full, this can wait for space, and the operator then frees some.
    async fn open(
        &self,
        env: &Env,
        dir: DataDir,
        transport: Arc<dyn Transport>,
        tuning: Tuning,
    ) -> Member {
        let mut opening = pin!(Member::open_on(env, dir, transport, tuning));
        let opened = match timeout(PATIENCE, &mut opening).await {
            Ok(opened) => opened,
            Err(_) => {
                self.set_disk_full(false);
                opening.await
            }
        };
        opened.unwrap()
    }

    /// The machine loses power. Its network and its disk stop immediately, even if Tokio tasks of
    /// the node still run.
    pub(crate) fn crash(&mut self, net: &Net) {
        let Some(running) = self.running.take() else {
            return;
        };
        running.assert_consensus_runs();
        net.detach(self.address);
        self.disk.crash();
        self.replace_folder();
        running.stop.serving.cancel();
        running.stop.tasks.cancel();
    }

    /// The machine loses power and all its data.
    pub(crate) fn erase(&mut self, net: &Net) {
        self.crash(net);
        self.folder = self.next_folder();
        self.disk = SimDisk::new(self.random.next_u64());
    }

    fn replace_folder(&mut self) {
        let new = self.next_folder();
        copy(&self.folder, &new);
        self.folder = new;
    }

    /// The path of the data directory after the next crash.
    fn next_folder(&self) -> PathBuf {
        let name = self.folder.file_name().unwrap().to_str().unwrap();
        let (machine, crashes) = name.split_once('-').unwrap();
        let crashes: u32 = crashes.parse().unwrap();
        self.folder
            .with_file_name(format!("{machine}-{}", crashes + 1))
    }
}

impl Running {
    /// Panics if consensus has stopped by itself, for example because of a panic inside it.
    pub(crate) fn assert_consensus_runs(&self) {
        let Some(cluster) = self.member.cluster.get() else {
            return;
        };
        let mut failed = pin!(cluster.failed());
        let mut context = Context::from_waker(Waker::noop());
        if let Poll::Ready(reason) = failed.as_mut().poll(&mut context) {
            panic!("consensus stopped: {reason}");
        }
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let path = entry.unwrap().path();
        let copied = to.join(path.file_name().unwrap());
        if path.is_dir() {
            copy(&path, &copied);
        } else {
            fs::copy(&path, &copied).unwrap();
        }
    }
}
