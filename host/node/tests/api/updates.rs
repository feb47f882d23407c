//! Tests how a change of a service ends: converged, rolled back or paused.
use minicloud_client::Client;
use minicloud_client::types::{
    CreateService, Progress, RollbackService, ScaleServices, UpdateConfigChange, UpdateService,
};
use minicloud_core::spec::ServiceChange;
use minicloud_core::state::UpdateState;
use minicloud_core::task::TaskState;

use crate::executor::FAILS;
use crate::world::{TestNode, echo, message};

fn args(words: &[&str]) -> UpdateService {
    UpdateService {
        args: Some(words.iter().map(|word| (*word).to_owned()).collect()),
        ..Default::default()
    }
}

/// Monitors an update for much longer than a task takes to fail, even on a busy machine.
fn on_failure(action: &str) -> UpdateConfigChange {
    serde_json::from_value(serde_json::json!({ "failure_action": action, "monitor_ms": 2000 }))
        .unwrap()
}

/// Watches a service until the watch ends. Returns all lines.
async fn watch(client: &Client, service: &str) -> Vec<Progress> {
    let mut stream = client.watch_service(service).await.unwrap();
    let mut lines = Vec::new();
    while let Some(progress) = stream.next().await {
        lines.push(progress.unwrap());
    }
    lines
}

async fn running(client: &Client, service: &str) -> Vec<String> {
    let tasks = client.service_tasks(service).await.unwrap();
    tasks
        .iter()
        .filter(|task| task.current_state == TaskState::Running)
        .map(|task| task.id.to_string())
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_has_not_converged_if_its_task_fails_soon_after_the_start() {
    let world = TestNode::new().await;
    let restart = serde_json::from_value(
        serde_json::json!({ "condition": "on-failure", "max_attempts": 1, "delay_ms": 0 }),
    )
    .unwrap();
    let service = CreateService {
        args: vec![FAILS.into()],
        change: ServiceChange {
            restart,
            ..ServiceChange::default()
        },
        ..echo("web", &[])
    };
    world.client.create_service(&service).await.unwrap();

    let lines = watch(&world.client, "web").await;
    let last = lines.last().unwrap();
    assert!(!last.converged && last.cannot_converge(), "{lines:#?}");
    assert!(
        lines
            .iter()
            .any(|progress| progress.running == 1 && progress.verify_ms > 0),
        "the task ran and was monitored: {lines:#?}"
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_new_service_is_monitored_but_its_scaling_is_not() {
    let world = TestNode::new().await;
    world
        .client
        .create_service(&echo("web", &[]))
        .await
        .unwrap();
    let created = watch(&world.client, "web").await;
    assert!(
        created.iter().any(|progress| progress.verify_ms > 0) && created.last().unwrap().converged,
        "{created:#?}"
    );

    world
        .client
        .scale_services(&ScaleServices {
            services: [("web".to_owned(), 3)].into(),
        })
        .await
        .unwrap();
    let scaled = watch(&world.client, "web").await;
    assert!(
        scaled.iter().all(|progress| progress.verify_ms == 0) && scaled.last().unwrap().converged,
        "{scaled:#?}"
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_version_that_had_no_tasks_yet_is_monitored_after_scaling() {
    let world = TestNode::new().await;
    let client = &world.client;
    let scale = async |replicas| {
        let services = [("web".to_owned(), replicas)].into();
        let scaled = client.scale_services(&ScaleServices { services }).await;
        scaled.unwrap();
    };
    let restart =
        serde_json::json!({ "condition": "on-failure", "max_attempts": 1, "delay_ms": 0 });
    let service = CreateService {
        change: ServiceChange {
            restart: serde_json::from_value(restart).unwrap(),
            ..ServiceChange::default()
        },
        ..echo("web", &[])
    };
    world.service(service).await;

    scale(0).await;
    client.update_service("web", &args(&[FAILS])).await.unwrap();
    assert!(world.outcome("web").await.converged);

    scale(1).await;
    let last = world.outcome("web").await;
    let message = "update paused: task web.1 failed: exit code 3";
    assert!(
        !last.converged && last.update_message == message,
        "{last:#?}"
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_with_a_paused_update_can_be_scaled_to_0() {
    let world = TestNode::new().await;
    let client = &world.client;
    world.service(echo("web", &[])).await;
    client.update_service("web", &args(&[FAILS])).await.unwrap();
    let paused = world.outcome("web").await;
    assert_eq!(paused.update_state, Some(UpdateState::Paused));

    let services = [("web".to_owned(), 0)].into();
    let scaled = client.scale_services(&ScaleServices { services }).await;
    scaled.unwrap();
    let last = world.outcome("web").await;
    assert!(last.converged && last.desired == 0, "{last:#?}");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_failed_update_is_rolled_back_and_reports_the_reason() {
    let world = TestNode::new().await;
    let client = &world.client;
    world
        .service(CreateService {
            replicas: Some(2),
            change: ServiceChange {
                update: on_failure("rollback"),
                ..ServiceChange::default()
            },
            ..echo("web", &[])
        })
        .await;

    let before = running(client, "web").await;
    client.update_service("web", &args(&[FAILS])).await.unwrap();
    let last = world.outcome("web").await;
    assert_eq!(
        (last.converged, last.update_state),
        (true, Some(UpdateState::RollbackCompleted)),
        "{last:#?}"
    );
    assert_eq!(
        last.update_message,
        "update rolled back: task web.1 failed: exit code 3"
    );

    let after = running(client, "web").await;
    assert_eq!(after.len(), 2);
    assert!(
        after.iter().any(|id| before.contains(id)),
        "the update did not reach the second task: {before:?}, {after:?}"
    );

    let detail = client.service("web").await.unwrap();
    assert_eq!(
        (detail.spec.task.args, detail.previous_spec),
        (Vec::new(), None)
    );

    let refused = message(
        client
            .rollback_service("web", &RollbackService::default())
            .await,
    );
    assert!(refused.contains("no previous version"), "{refused}");
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_user_can_roll_back_a_paused_update() {
    let world = TestNode::new().await;
    let client = &world.client;
    world
        .service(CreateService {
            replicas: Some(2),
            change: ServiceChange {
                update: on_failure("pause"),
                ..ServiceChange::default()
            },
            ..echo("web", &[])
        })
        .await;

    client.update_service("web", &args(&[FAILS])).await.unwrap();
    let paused = world.outcome("web").await;
    assert_eq!(
        (paused.converged, paused.update_state),
        (false, Some(UpdateState::Paused))
    );
    assert_eq!(
        paused.update_message,
        "update paused: task web.1 failed: exit code 3"
    );

    let version = client.service("web").await.unwrap().version;
    client
        .rollback_service(
            "web",
            &RollbackService {
                version: Some(version),
            },
        )
        .await
        .unwrap();
    let back = world.outcome("web").await;
    assert_eq!(
        (back.converged, back.running, back.update_state),
        (true, 2, Some(UpdateState::RollbackCompleted))
    );
    assert_eq!(
        client
            .service("web")
            .await
            .unwrap()
            .previous_spec
            .unwrap()
            .task
            .args,
        [FAILS]
    );

    let stale = message(
        client
            .rollback_service(
                "web",
                &RollbackService {
                    version: Some(version),
                },
            )
            .await,
    );
    assert!(stale.contains("has changed in the meantime"), "{stale}");

    // After the next change, the service no longer reports the rollback.
    client
        .update_service(
            "web",
            &UpdateService {
                labels_add: [("a".into(), "b".into())].into(),
                ..Default::default()
            },
        )
        .await
        .unwrap();
    assert_eq!(world.outcome("web").await.update_state, None);
    world.end().await;
}
