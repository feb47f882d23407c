//! Tests jobs: their progress, the reason when they fail, and logs that end with the job.
use minicloud_client::Client;
use minicloud_client::types::{
    CreateService, JobCount, LogQuery, Mode, RestartChange, ScaleServices, UpdateService,
};
use minicloud_core::spec::{RestartCondition, ServiceChange};
use minicloud_core::state::Role;
use minicloud_core::task::TaskState;
use tokio::time::timeout;

use crate::executor::{ENDS, FAILS, LAST_LINES};
use crate::world::{LIMIT, TestNode, echo, message};

fn job(name: &str, args: &str, total: u32) -> CreateService {
    let args = if args.is_empty() {
        Vec::new()
    } else {
        vec![args.to_owned()]
    };
    CreateService {
        mode: Mode::ReplicatedJob,
        replicas: Some(total),
        args,
        change: ServiceChange {
            http_port: Some(80),
            ..ServiceChange::default()
        },
        ..echo(name, &[])
    }
}

fn with_restart(mut job: CreateService, restart: RestartChange) -> CreateService {
    job.change.restart = restart;
    job
}

/// Follows the log of a service until its tasks have ended. Returns the lines.
async fn follow_log(client: &Client, service: &str) -> Vec<String> {
    let query = LogQuery {
        follow: true,
        until_end: true,
        ..LogQuery::default()
    };
    let mut lines = client.service_logs(service, &query).await.unwrap();

    let mut texts = Vec::new();
    while let Some(line) = timeout(LIMIT, lines.next())
        .await
        .expect("the log ends in time")
    {
        texts.push(line.unwrap().text);
    }
    texts
}

fn all_lines() -> Vec<String> {
    let own = (1..=LAST_LINES).map(|number| format!("line {number}"));
    std::iter::once("slot 1 is up".to_owned())
        .chain(own)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_has_converged_when_it_is_complete_and_its_log_has_all_lines() {
    let world = TestNode::new().await;
    world
        .client
        .create_service(&job("batch", ENDS, 1))
        .await
        .unwrap();

    // The first log is followed from the start. The others are read after the job has ended.
    assert_eq!(follow_log(&world.client, "batch").await, all_lines());

    let last = world.outcome("batch").await;
    assert_eq!(
        (last.converged, last.job),
        (
            true,
            Some(JobCount {
                completed: 1,
                total: 1
            })
        )
    );

    assert_eq!(follow_log(&world.client, "batch").await, all_lines());
    assert_eq!(follow_log(&world.client, "batch.1").await, all_lines());

    world
        .client
        .scale_services(&ScaleServices {
            services: [("batch".to_owned(), 3)].into(),
        })
        .await
        .unwrap();
    assert!(world.outcome("batch").await.converged);

    let summary = &world.client.services().await.unwrap()[0];
    assert_eq!(summary.mode, Mode::ReplicatedJob);
    assert_eq!(summary.replicas_running, 0);
    assert_eq!(summary.replicas_desired, 3);
    assert_eq!(
        summary.job,
        Some(JobCount {
            completed: 3,
            total: 3
        })
    );

    let tasks = world.client.service_tasks("batch").await.unwrap();
    assert_eq!(tasks.len(), 3);
    assert!(
        tasks
            .iter()
            .all(|task| (task.desired_state, task.current_state)
                == (TaskState::Complete, TaskState::Complete)),
        "{tasks:#?}"
    );

    let one_at_a_time = UpdateService {
        max_concurrent: Some(1),
        force: true,
        ..UpdateService::default()
    };
    world
        .client
        .update_service("batch", &one_at_a_time)
        .await
        .unwrap();
    assert!(world.outcome("batch").await.converged);
    assert_eq!(
        world.client.services().await.unwrap()[0].replicas_desired,
        1
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_job_reports_the_reason() {
    let world = TestNode::new().await;
    let once = RestartChange {
        condition: Some(RestartCondition::None),
        ..RestartChange::default()
    };
    world
        .client
        .create_service(&with_restart(job("once", FAILS, 1), once))
        .await
        .unwrap();

    assert_eq!(follow_log(&world.client, "once").await, ["slot 1 is up"]);
    let last = world.outcome("once").await;
    assert!(
        last.cannot_converge() && last.given_up[0].error == "exit code 3",
        "{last:#?}"
    );

    let again = RestartChange {
        max_attempts: Some(1),
        delay_ms: Some(0),
        ..RestartChange::default()
    };
    world
        .client
        .create_service(&with_restart(job("twice", FAILS, 1), again))
        .await
        .unwrap();
    assert_eq!(
        follow_log(&world.client, "twice").await,
        ["slot 1 is up", "slot 1 is up"]
    );
    assert!(world.outcome("twice").await.cannot_converge());

    // The log of a job that is stopped also ends.
    world
        .client
        .create_service(&with_restart(job("long", "", 1), once))
        .await
        .unwrap();

    let (texts, ()) = tokio::join!(follow_log(&world.client, "long"), async {
        while world
            .client
            .services()
            .await
            .unwrap()
            .iter()
            .all(|service| service.name != "long" || service.replicas_running == 0)
        {
            tokio::task::yield_now().await;
        }
        world
            .client
            .scale_services(&ScaleServices {
                services: [("long".to_owned(), 0)].into(),
            })
            .await
            .unwrap();
    });
    assert_eq!(texts, ["slot 1 is up"]);
    assert!(
        world.outcome("long").await.converged,
        "the job needs no tasks"
    );

    let tasks = world.client.service_tasks("long").await.unwrap();
    assert_eq!(
        (tasks.len(), tasks[0].current_state),
        (1, TaskState::Shutdown),
        "the task is still listed"
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_of_a_job_on_another_node_has_all_lines() {
    let manager = TestNode::new().await;
    let worker = manager.join(Role::Worker, "beta", 0).await;
    let there = CreateService {
        constraints: vec!["node.hostname==beta".to_owned()],
        ..job("far", ENDS, 1)
    };
    manager.client.create_service(&there).await.unwrap();

    assert_eq!(follow_log(&manager.client, "far").await, all_lines());
    assert_eq!(follow_log(&manager.client, "far").await, all_lines());

    manager
        .client
        .create_service(&CreateService {
            mode: Mode::GlobalJob,
            replicas: None,
            ..job("all", ENDS, 1)
        })
        .await
        .unwrap();
    let last = manager.outcome("all").await;
    assert_eq!(
        (last.converged, last.job),
        (
            true,
            Some(JobCount {
                completed: 2,
                total: 2
            })
        )
    );
    worker.end().await;
    manager.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_in_the_foreground_needs_an_attachable_network() {
    let world = TestNode::new().await;
    world.network("open", true).await;
    world.network("closed", false).await;
    let on = |name: &str, network: &str| CreateService {
        foreground: true,
        networks: vec![network.to_owned()],
        ..job(name, ENDS, 1)
    };

    world.client.create_service(&on("a", "open")).await.unwrap();
    assert!(
        message(world.client.create_service(&on("b", "closed")).await)
            .contains("network 'closed' is not attachable")
    );

    world
        .client
        .create_service(&CreateService {
            foreground: false,
            ..on("c", "closed")
        })
        .await
        .unwrap();

    let refused = message(
        world
            .client
            .create_service(&CreateService {
                max_concurrent: Some(1),
                ..echo("d", &[])
            })
            .await,
    );
    assert!(refused.contains("replicated-job"), "{refused}");
    world.end().await;
}
