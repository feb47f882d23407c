//! Nodes that could take over a task get its image ahead.
use std::time::Duration;

use minicloud_core::state::Role;
use tokio::time::{sleep, timeout};

use crate::world::{LIMIT, TestNode, component, echo};

#[tokio::test(flavor = "multi_thread")]
async fn only_a_node_that_may_run_a_task_gets_its_image() {
    let alpha = TestNode::new().await;
    let digest = alpha
        .client
        .import_image(component("shop"))
        .await
        .unwrap()
        .digest;
    let mut service = echo("shop", &[]);
    service.image = digest.to_string();
    service.constraints = vec!["node.hostname!=beta".parse().unwrap()];
    alpha.service(service).await;

    let beta = alpha.join(Role::Worker, "beta", 1).await;
    let gamma = alpha.join(Role::Worker, "gamma", 2).await;
    let file = format!("images/{}", digest.to_string().replace(':', "/"));
    let has_image = |node: &TestNode| node.directory.path().join(&file).exists();
    let fetched = async {
        while !has_image(&gamma) {
            sleep(Duration::from_millis(50)).await;
        }
    };
    timeout(LIMIT, fetched).await.expect("gamma gets the image");

    assert!(!has_image(&beta));
    let tasks = alpha.client.tasks().await.unwrap();
    assert_eq!(
        Vec::from_iter(tasks.iter().map(|task| task.node.as_deref())),
        [Some("alpha")]
    );
    for node in [gamma, beta, alpha] {
        node.end().await;
    }
}
