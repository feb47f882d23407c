//! Tests the control plane in a simulation with crashes, partitions, full disks, a bad network and
//! role changes, while clients write and read. The faults are random. `chosen_faults` and `elections`
//! contain tests of single cases.
//!
//! If a seed fails, the output names a file with the log of all nodes. `cargo xtask sim --seeds 1
//! --from 7` runs seed 7 again.
//!
//! Each simulation runs on one thread with virtual time, and one seed always gives the same history.
#![expect(clippy::unwrap_used, reason = "a test fails by panicking")]
mod chosen_faults;
mod elections;
mod entropy;
mod seeds;
#[path = "../../../../tests/sim/mod.rs"]
mod sim;

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use minicloud_core::command::{Applied, Command};
use minicloud_core::id::VolumeId;
use minicloud_core::spec::VolumeSpec;
use minicloud_core::state::ClusterState;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use rand::rngs::StdRng;
use rand::{Rng, RngExt, SeedableRng};
use sim::history::History;
use sim::trace::note;
use sim::world::World;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// The virtual time during which faults happen.
const FAULTS_DURATION: Duration = Duration::from_secs(25);
const CLIENTS: u64 = 4;

/// The managers that clients can use, because they are running.
type Clusters = Arc<Mutex<Vec<(String, Cluster)>>>;

struct Client {
    number: u64,
    random: StdRng,
    clusters: Clusters,
    history: Arc<Mutex<History>>,
    until: Instant,
}

impl Client {
    async fn run(mut self) {
        let mut next = 0;
        while Instant::now() < self.until {
            sleep(Duration::from_millis(self.random.random_range(20..200))).await;
            let Some((hostname, cluster)) = self.choose() else {
                continue;
            };

            if self.random.random_bool(0.7) {
                next += 1;
                self.write(&hostname, &cluster, self.number * 1_000_000 + next)
                    .await;
            } else {
                self.read(&hostname, &cluster).await;
            }
        }
    }

    fn choose(&mut self) -> Option<(String, Cluster)> {
        let clusters = self.clusters.lock().unwrap();
        if clusters.is_empty() {
            return None;
        }
        let at = self.random.random_range(0..clusters.len());
        Some(clusters[at].clone())
    }

    async fn write(&self, hostname: &str, cluster: &Cluster, element: u64) {
        let invoked = self.history.lock().unwrap().tick();
        self.history.lock().unwrap().write(element);
        let proposed = run_on(cluster, move |cluster| write(cluster, element));
        let Some((result, confirmed)) = proposed.await else {
            return;
        };

        let mut history = self.history.lock().unwrap();
        if let Some(state) = confirmed {
            history.read(invoked, elements(&state));
        }
        match result {
            Ok(applied) => {
                note(format!("{hostname} wrote {element} at {}", applied.index));
                history.done(element);
            }
            Err(ProposeError::Unavailable(_)) => history.not_done(element),
            Err(ProposeError::Unknown(_)) => {}
            Err(ProposeError::Rejected(rejection)) => {
                panic!("{element} was applied twice: {rejection}")
            }
        }
    }

    async fn read(&self, hostname: &str, cluster: &Cluster) {
        let invoked = self.history.lock().unwrap().tick();
        let read = run_on(cluster, |cluster| async move { cluster.read().await });
        if let Some(Ok(state)) = read.await {
            note(format!("{hostname} reads the state at {}", state.index));
            self.history.lock().unwrap().read(invoked, elements(&state));
        }
    }
}

/// Half of the writes first try what the API does. Also returns the state that such a write has confirmed.
async fn write(
    cluster: Cluster,
    element: u64,
) -> (Result<Applied, ProposeError>, Option<ClusterState>) {
    if element.is_multiple_of(2)
        && let Some((state, read)) = cluster.read_unconfirmed().await
    {
        match cluster
            .propose_confirming(read, create_volume(element))
            .await
        {
            Ok(Some(applied)) => return (Ok(applied), Some(state)),
            Ok(None) => {}
            Err(error) => return (Err(error), None),
        }
    }
    (cluster.propose(create_volume(element)).await, None)
}

/// Runs a request in a Tokio task of its own. Returns `None` if the request panics, which can
/// happen after its node has lost power. The client of such a node gets no answer.
async fn run_on<T: Send + 'static, F: Future<Output = T> + Send>(
    cluster: &Cluster,
    request: impl FnOnce(Cluster) -> F + Send + 'static,
) -> Option<T> {
    let cluster = cluster.clone();
    let request = tokio::spawn(async move { request(cluster).await });
    request.await.ok()
}

fn create_volume(element: u64) -> Command {
    let spec = VolumeSpec {
        name: format!("v{element}"),
        labels: Default::default(),
        node: None,
    };
    Command::CreateVolume {
        id: VolumeId(element),
        spec,
    }
}

fn elements(state: &ClusterState) -> BTreeSet<u64> {
    state.volumes.keys().map(|id| id.0).collect()
}

/// Runs a simulation on virtual time.
fn simulate_with<T>(simulation: impl AsyncFnOnce() -> T) -> T {
    minicloud_node_base::env::block_this_thread();
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_time()
        .start_paused(true)
        .build()
        .unwrap();
    let result = runtime.block_on(simulation());
    runtime.shutdown_background();
    result
}

/// Runs clients while faults happen, repairs the cluster, and checks that no write was lost.
async fn simulate(seed: u64) {
    // Every fourth seed has five managers.
    let count = if seed % 4 == 3 { 5 } else { 3 };
    let mut world = World::create_cluster(seed, count).await;
    world.automate().await;
    let history = Arc::new(Mutex::new(History::default()));
    let clusters = Clusters::default();
    let until = Instant::now() + FAULTS_DURATION;

    let mut clients = JoinSet::new();
    update(&clusters, &world);
    for number in 1..=CLIENTS {
        let random = StdRng::seed_from_u64(world.random.next_u64());
        let client = Client {
            number,
            random,
            clusters: clusters.clone(),
            history: history.clone(),
            until,
        };
        clients.spawn(client.run());
    }

    while Instant::now() < until {
        let pause = Duration::from_millis(world.random.random_range(100..1_500));
        sleep(pause).await;
        world.disturb().await;
        world.steer();
        world.deploy();
        update(&clusters, &world);
    }

    // All clients end, because their requests have a timeout, even on nodes that have crashed.
    while let Some(client) = clients.join_next().await {
        client.unwrap();
    }

    world.settle().await;
    check(seed, &world, &history.lock().unwrap());
    // A cancelled deployment can leave a service that crashes, so that tasks keep moving. The next one removes it.
    world.check_deployments_at_rest().await;
    world.check_automation_at_rest().await;
}

fn update(clusters: &Clusters, world: &World) {
    *clusters.lock().unwrap() = world.named_clusters();
}

fn check(seed: u64, world: &World, history: &History) {
    let violations = history.violations();
    assert!(violations.is_empty(), "seed {seed}: {violations:#?}");

    let acknowledged = history.acknowledged();
    for cluster in world.clusters() {
        let state = cluster.state();
        let lost: Vec<_> = acknowledged
            .difference(&elements(&state))
            .copied()
            .collect();
        assert!(lost.is_empty(), "seed {seed}: a manager lost {lost:?}");
    }

    let (done, ..) = history.counts();
    assert!(
        done > 0,
        "seed {seed}: no write was acknowledged, so nothing was tested"
    );
}
