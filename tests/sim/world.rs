//! A cluster on simulated machines. Machines crash and lose their connections. Nodes are promoted,
//! demoted, and replaced by new ones. A service is scaled, and a stack is deployed.
mod automation;
mod deployments;
mod faults;
mod settle;

use std::collections::BTreeMap;

use minicloud_core::automation::Trigger;
use minicloud_core::command::Command;
use minicloud_core::id::ServiceId;
use minicloud_core::spec::{Digest, Image, ServiceMode, ServiceSpec, TaskTemplate, UpdateConfig};
use minicloud_core::state::{Availability, Role};
use minicloud_node::manager::join::Joined;
use minicloud_node::node::member;
use minicloud_node::testing::FakeExecutor;
use minicloud_node_consensus::bootstrap::ClusterOptions;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_consensus::raft::{Tuning, seed_elections};
use minicloud_node_transport::identity::{Authority, NodeKey, Subject};
use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use tempfile::TempDir;
use tokio::task::JoinSet;
use tokio::time::Instant;

use super::machine::Machine;
use super::net::Net;
use super::trace::{note, note_elections};
pub(crate) use deployments::carry_out_deployments;
pub(crate) use faults::set_role;

const SERVICE: ServiceId = ServiceId(1);

/// The simulated machines and their network.
pub(crate) struct World {
    pub random: StdRng,
    pub net: Net,
    pub machines: Vec<Machine>,
    started_at: Instant,
    tuning: Tuning,
    folders: TempDir,
    /// Role changes and other requests of an operator that are in progress.
    requests: JoinSet<()>,
    /// The runs of the scheduled job that any manager has shown, by their numbers.
    runs: BTreeMap<u64, Trigger>,
    deployments: deployments::Deployments,
}

impl World {
    /// Creates a cluster with this many managers and one worker, and a service.
    pub(crate) async fn create_cluster(seed: u64, managers: usize) -> World {
        World::create_tuned_cluster(seed, managers, Tuning::default()).await
    }

    /// The seed can still change the settings of snapshots and appends.
    pub(crate) async fn create_tuned_cluster(seed: u64, managers: usize, tuning: Tuning) -> World {
        let mut random = StdRng::seed_from_u64(seed);
        seed_elections(random.next_u64());
        let net = Net::new(random.next_u64());
        let tuning = choose_tuning(tuning, &mut random);
        let mut world = World {
            random,
            net,
            machines: Vec::new(),
            started_at: Instant::now(),
            tuning,
            folders: memory_dir(),
            requests: JoinSet::new(),
            runs: BTreeMap::new(),
            deployments: Default::default(),
        };

        for number in 0..=managers {
            let folders = world.folders.path();
            let machine = Machine::new(number, folders, world.started_at, &mut world.random);
            world.machines.push(machine);
        }
        world.create_first_node();
        world.start(0).await;

        for at in 1..=managers {
            let role = if at < managers {
                Role::Manager
            } else {
                Role::Worker
            };
            world.join(at, role).await.unwrap();
        }
        world.create_service().await;
        world.wait_until_settled().await;
        world
    }

    fn create_first_node(&mut self) {
        let machine = &mut self.machines[0];
        let env = machine.env();
        let options = ClusterOptions {
            hostname: machine.hostname.clone(),
            availability: Availability::Active,
            address: machine.address,
            address_pool: "10.0.0.0/8".parse().unwrap(),
        };
        member::create_cluster(&env, &machine.data_dir(), machine.address, options).unwrap();
    }

    async fn create_service(&self) {
        let image = Image {
            name: "web".into(),
            digest: Digest([1; 32]),
        };
        let spec = ServiceSpec {
            name: "web".into(),
            labels: BTreeMap::new(),
            mode: ServiceMode::Replicated { replicas: 3 },
            task: TaskTemplate::new(image),
            networks: Vec::new(),
            endpoint_mode: Default::default(),
            ports: Vec::new(),
            update: UpdateConfig::default(),
            rollback: UpdateConfig::default(),
            routes: Vec::new(),
            weight: None,
            automation: Default::default(),
        };
        let create = Command::CreateService {
            id: SERVICE,
            spec: Box::new(spec),
        };
        self.cluster(0).unwrap().propose(create).await.unwrap();
    }

    /// The log and state of a node, or `None` if it is down or a worker.
    pub(crate) fn cluster(&self, at: usize) -> Option<Cluster> {
        let running = self.machines[at].running.as_ref()?;
        running.member.cluster.get()
    }

    /// All managers that are running.
    pub(crate) fn clusters(&self) -> Vec<Cluster> {
        (0..self.machines.len())
            .filter_map(|at| self.cluster(at))
            .collect()
    }

    /// All managers that are running, with their hostnames.
    pub(crate) fn named_clusters(&self) -> Vec<(String, Cluster)> {
        let machines = 0..self.machines.len();
        machines
            .filter_map(|at| Some((self.machines[at].hostname.clone(), self.cluster(at)?)))
            .collect()
    }

    pub(crate) async fn start(&mut self, at: usize) {
        self.machines[at].start(&self.net, self.tuning).await;
        if let Some(cluster) = self.cluster(at) {
            let hostname = self.machines[at].hostname.clone();
            tokio::spawn(note_elections(hostname, cluster.leadership()));
        }
        self.note(at, "starts");
    }

    /// Adds a machine to the cluster as a new node. Its data directory must be empty.
    async fn join(&mut self, at: usize, role: Role) -> Result<(), ProposeError> {
        let Some(manager) = self.clusters().pop() else {
            return Err(ProposeError::Unavailable("no manager runs".into()));
        };

        let machine = &mut self.machines[at];
        let add = Command::AddNode {
            hostname: machine.hostname.clone(),
            role,
            availability: Availability::Active,
            address: machine.address,
        };
        let added = manager.propose(add).await?;
        let state = manager.read().await?;

        let settings = &state.cluster.as_ref().unwrap().settings;
        let authority = Authority::from_pem(&settings.ca_certificate, &settings.ca_key).unwrap();
        let key = NodeKey::generate().unwrap();
        let subject = Subject {
            node: added.node.unwrap(),
            role,
            cluster: settings.id,
            issued: added.index,
        };
        let certificate = authority
            .sign(&key.request_der().unwrap(), subject, machine.env().now())
            .unwrap();
        let managers = state.nodes.values().filter(|row| row.role == Role::Manager);
        let joined = Joined {
            identity: key
                .into_identity(certificate, authority.certificate().clone())
                .unwrap(),
            epoch: 0,
            address: machine.address,
            managers: managers.map(|row| (row.id, row.address)).collect(),
            seal_key: None,
        };
        member::write_joined(&machine.data_dir(), joined, machine.address, Vec::new()).unwrap();

        self.start(at).await;
        self.note(at, &format!("joined as a {role}"));
        Ok(())
    }

    fn note(&self, at: usize, event: &str) {
        note(format!("{} {event}", self.machines[at].hostname));
    }
}

pub(crate) fn script_tasks(executor: &FakeExecutor) {
    automation::script_tasks(executor);
    deployments::script_tasks(executor);
}

/// Creates a directory in memory if the system supports this. On a disk, syncing each file would
/// take too long.
fn memory_dir() -> TempDir {
    tempfile::tempdir_in("/dev/shm").unwrap_or_else(|_| tempfile::tempdir().unwrap())
}

/// Chooses the settings of consensus. In half of the simulations, snapshots and purges happen
/// often. In the others, a new manager receives the whole log. In half of these, it receives only
/// two entries at a time, so that faults can interrupt the transfer.
fn choose_tuning(mut tuning: Tuning, random: &mut StdRng) -> Tuning {
    if random.random_bool(0.5) {
        tuning.snapshot_entries = 150;
        tuning.log_entries_kept = 30;
    } else if random.random_bool(0.5) {
        tuning.append_entries_max = 2;
    }
    tuning
}
