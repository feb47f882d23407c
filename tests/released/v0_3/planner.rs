//! Plans the tasks of a service without a node.
use std::time::Duration;

use minicloud_core::command::{Applied, Command, NewCluster, Request};
use minicloud_core::id::{ClusterId, Index, NetworkId, ServiceId};
use minicloud_core::plan::plan;
use minicloud_core::spec::{Digest, Image, ServiceMode, ServiceSpec, TaskTemplate};
use minicloud_core::state::{Availability, ClusterState, NodeStatus, Role};
use minicloud_core::time::{LeaderClock, Timestamp};
use minicloud_core::version::ClusterVersion;
use serde_json::json;

const NOW: Timestamp = Timestamp(1_000_000);

fn apply(state: &mut ClusterState, command: Command) -> Applied {
    let request = Request {
        at: NOW,
        key: None,
        command,
    };
    let (outcome, _) = state.apply(Index(state.index.0 + 1), &request);
    outcome.unwrap()
}

fn cluster_of_two_nodes() -> ClusterState {
    let mut state = ClusterState::default();
    let cluster = NewCluster {
        id: ClusterId(1),
        ca_certificate: String::new(),
        ca_key: String::new(),
        worker_secret_hash: [1; 32],
        manager_secret_hash: [2; 32],
        address_pool: "10.0.0.0/8".parse().unwrap(),
        ingress_network: NetworkId(2),
        egress_network: None,
    };
    apply(&mut state, Command::CreateCluster(cluster));
    apply(
        &mut state,
        Command::RaiseClusterVersion {
            version: ClusterVersion::V0_3,
        },
    );

    for number in 1..=2 {
        let added = Command::AddNode {
            hostname: format!("node{number}"),
            role: Role::Manager,
            availability: Availability::Active,
            address: ([127, 0, 0, number], 2377).into(),
        };
        let node = apply(&mut state, added).node.unwrap();
        apply(
            &mut state,
            Command::SetNodeStatus {
                nodes: [(node, NodeStatus::Ready)].into(),
            },
        );
    }
    state
}

#[test]
fn the_planner_spreads_tasks_over_the_nodes() {
    let mut state = cluster_of_two_nodes();
    let image = Image {
        name: "web".to_owned(),
        digest: Digest([7; 32]),
    };
    let spec: ServiceSpec = serde_json::from_value(json!({
        "name": "web",
        "mode": ServiceMode::Replicated { replicas: 4 },
        "task": TaskTemplate::new(image),
    }))
    .unwrap();
    apply(
        &mut state,
        Command::CreateService {
            id: ServiceId(3),
            spec: Box::new(spec),
        },
    );

    let clock = LeaderClock {
        now: NOW,
        leading_for: Duration::ZERO,
    };
    let mut last_id = 100;
    let mut ids = || {
        last_id += 1;
        last_id
    };
    for _ in 0..3 {
        let changes = plan(&state, clock, &mut ids).changes;
        apply(&mut state, Command::ApplyPlan { changes });
    }

    assert!(minicloud_core::check::check(&state).is_empty());
    for node in state.nodes.keys() {
        let tasks = state.tasks.values().filter(|task| task.node == Some(*node));
        assert_eq!(tasks.count(), 2);
    }
}
