//! Walks the endpoints for two deployers whose stacks can have the same names: `shop` and `shop_api`.
use std::sync::Arc;

use minicloud_node_transport::Link;
use serde_json::{Value, json};

use crate::roles::{DEPLOYER, FOREIGN, VALUE, closed_address, connect, log_in_as, request, send};
use crate::world::{TestNode, component};

/// The name of each object of `shop`.
const NAME: &str = "shop_api_x";

async fn deployer(world: &TestNode, stack: &str) -> Arc<dyn Link> {
    let grants = serde_json::from_value(json!({"role": "deployer", "stacks": [stack]})).unwrap();
    connect(world, log_in_as(world, stack, grants).await.0).await
}

async fn ok(link: &Arc<dyn Link>, method: &str, path: &str, body: Value) -> String {
    let (status, answer) = send(link, method, &format!("/v1/{path}"), &body).await;
    assert_eq!(status, 200, "{path}: {answer}");
    answer
}

#[tokio::test(flavor = "multi_thread")]
async fn no_endpoint_opens_an_object_to_a_stack_that_only_fits_its_name() {
    let world = TestNode::new().await;
    let shop = deployer(&world, "shop").await;
    ok(
        &shop,
        "POST",
        "networks",
        json!({"name": NAME, "attachable": true}),
    )
    .await;
    ok(&shop, "POST", "volumes", json!({"name": NAME})).await;
    for files in ["secrets", "configs"] {
        ok(&shop, "POST", files, json!({"name": NAME, "data": "eA=="})).await;
    }
    let defaults = serde_json::from_value(json!({"env": {"A": VALUE}})).unwrap();
    let client = &world.client;
    for name in [NAME, &format!("{}/{NAME}", closed_address())] {
        let image = client.import_named_image(name, &defaults, component("shop"));
        image.await.unwrap();
    }
    ok(
        &shop,
        "POST",
        "services",
        json!({"name": NAME, "image": NAME, "networks": [NAME]}),
    )
    .await;
    assert!(world.outcome(NAME).await.converged);

    let api = deployer(&world, "shop_api").await;
    for operation in DEPLOYER.split(", ") {
        let (path, body) = request(operation);
        let path = path.replace(&format!("stacks/{FOREIGN}"), "stacks/shop");
        let rename = |text: String| text.replace(FOREIGN, NAME).replace("bank_y", NAME);
        let body = rename(body.to_string()).replace("shop_copy", "shop_api_copy");
        let (method, _) = operation.split_once(' ').unwrap();
        let (status, answer) = send(&api, method, &rename(path), &body.parse().unwrap()).await;

        match operation {
            "GET secrets" | "GET configs" => assert_eq!(answer, "[]"),
            "POST images/pull" => assert_eq!(status, 403, "{answer}"),
            "GET images/signature" => assert_eq!(status, 404, "{answer}"),
            // The name is one that this user could have removed.
            "POST volumes/{}/undelete" => assert_eq!(status, 404, "{answer}"),
            _ => assert!(
                status == 403 && answer.contains("not in your stacks"),
                "{operation}: {answer}"
            ),
        }
    }

    for path in [
        format!("services/{NAME}"),
        format!("images/inspect?image={NAME}"),
    ] {
        assert!(
            !ok(&api, "GET", &path, json!({})).await.contains(VALUE),
            "{path}"
        );
        assert!(
            ok(&shop, "GET", &path, json!({})).await.contains(VALUE),
            "{path}"
        );
    }
    for (link, is_own) in [(&api, false), (&shop, true)] {
        let overview = ok(link, "GET", "overview", json!({})).await;
        assert!(
            overview.contains(&format!("\"is_own\":{is_own}")),
            "{overview}"
        );
    }

    let kinds = client.stack_conflicts().await.unwrap().into_iter();
    let kinds = Vec::from_iter(kinds.map(|conflict| conflict.kind.to_string()));
    assert_eq!(
        kinds,
        ["service", "network", "volume", "secret", "config", "image"]
    );
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn declaring_a_secret_does_not_confirm_the_content_of_another_stack() {
    let world = TestNode::new().await;
    let api = deployer(&world, "shop_api").await;
    ok(
        &api,
        "POST",
        "secrets",
        json!({"name": "shop_api_2", "data": "eA=="}),
    )
    .await;

    // The second version of this secret would have the name of the other one.
    let shop = deployer(&world, "shop").await;
    let guess = json!({"name": "shop_api", "data": "eA=="});
    let answer = ok(&shop, "POST", "secrets/declare", guess).await;
    assert!(!answer.contains("shop_api_2"), "{answer}");
    world.end().await;
}
