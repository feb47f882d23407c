//! Simulates a large cluster in one process: the real loop of the leader, dispatcher and sessions,
//! with agents that run nothing. There is no Raft, no disk and no QUIC.
//!
//! The tests count bytes. `cargo xtask bench --only many-nodes` also reports the CPU time.
mod agent;
mod cluster;
mod meter;

use std::time::Duration;

use minicloud_core::spec::ServiceSpec;
use serde_json::json;
use tokio::time::{Instant, sleep};

use cluster::LargeCluster;
use meter::{Cost, Wire};

const REPLICAS: u32 = 100;
/// The time between two changes of a task.
const CHANGE_INTERVAL: Duration = Duration::from_millis(10);

/// What each phase has cost the leader.
struct Costs {
    creation: Cost,
    changes: Cost,
    lost_nodes: Cost,
    new_leader: Cost,
}

/// Creates 100 tasks for each node, changes 100 per second, loses a twentieth of the nodes, and
/// then loses the leader while tasks change.
async fn simulate(nodes: usize, changes: usize) -> Costs {
    let mut cluster = LargeCluster::start(nodes, Wire::default()).await;

    cluster.meter.take();
    for _ in 0..nodes {
        cluster.create(REPLICAS, |_| {});
        sleep(CHANGE_INTERVAL).await;
    }
    cluster.settle().await;
    let creation = cluster.meter.take();

    change_tasks(&mut cluster, changes).await;
    let changes = cluster.meter.take();
    cluster.settle().await;

    cluster.meter.take();
    cluster.lose_workers(nodes / 20).await;
    cluster.settle().await;
    let lost_nodes = cluster.meter.take();

    change_tasks(&mut cluster, 25).await;
    cluster.meter.take();
    cluster.lose_leader().await;
    let new_leader = cluster.meter.take();
    cluster.settle().await;
    cluster.check_views();

    Costs {
        creation,
        changes,
        lost_nodes,
        new_leader,
    }
}

async fn change_tasks(cluster: &mut LargeCluster, count: usize) {
    for _ in 0..count {
        cluster.start_or_stop_a_task();
        sleep(CHANGE_INTERVAL).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_gets_only_what_has_changed_even_from_a_new_leader() {
    let (nodes, changes) = (20, 100);
    let costs = simulate(nodes, changes).await;

    // A whole service has more than 5,000 bytes, and a whole view more than 100,000.
    let per_change = costs.changes.bytes / (nodes * changes) as u64;
    assert!(per_change < 500, "{per_change} bytes for each change");
    let per_node = costs.new_leader.bytes / nodes as u64;
    assert!(per_node < 5_000, "{per_node} bytes from the new leader");
}

#[tokio::test(start_paused = true)]
async fn many_nodes_find_a_new_leader_as_fast_as_few() {
    let mut cluster = LargeCluster::start(80, Wire::default()).await;
    let began = Instant::now();
    cluster.lose_leader().await;
    assert!(
        began.elapsed() < Duration::from_secs(2),
        "{:?}",
        began.elapsed()
    );
}

/// The view has five parts. Each takes longer than a node waits for a silent leader.
#[tokio::test(start_paused = true)]
async fn a_large_view_arrives_over_a_slow_network_that_ends_every_session_early() {
    let wire = Wire {
        bytes_per_second: Some(50_000),
        bytes_per_session: Some(500_000),
    };
    let mut cluster = LargeCluster::start(3, wire).await;
    for _ in 0..100 {
        cluster.create(0, add_routes);
    }
    cluster.settle().await;

    let sessions = cluster.meter.take().sessions;
    cluster.add_worker();
    cluster.settle().await;
    cluster.check_views();
    assert!(sessions > 3 && cluster.meter.take().sessions > 1);
}

fn add_routes(spec: &mut ServiceSpec) {
    for number in 0..100 {
        let host = format!(
            "{number}.{}.with-a-long-name-for-a-large-view.test",
            spec.name
        );
        spec.routes.push(host.parse().unwrap());
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "cargo xtask bench runs it with 1,000 nodes"]
async fn measure() {
    let nodes = std::env::var("MINICLOUD_SIM_NODES").map_or(20, |text| text.parse().unwrap());
    let costs = simulate(nodes, 1_000).await;
    let costs = json!({
        "creation": costs.creation,
        "changes": costs.changes,
        "lost_nodes": costs.lost_nodes,
        "new_leader": costs.new_leader,
    });
    println!("costs: {costs}");
}
