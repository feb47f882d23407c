//! Tests health checks of tasks that listen, that never listen, and that stop listening.
use std::time::Duration;

use minicloud_client::types::{CreateService, HealthChange, TaskSummary, UpdateService};
use minicloud_core::spec::{HealthProbe, ServiceChange};
use minicloud_core::task::{Health, TaskState};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::{sleep, timeout};

use crate::executor::CLOSE;
use crate::world::{LIMIT, TestNode, echo, message};

const POLL: Duration = Duration::from_millis(20);

/// Returns a TCP check that runs every 100 ms and fails after two bad answers.
fn tcp(port: u16) -> HealthChange {
    HealthChange {
        probe: Some(HealthProbe::Tcp { port }),
        interval_ms: Some(100),
        timeout_ms: Some(200),
        retries: Some(2),
        ..HealthChange::default()
    }
}

/// Waits until the tasks of the service `web` meet a condition, and returns them.
async fn until(
    world: &TestNode,
    what: &str,
    fits: impl Fn(&[TaskSummary]) -> bool,
) -> Vec<TaskSummary> {
    let waiting = async {
        loop {
            let tasks = world.client.service_tasks("web").await.unwrap();
            if fits(&tasks) {
                return tasks;
            }
            sleep(POLL).await;
        }
    };
    timeout(LIMIT, waiting)
        .await
        .unwrap_or_else(|_| panic!("never seen: {what}"))
}

/// Sends a text to a published port and returns the response.
async fn exchange(port: u16, text: &[u8]) -> Vec<u8> {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).await.unwrap();
    stream.write_all(text).await.unwrap();
    stream.shutdown().await.unwrap();

    let mut answer = Vec::new();
    stream.read_to_end(&mut answer).await.unwrap();
    answer
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unhealthy_task_leaves_the_routes_and_is_replaced() {
    let world = TestNode::new().await;
    let free = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = free.local_addr().unwrap().port();
    drop(free);
    let published =
        serde_json::from_value(serde_json::json!({ "published": port, "target": 80 })).unwrap();

    world
        .service(CreateService {
            replicas: Some(2),
            ports: vec![published],
            change: ServiceChange {
                health: tcp(80),
                ..ServiceChange::default()
            },
            ..echo("web", &[])
        })
        .await;

    let tasks = world.client.service_tasks("web").await.unwrap();
    assert!(
        tasks
            .iter()
            .all(|task| task.health == Some(Health::Healthy)),
        "{tasks:#?}"
    );

    assert_eq!(exchange(port, CLOSE).await, CLOSE);
    let failed = |task: &TaskSummary| {
        task.current_state == TaskState::Failed && task.health == Some(Health::Unhealthy)
    };
    let tasks = until(&world, "a task that failed its check", |tasks| {
        tasks.iter().any(failed)
    })
    .await;

    let sick = tasks.iter().find(|task| failed(task)).unwrap();
    assert!(
        sick.error.starts_with("health check failed 2 times: "),
        "{}",
        sick.error
    );

    let healthy = |task: &&TaskSummary| {
        task.current_state == TaskState::Running && task.health == Some(Health::Healthy)
    };
    until(&world, "its replacement", |tasks| {
        tasks.iter().filter(healthy).count() == 2
    })
    .await;
    for _ in 0..10 {
        assert_eq!(exchange(port, b"still here").await, b"still here");
    }
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_counts_as_running_only_when_it_is_healthy() {
    let world = TestNode::new().await;
    let client = &world.client;
    // The task is not healthy. With many retries, it waits long enough for the test to see that.
    let health = HealthChange {
        retries: Some(20),
        ..tcp(81)
    };
    client
        .create_service(&CreateService {
            change: ServiceChange {
                health,
                ..ServiceChange::default()
            },
            ..echo("web", &[])
        })
        .await
        .unwrap();

    let starting =
        |task: &TaskSummary| task.current_state == TaskState::Starting && !task.error.is_empty();
    let tasks = until(&world, "a task that waits for its health", |tasks| {
        tasks.iter().any(starting)
    })
    .await;
    let task = tasks.iter().find(|task| starting(task)).unwrap();
    assert_eq!(task.health, Some(Health::Starting));
    assert!(task.error.starts_with("health check: "), "{}", task.error);

    let given_up = |task: &TaskSummary| task.error.starts_with("health check never succeeded: ");
    until(&world, "the end of that wait", |tasks| {
        tasks.iter().any(given_up)
    })
    .await;
    assert_eq!(client.services().await.unwrap()[0].replicas_running, 0);

    client
        .update_service(
            "web",
            &UpdateService {
                change: ServiceChange {
                    health: tcp(80),
                    ..ServiceChange::default()
                },
                ..Default::default()
            },
        )
        .await
        .unwrap();
    assert!(world.outcome("web").await.converged);

    let off = HealthChange {
        off: true,
        ..HealthChange::default()
    };
    client
        .update_service(
            "web",
            &UpdateService {
                change: ServiceChange {
                    health: off.clone(),
                    ..ServiceChange::default()
                },
                ..Default::default()
            },
        )
        .await
        .unwrap();
    assert!(world.outcome("web").await.converged);
    assert_eq!(client.service("web").await.unwrap().spec.task.health, None);

    let tries = HealthChange {
        retries: Some(3),
        ..HealthChange::default()
    };
    let refused = message(
        client
            .update_service(
                "web",
                &UpdateService {
                    change: ServiceChange {
                        health: tries.clone(),
                        ..ServiceChange::default()
                    },
                    ..Default::default()
                },
            )
            .await,
    );
    assert!(
        refused.contains("the service has no health check"),
        "{refused}"
    );
    let both = HealthChange { off: true, ..tries };
    let refused = message(
        client
            .update_service(
                "web",
                &UpdateService {
                    change: ServiceChange {
                        health: both,
                        ..ServiceChange::default()
                    },
                    ..Default::default()
                },
            )
            .await,
    );
    assert!(refused.contains("--no-healthcheck"), "{refused}");
    world.end().await;
}
