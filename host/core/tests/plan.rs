//! Tests of the planner that scenarios cannot express: limits, determinism and outdated plans.
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::automation::AutomationCommand;
use minicloud_core::command::{Change, Command};
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::limits;
use minicloud_core::plan::plan;
use minicloud_core::spec::{Overlap, Schedule, *};
use minicloud_core::state::{
    Availability, ClusterState, Node, NodeDescription, Row, Service, Task,
};
use minicloud_core::task::TaskState;

#[expect(dead_code, reason = "only the scenarios use the whole module")]
mod world;

use world::World;

/// Creates a cluster of three nodes with one service.
fn world_with(replicas: u32) -> (World, ServiceId) {
    let mut world = world_without_services();
    let id = create_service(&mut world, spec("worker", replicas));
    (world, id)
}

fn world_without_services() -> World {
    let mut world = World::new();
    world
        .add_nodes(3, None, &NodeDescription::default())
        .expect("nodes can be added");
    world
        .create_cluster("10.0.0.0/8")
        .expect("a cluster can be created");
    world
}

fn spec(name: &str, replicas: u32) -> ServiceSpec {
    ServiceSpec {
        name: name.to_owned(),
        labels: Labels::new(),
        mode: ServiceMode::Replicated { replicas },
        task: TaskTemplate::new(Image {
            name: "worker".to_owned(),
            digest: Digest([1; 32]),
        }),
        networks: Vec::new(),
        endpoint_mode: EndpointMode::Vip,
        ports: Vec::new(),
        update: UpdateConfig::default(),
        rollback: UpdateConfig::default(),
        routes: Vec::new(),
        weight: None,
        automation: Default::default(),
    }
}

fn create_service(world: &mut World, spec: ServiceSpec) -> ServiceId {
    let id = ServiceId(world.id());
    world
        .apply(Command::CreateService {
            id,
            spec: Box::new(spec),
        })
        .expect("a service can be created");
    id
}

fn assignments(changes: &[Change]) -> usize {
    changes
        .iter()
        .filter(|change| matches!(change, Change::AssignTask { .. }))
        .count()
}

#[test]
fn one_plan_can_start_a_thousand_replicas() {
    let (mut world, _) = world_with(1_000);
    let plan = world.plan_and_apply();
    assert_eq!(assignments(&plan.changes), 1_000);
    assert_eq!(plan.wake_at, None);

    assert!(world.plan().changes.is_empty());
    world.check();
}

#[test]
fn a_full_plan_assigns_its_tasks_and_requests_the_next_plan() {
    let replicas = 2 * limits::PLAN_CREATES_MAX + 10;
    let (mut world, _) = world_with(replicas as u32);

    for (assigned, is_full) in [
        (limits::PLAN_CREATES_MAX, true),
        (limits::PLAN_CREATES_MAX, true),
        (10, false),
    ] {
        let plan = world.plan_and_apply();
        assert!(plan.changes.len() <= limits::PLAN_CHANGES_MAX);
        assert_eq!(assignments(&plan.changes), assigned);
        assert_eq!(plan.wake_at, is_full.then_some(world.now));
    }
    assert!(world.plan().changes.is_empty());
}

#[test]
fn tasks_share_the_template_of_their_service() {
    let mut world = world_without_services();
    let mut large = spec("large", 100);
    let value = "x".repeat(200_000);
    large.task.env.insert("LARGE".to_owned(), value);
    let id = create_service(&mut world, large.clone());

    let plan = world.plan_and_apply();
    assert_eq!(assignments(&plan.changes), 100);
    assert!(encoded_bytes(&plan.changes) < 100_000);

    let tasks: Vec<_> = world.state.tasks.values().cloned().collect();
    assert!(encoded_bytes(&tasks) < 100_000);
    assert_eq!(*world.state.template(&tasks[0]).as_ref(), large.task);
    world.settle();

    // The old template is removed together with its last task.
    let version = world.state.services[&id].version;
    large.task.env.clear();
    let update = Command::UpdateService {
        id,
        version,
        spec: Box::new(large),
    };
    world.apply(update).expect("a service can be updated");
    assert_eq!(world.state.templates.len(), 2);

    world
        .apply(Command::RemoveService { id })
        .expect("a service can be removed");
    world.settle();
    assert!(world.state.templates.is_empty());
    world.check();
}

fn encoded_bytes(value: &impl serde::Serialize) -> usize {
    let bytes = rmp_serde::to_vec_named(value);
    bytes.expect("the value can be encoded").len()
}

#[test]
fn tasks_wait_if_the_values_of_their_placeholders_are_too_long() {
    let mut world = world_without_services();
    let mut large = spec("large", 2);
    large.labels.insert("long".to_owned(), "x".repeat(100_000));
    let value = "{{.Service.Labels.long}}".repeat(10_000);
    large.task.env.insert("LARGE".to_owned(), value);
    let large = create_service(&mut world, large);
    let small = create_service(&mut world, spec("small", 2));
    world.settle();

    let mut running = world.state.tasks_of_service(small);
    assert!(running.all(|task| task.is_running()));
    for task in world.state.tasks_of_service(large) {
        let reason = "the values of its placeholders have more than 262144 bytes";
        assert_eq!(task.status.message, reason);
    }
    world.check();
}

/// Commands never let two services publish the same port, so the test changes the state itself.
#[test]
fn a_change_that_cannot_be_applied_holds_up_only_its_own_service() {
    let mut world = world_without_services();
    let first = create_service(&mut world, publishing("first", 8_000));
    world.settle();

    let second = create_service(&mut world, publishing("second", 8_001));
    let third = create_service(&mut world, publishing("third", 8_002));
    let mut row = Service::clone(&world.state.services[&second]);
    Arc::make_mut(&mut row.spec).ports[0].published = 8_000;
    world.state.put_row(Row::Service(Arc::new(row)));
    world.settle();

    for service in [first, third] {
        let mut tasks = world.state.tasks_of_service(service);
        assert!(tasks.next().is_some_and(|task| task.is_running()));
    }
    let mut waiting = world.state.tasks_of_service(second);
    let task = waiting.next().expect("the service has a task");
    assert_eq!(task.status.state, TaskState::New);
    assert_eq!(task.status.message, "a port is in use");
}

#[test]
fn only_a_task_that_has_not_started_waits_again_after_an_election() {
    let delay = Duration::from_secs(600);
    let (mut world, _) = world_with(1);
    world.settle();
    let mut task = Task::clone(world.state.tasks.values().next().unwrap());
    task.start_at = Some(task.created_at + delay);

    world.advance(2 * delay);
    world.leading_for = Duration::ZERO;
    assert_eq!(task.start_delay(world.clock()), Some(Duration::ZERO));

    task.status.state = TaskState::Ready;
    assert_eq!(task.start_delay(world.clock()), Some(delay));
}

#[test]
fn a_new_leader_avoids_a_node_only_for_recent_failures() {
    for (age, is_avoided) in [(Duration::ZERO, true), (2 * limits::FAILURE_WINDOW, false)] {
        let (mut world, service) = world_with(3);
        world.settle();

        let mut failed = Task::clone(world.state.tasks.values().next().unwrap());
        failed.status.state = TaskState::Failed;
        failed.ended_at = Some(world.now);
        world.state.put_row(Row::Task(Arc::new(failed.clone())));
        failed.desired = TaskState::Shutdown;
        for _ in 0..limits::FAILURES_PER_NODE_MAX {
            failed.id = TaskId(world.id());
            world.state.put_row(Row::Task(Arc::new(failed.clone())));
        }

        world.advance(age);
        world.leading_for = Duration::ZERO;
        world.plan_and_apply();

        let replacement = world
            .state
            .tasks_of_service(service)
            .max_by_key(|task| task.id)
            .unwrap();
        assert_eq!(replacement.status.state, TaskState::Assigned);
        assert_eq!(replacement.node != failed.node, is_avoided);
    }
}

fn publishing(name: &str, published: u16) -> ServiceSpec {
    ServiceSpec {
        ports: vec![PublishedPort {
            published,
            target: 80,
            protocol: Protocol::Tcp,
            mode: PublishMode::Ingress,
            address: None,
        }],
        ..spec(name, 1)
    }
}

#[test]
fn tasks_that_an_earlier_version_created_keep_their_templates() {
    let mut world = World::new();
    world
        .add_nodes(3, None, &NodeDescription::default())
        .expect("nodes can be added");
    let id = create_service(&mut world, spec("worker", 2));
    let mut changes = world.plan().changes;
    for change in &mut changes {
        if let Change::CreateTask(task) = change {
            task.template = Some(Arc::new(spec("worker", 2).task));
        }
    }
    world
        .apply(Command::ApplyPlan { changes })
        .expect("a plan is never rejected");
    world.settle();
    assert!(world.state.templates.is_empty());

    world
        .create_cluster("10.0.0.0/8")
        .expect("a cluster can be created");
    world
        .apply(Command::ScaleServices {
            replicas: [(id, 4)].into(),
        })
        .expect("a service can be scaled");
    world.settle();

    let has_own_template = |task: &&Arc<Task>| task.own_template.is_some();
    let tasks = world.state.tasks_of_service(id);
    assert_eq!(tasks.filter(has_own_template).count(), 2);
    assert_eq!(world.state.tasks_of_service(id).count(), 4);
    assert_eq!(world.state.templates.len(), 1);
    world.check();
}

#[test]
fn equal_states_have_equal_plans() {
    let (world, _) = world_with(50);
    let state = &world.state;
    let mut copy = ClusterState::default();
    for (_, row) in state.rows() {
        copy.put_row(row);
    }

    let plan_of = |state| {
        let mut next_id = 1_000;
        plan(state, world.clock(), &mut || {
            next_id += 1;
            next_id
        })
    };
    assert_eq!(plan_of(state).changes, plan_of(&copy).changes);
    assert_eq!(plan_of(state), plan_of(state));
}

#[test]
fn the_late_plan_of_another_leader_does_not_repeat_a_job() {
    let replicated = ServiceMode::ReplicatedJob {
        total: 3,
        max_concurrent: 0,
    };
    for mode in [replicated, ServiceMode::GlobalJob] {
        for image in ["worker", "once", "crash"] {
            let (mut world, mut job) = (world_without_services(), spec(image, 1));
            (job.mode, job.task.restart.condition) = (mode, RestartCondition::None);
            job.task.image.name = image.to_owned();
            create_service(&mut world, job);

            let changes = world.plan().changes;
            world.settle();
            world.advance(Duration::from_secs(60));
            world.settle();
            let before = world.state.tasks.clone();
            assert_eq!(before.len(), 3);

            world
                .apply(Command::ApplyPlan { changes })
                .expect("a plan is never rejected");
            assert_eq!(world.state.tasks, before, "{mode:?} of {image}");
        }
    }
}

#[test]
fn a_run_does_not_start_beside_the_task_of_a_late_plan() {
    let (mut world, mut job) = (world_without_services(), spec("worker", 1));
    let mut schedule = Schedule::default();
    (schedule.expression, schedule.overlap) = ("@yearly".to_owned(), Overlap::Replace);
    job.automation.schedule = Some(schedule);
    job.mode = ServiceMode::ReplicatedJob {
        total: 1,
        max_concurrent: 0,
    };
    let service = create_service(&mut world, job);
    world.settle();

    let run = Command::Automate(AutomationCommand::Run { service });
    world.apply(run.clone()).expect("a job can run");
    world.plan_and_apply();
    let gives_a_task = world.plan().changes;
    world.apply(run).expect("a run can be replaced");
    let replaces_the_run = world.plan().changes;
    for changes in [gives_a_task, replaces_the_run] {
        world
            .apply(Command::ApplyPlan { changes })
            .expect("a plan is never rejected");
    }

    let runs_and_tasks = |world: &World| {
        let live = world.state.tasks.values().filter(|task| task.is_live());
        let runs = &world.state.services[&service].runs.history;
        (runs.len(), live.count())
    };
    assert_eq!(runs_and_tasks(&world), (1, 1));
    world.settle();
    assert_eq!(runs_and_tasks(&world), (2, 1));
    world.check();
}

#[test]
fn surplus_tasks_of_a_late_plan_are_removed_even_if_no_node_fits() {
    for availability in [Availability::Active, Availability::Drain] {
        let (mut world, _) = world_with(4);
        for node in world.state.nodes.clone().values() {
            let mut node = Node::clone(node);
            node.availability = availability;
            world.state.put_row(Row::Node(Arc::new(node)));
        }

        let changes = world.plan().changes;
        world.settle();
        world
            .apply(Command::ApplyPlan { changes })
            .expect("a plan is never rejected");
        world.settle();

        let tasks = world.state.tasks.values();
        assert_eq!(tasks.filter(|task| task.is_live()).count(), 4);
        world.check();
    }
}

#[test]
fn changes_for_an_old_version_of_a_service_are_skipped() {
    let (mut world, id) = world_with(5);
    let plan = world.plan();
    world
        .apply(Command::ScaleServices {
            replicas: [(id, 2)].into(),
        })
        .expect("a service can be scaled");

    let before = world.state.tasks.clone();
    let changes = plan.changes.clone();
    let applied = world
        .apply(Command::ApplyPlan { changes })
        .expect("a plan is never rejected");
    // Only the subnet of the network `ingress` is applied.
    assert_eq!(applied.skipped as usize, plan.changes.len() - 1);
    assert_eq!(world.state.tasks, before);

    world.settle();
    let tasks = world.state.tasks.values();
    assert_eq!(tasks.filter(|task| task.is_running()).count(), 2);
    world.check();
}

#[test]
fn an_old_plan_creates_no_tasks_for_a_removed_service() {
    let (mut world, id) = world_with(3);
    let old_plan = world.plan().changes;
    world
        .apply(Command::RemoveService { id })
        .expect("a service can be removed");
    world.settle();

    world
        .apply(Command::ApplyPlan { changes: old_plan })
        .expect("a plan is never rejected");
    assert!(world.state.tasks.is_empty() && world.state.services.is_empty());
}
