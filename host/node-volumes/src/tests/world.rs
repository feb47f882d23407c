//! The simulated nodes, the network between them, and their faults.
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use async_trait::async_trait;
use minicloud_core::copies::{CopySet, Proposal};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, StreamKind, memory_stream};
use parking_lot::Mutex;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::disk::{Platter, SimDisk};
use super::task::History;
use super::{authority, task};
use crate::stage::Stages;
use crate::{Copies, CopiesService, Host, LeaseService};

pub(super) const NODES: u64 = 4;
pub(super) const VOLUME: VolumeId = VolumeId(1);
/// How often waiting parts of the simulation look again.
pub(super) const TICK: Duration = Duration::from_millis(100);

pub(crate) struct World {
    pub copies: usize,
    pub min_copies: u32,
    pub roles: Mutex<Arc<CopySet>>,
    pub history: Mutex<History>,
    pub is_task_idle: AtomicBool,
    started: Instant,
    random: Mutex<StdRng>,
    pub platters: BTreeMap<NodeId, Arc<Mutex<Platter>>>,
    processes: Mutex<BTreeMap<NodeId, Process>>,
    cuts: Mutex<BTreeSet<(NodeId, NodeId)>>,
    /// A node that renews its leases and greets leaders, but then gives no answer, as if its disk hung.
    pub mute: Mutex<Option<NodeId>>,
    log: Mutex<Vec<String>>,
    failure: Mutex<Option<String>>,
}

#[derive(Clone)]
pub(super) struct Process {
    pub node: NodeId,
    pub copies: Arc<Copies>,
    pub disk: SimDisk,
    pub ended: CancellationToken,
    /// Whether its view has the volume.
    pub has_view: Arc<AtomicBool>,
}

struct SimHost(Arc<World>, NodeId, CancellationToken);

impl World {
    pub(crate) fn start(seed: u64) -> Arc<World> {
        let (copies, min_copies) = [(3, 2), (3, 1), (2, 1), (3, 2), (2, 2)][seed as usize % 5];
        // Some clusters have not finished their upgrade from version 0.4.
        let mut roles = CopySet::new(NodeId(1), 1);
        roles.history.is_kept = seed % 11 != 10;

        let world = Arc::new(World {
            copies,
            min_copies,
            roles: Mutex::new(Arc::new(roles)),
            history: Mutex::default(),
            is_task_idle: AtomicBool::new(false),
            started: Instant::now(),
            random: Mutex::new(StdRng::seed_from_u64(seed)),
            platters: (1..=NODES)
                .map(|node| (NodeId(node), Arc::default()))
                .collect(),
            processes: Mutex::default(),
            cuts: Mutex::default(),
            mute: Mutex::default(),
            log: Mutex::default(),
            failure: Mutex::default(),
        });

        for node in world.platters.keys() {
            world.boot(*node);
        }
        tokio::spawn(authority::plan(Arc::clone(&world)));
        world
    }

    pub(crate) fn roles(&self) -> Arc<CopySet> {
        self.roles.lock().clone()
    }

    pub(crate) fn copies_of(&self, node: NodeId) -> Arc<Copies> {
        self.processes.lock()[&node].copies.clone()
    }

    pub(crate) fn random(&self, range: Range<u64>) -> u64 {
        self.random.lock().random_range(range)
    }

    pub(crate) fn millis(&self, range: Range<u64>) -> Duration {
        Duration::from_millis(self.random(range))
    }

    pub(crate) fn note(&self, line: String) {
        self.log
            .lock()
            .push(format!("{:?} {line}", self.started.elapsed()));
    }

    pub(crate) fn fail(&self, reason: String) {
        self.note(reason);
        self.failure
            .lock()
            .get_or_insert_with(|| self.log.lock().join("\n"));
    }

    pub(crate) fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Whether the node runs, and can exchange packets with another one or with the authority.
    pub(crate) fn reaches(&self, node: NodeId, other: NodeId) -> bool {
        let is_on = |node| {
            let platter = self.platters.get(&node);
            platter.is_none_or(|platter| platter.lock().calls_left != Some(0))
        };
        let runs = self.processes.lock().contains_key(&node);
        runs && is_on(node) && is_on(other) && !self.cuts.lock().contains(&(node, other))
    }

    pub(crate) fn cut(&self, one: NodeId, other: NodeId) {
        self.note(format!("cut {one} from {other}"));
        self.cuts.lock().extend([(one, other), (other, one)]);
    }

    pub(crate) fn isolate(&self, node: NodeId) {
        (0..=NODES).for_each(|other| self.cut(node, NodeId(other)));
    }

    pub(crate) fn fill_disk(&self, node: NodeId) {
        self.note(format!("the disk of {node} is full"));
        self.platters[&node].lock().is_full = true;
    }

    pub(crate) fn heal(&self) {
        self.note("heal".to_owned());
        self.cuts.lock().clear();
        for platter in self.platters.values() {
            platter.lock().is_full = false;
        }
    }

    /// Ends the process, and starts another one after a while.
    pub(crate) fn kill(self: &Arc<Self>, node: NodeId) {
        let Some(process) = self.processes.lock().remove(&node) else {
            return;
        };
        self.note(format!("kill {node}"));
        process.ended.cancel();
        process.copies.stop();
        self.platters[&node].lock().end_process();

        let world = Arc::clone(self);
        tokio::spawn(async move {
            sleep(world.millis(10..3_000)).await;
            world.boot(node);
        });
    }

    pub(crate) fn lose_power(self: &Arc<Self>, node: NodeId) {
        self.kill(node);
        self.note(format!("{node} loses power"));
        self.platters[&node]
            .lock()
            .lose_power(self.random(0..u64::MAX));
    }

    /// Cuts the power in the middle of the work with the disk.
    pub(crate) fn lose_power_soon(self: &Arc<Self>, node: NodeId) {
        let (world, platter) = (Arc::clone(self), Arc::clone(&self.platters[&node]));
        platter.lock().calls_left.get_or_insert(self.random(1..40));
        tokio::spawn(async move {
            while platter.lock().calls_left.is_some_and(|count| count > 0) {
                sleep(TICK).await;
            }
            if platter.lock().calls_left.is_some() {
                world.lose_power(node);
            }
        });
    }

    pub(crate) fn stop(&self) {
        for process in std::mem::take(&mut *self.processes.lock()).values() {
            process.copies.stop();
        }
    }

    fn boot(self: &Arc<Self>, node: NodeId) {
        self.note(format!("start {node}"));
        let (disk, ended) = (
            SimDisk::new(&self.platters[&node]),
            CancellationToken::new(),
        );
        let (host, own) = (
            Arc::new(SimHost(Arc::clone(self), node, ended.clone())),
            disk.clone(),
        );
        let disks = move |_| Arc::new(own.clone()) as _;
        let stages = Stages::new("unused".into(), 0);
        let process = Process {
            node,
            copies: Copies::on_disks(node, host, self.random(0..u64::MAX), disks, stages),
            disk,
            ended: ended.clone(),
            has_view: Arc::default(),
        };

        self.processes.lock().insert(node, process.clone());
        let views = authority::send_views(Arc::clone(self), process.clone());
        tokio::spawn(ended.clone().run_until_cancelled_owned(views));
        tokio::spawn(ended.run_until_cancelled_owned(task::run(Arc::clone(self), process)));
    }

    /// Carries one direction of a stream. A cut delays the bytes, and the end of a process does too.
    async fn carry(
        &self,
        (from, to, kind): (NodeId, NodeId, StreamKind),
        mut reader: ReadHalf<BoxStream>,
        mut writer: WriteHalf<BoxStream>,
    ) -> io::Result<()> {
        let (mut buffer, mut has_greeted) = (vec![0; 32 << 10], false);
        loop {
            let count = reader.read(&mut buffer).await;
            let was_sent = self.platters[&from].lock().calls_left != Some(0);
            sleep(self.millis(1..6)).await;
            let is_mute =
                || has_greeted && kind == StreamKind::Copies && *self.mute.lock() == Some(from);
            while !self.reaches(to, from) || is_mute() {
                sleep(TICK).await;
            }
            has_greeted = true;

            match count? {
                0 => return writer.shutdown().await,
                count if was_sent => writer.write_all(&buffer[..count]).await?,
                _ => return Err(io::ErrorKind::ConnectionReset.into()),
            }
        }
    }
}

#[async_trait]
impl Host for SimHost {
    async fn open(&self, node: NodeId, kind: StreamKind) -> io::Result<BoxStream> {
        let SimHost(world, own, _) = self;
        let target = world.processes.lock().get(&node).cloned();
        let Some(target) = target.filter(|_| world.reaches(*own, node)) else {
            sleep(3 * TICK).await;
            return Err(io::ErrorKind::HostUnreachable.into());
        };

        let ((near, outgoing), (incoming, far)) = (memory_stream::pair(), memory_stream::pair());
        let (outgoing, incoming) = (tokio::io::split(outgoing), tokio::io::split(incoming));
        let (world, own) = (Arc::clone(world), *own);
        tokio::spawn(async move {
            let there = world.carry((own, node, kind), outgoing.0, incoming.1);
            tokio::try_join!(
                there,
                world.carry((node, own, kind), incoming.0, outgoing.1)
            )
        });

        let service: Box<dyn StreamService> = match kind {
            StreamKind::Leases => Box::new(LeaseService(target.copies)),
            _ => Box::new(CopiesService(target.copies)),
        };
        tokio::spawn(async move {
            service
                .serve(memory_stream::peer(own.0, Role::Worker), far)
                .await
        });
        Ok(near)
    }

    fn propose(&self, proposal: Proposal) {
        let SimHost(world, node, ended) = self;
        if world.reaches(*node, authority::NODE) && !ended.is_cancelled() {
            tokio::spawn(authority::receive(Arc::clone(world), *node, proposal));
        }
    }

    fn wall_time(&self) -> Timestamp {
        Timestamp(self.now().as_millis() as u64)
    }

    fn now(&self) -> Duration {
        self.0.started.elapsed()
    }
}
