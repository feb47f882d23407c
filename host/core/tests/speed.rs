//! Measures how long the core takes for the largest changes. The test has no time limit, because
//! the times depend on the machine. This command shows them:
//!
//! `cargo test --release -p minicloud-core --test speed -- --nocapture`
#![expect(clippy::print_stdout, reason = "this test prints its measurements")]
use std::time::Instant;

use minicloud_core::command::{Command, Request};
use minicloud_core::id::{NetworkId, ServiceId};
use minicloud_core::spec::*;
use minicloud_core::state::NodeDescription;
use minicloud_core::view;

#[expect(dead_code, reason = "only the scenarios use the whole module")]
mod world;

use world::World;

fn spec(network: NetworkId) -> ServiceSpec {
    ServiceSpec {
        name: "worker".to_owned(),
        labels: Labels::new(),
        mode: ServiceMode::Replicated { replicas: 1 },
        task: TaskTemplate::new(Image {
            name: "worker".to_owned(),
            digest: Digest([1; 32]),
        }),
        networks: vec![NetworkAttachment {
            network,
            aliases: Vec::new(),
        }],
        endpoint_mode: EndpointMode::Vip,
        ports: Vec::new(),
        update: UpdateConfig::default(),
        rollback: UpdateConfig::default(),
        routes: Vec::new(),
        weight: None,
        automation: Default::default(),
    }
}

fn timed<T>(what: &str, work: impl FnOnce() -> T) -> T {
    let start = Instant::now();
    let result = work();
    println!("{what}: {:.2} ms", start.elapsed().as_secs_f64() * 1e3);
    result
}

/// Scales a service from 1 replica to `replicas`, and then to 0.
fn measure(nodes: usize, replicas: u32) {
    println!("-- {replicas} replicas on {nodes} nodes");
    let mut world = World::new();
    world
        .add_nodes(nodes, None, &NodeDescription::default())
        .expect("nodes can be added");
    world
        .create_cluster("10.0.0.0/8")
        .expect("a cluster can be created");

    let network = NetworkId(world.id());
    let front = NetworkSpec {
        name: "front".to_owned(),
        labels: Labels::new(),
        subnet: None,
        internal: false,
        attachable: false,
    };
    world
        .apply(Command::CreateNetwork {
            id: network,
            spec: front,
        })
        .expect("a network can be created");

    let id = ServiceId(world.id());
    world
        .apply(Command::CreateService {
            id,
            spec: Box::new(spec(network)),
        })
        .expect("a service can be created");
    world.settle();

    world
        .apply(Command::ScaleServices {
            replicas: [(id, replicas)].into(),
        })
        .expect("a service can be scaled");

    let mut rounds = 0;
    loop {
        let plan = timed("plan", || world.plan());
        if plan.changes.is_empty() {
            break;
        }
        rounds += 1;
        println!("   {} changes", plan.changes.len());

        let request = Request {
            at: world.now,
            key: None,
            command: Command::ApplyPlan {
                changes: plan.changes,
            },
        };
        let bytes = timed("   encode", || {
            rmp_serde::to_vec(&request).expect("a request can be encoded")
        });
        println!("   {} bytes", bytes.len());
        let request: Request = timed("   decode", || {
            rmp_serde::from_slice(&bytes).expect("a request can be decoded")
        });
        timed("   apply", || world.apply(request.command)).expect("a plan is never rejected");
    }
    println!("   {rounds} rounds");

    let tasks = world.state.tasks.values();
    let assigned = tasks.filter(|task| task.node.is_some()).count();
    assert_eq!(assigned, replicas as usize);

    timed("agents report", || world.run_agents());
    timed("plan without changes", || world.plan());

    let views: Vec<_> = timed("views of all nodes", || {
        world
            .state
            .nodes
            .keys()
            .map(|node| view::node_view(&world.state, *node))
            .collect()
    });
    let before = views.into_iter().next().expect("there is a node");
    let node = *world.state.nodes.keys().next().expect("there is a node");
    let after = timed("update of one view", || {
        view::node_view_from(&before, &world.state, node)
    });
    let delta = timed("delta of one view", || view::delta(&before, &after));
    assert!(delta.is_empty());

    world
        .apply(Command::ScaleServices {
            replicas: [(id, 0)].into(),
        })
        .expect("a service can be scaled");
    timed("plan for scaling to 0", || world.plan());
}

#[test]
fn measure_scaling() {
    measure(1, 1_000);
    measure(3, 1_000);
    measure(100, 10_000);
}
