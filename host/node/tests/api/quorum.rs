//! No kind of change is decided from a state that a majority has not confirmed.
use minicloud_client::ClientError;
use minicloud_client::types::{
    CreateNetwork, CreateVolume, ErrorKind, ScaleServices, UpdateService,
};
use minicloud_core::state::Role;

use crate::world::{TestNode, echo};

#[tokio::test(flavor = "multi_thread")]
async fn without_a_quorum_every_change_and_every_refusal_waits_for_a_read() {
    let alpha = TestNode::new().await;
    alpha.service(echo("web", &[])).await;
    alpha.join(Role::Manager, "beta", 1).await.end().await;

    // This takes longer than a leader trusts its own state.
    let client = &alpha.client;
    client.network("unknown").await.unwrap_err();

    let volume = CreateVolume {
        name: "data".into(),
        ..CreateVolume::default()
    };
    let network = CreateNetwork {
        name: "blue".into(),
        ..CreateNetwork::default()
    };
    let update = UpdateService {
        replicas: Some(2),
        ..UpdateService::default()
    };
    let scale = ScaleServices {
        services: [("web".into(), 3)].into(),
    };
    let service = echo("other", &[]);
    let errors = tokio::join!(
        async { client.create_volume(&volume).await.unwrap_err() },
        async { client.create_network(&network).await.unwrap_err() },
        async { client.create_service(&service).await.unwrap_err() },
        async { client.update_service("web", &update).await.unwrap_err() },
        async { client.scale_services(&scale).await.unwrap_err() },
        async { client.remove_service("web").await.unwrap_err() },
        async { client.remove_service("unknown").await.unwrap_err() },
    );

    // A change that had skipped its read would be in the log, with an unknown result.
    for (number, error) in <[ClientError; 7]>::from(errors).iter().enumerate() {
        let kind = ErrorKind::Unavailable;
        let is_refused = matches!(error, ClientError::Api { kind: own, .. } if *own == kind);
        let is_unknown = error.to_string().contains("may or may not");
        assert!(is_refused && !is_unknown, "request {number}: {error}");
    }
    alpha.end().await;
}
