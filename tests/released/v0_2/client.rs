//! Runs a service through the client library, on a node that has the image `idle`.
use std::path::Path;

use minicloud_core::spec::FileKind;
use minicloud_core::task::TaskState;
use minicloud_node::api::socket;
use minicloud_node::api::types::{
    Base64, CreateFile, CreateNetwork, CreateService, ErrorKind, EventLine, EventQuery, FileUse,
    ScaleServices, UpdateService,
};
use minicloud_node::client::{Client, ClientError};

pub async fn run_a_service(data_dir: &Path) {
    let client = Client::connect(&socket::path(data_dir)).await.unwrap();

    let network = CreateNetwork {
        name: "back".to_owned(),
        ..CreateNetwork::default()
    };
    client.create_network(&network).await.unwrap();
    let secret = CreateFile {
        name: "password".to_owned(),
        data: Base64(b"hunter2".to_vec()),
        ..CreateFile::default()
    };
    client.create_file(FileKind::Secret, &secret).await.unwrap();

    let service = CreateService {
        name: Some("web".to_owned()),
        image: "idle".to_owned(),
        replicas: Some(2),
        networks: vec!["back".to_owned(), "egress".to_owned()],
        secrets: vec![FileUse {
            source: "password".to_owned(),
            target: None,
            mode: None,
        }],
        ..CreateService::default()
    };
    assert_eq!(client.create_service(&service).await.unwrap().name, "web");
    converged(&client, 2).await;

    let services = [("web".to_owned(), 3)].into();
    client
        .scale_services(&ScaleServices { services })
        .await
        .unwrap();
    converged(&client, 3).await;
    let tasks = client.service_tasks("web").await.unwrap();
    assert_eq!(tasks.len(), 3);
    assert!(
        tasks
            .iter()
            .all(|task| task.current_state == TaskState::Running)
    );

    let update = UpdateService {
        labels_add: [("tier".to_owned(), "front".to_owned())].into(),
        ..UpdateService::default()
    };
    client.update_service("web", &update).await.unwrap();
    let detail = client.service("web").await.unwrap();
    assert_eq!(detail.spec.labels["tier"], "front");
    assert_eq!(detail.vips[0].network, "back");

    let query = EventQuery {
        since_ms: Some(0),
        types: "service".to_owned(),
        ..EventQuery::default()
    };
    let first = client
        .events(&query)
        .await
        .unwrap()
        .next()
        .await
        .unwrap()
        .unwrap();
    assert!(
        matches!(first, EventLine::Event(event) if event.action == "created" && event.name == "web")
    );

    client.remove_service("web").await.unwrap();
    assert!(client.services().await.unwrap().is_empty());
    let error = client.service("absent").await.unwrap_err();
    assert!(matches!(
        error,
        ClientError::Api {
            kind: ErrorKind::NotFound,
            status: 404,
            ..
        }
    ));
}

async fn converged(client: &Client, replicas: u32) {
    let mut changes = client.watch_service("web").await.unwrap();
    while let Some(progress) = changes.next().await {
        let progress = progress.unwrap();
        assert!(!progress.is_hopeless());
        if progress.running == replicas {
            return;
        }
    }
    panic!("the service did not converge");
}
