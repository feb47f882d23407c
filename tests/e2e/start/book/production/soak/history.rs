//! Gives a new cluster the history of an old one, so that only a leak can make it grow afterwards.
//!
//! The audit log, the events, the answers for repeated requests and the log of Raft each grow to a limit. In daily use,
//! that takes hours.
use minicloud_client::Client;
use minicloud_client::types::{CreateService, UpdateService};
use tokio::task::JoinSet;

use crate::support::servers::Server;

/// So many calls of [`add`] reach all those limits.
pub(super) const PARTS: usize = 2;
const CLIENTS: usize = 30;
/// One call makes fewer events than a manager keeps.
const CHANGES_OF_EACH: usize = 200;

/// Changes the labels of services without tasks, and removes these again.
pub(super) fn add(server: &Server) {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    runtime.block_on(async {
        let data_dir = server.root.join("var/lib/minicloud");
        let client = Client::connect_data_dir(&data_dir).await.unwrap();

        let clients = (0..CLIENTS).map(|number| change(client.clone(), format!("past{number}")));
        JoinSet::from_iter(clients).join_all().await;
    });
}

async fn change(client: Client, name: String) {
    let service = CreateService {
        name: Some(name.clone()),
        image: "rng".into(),
        replicas: Some(0),
        ..CreateService::default()
    };
    client.create_service(&service).await.unwrap();

    for revision in 0..CHANGES_OF_EACH {
        let update = UpdateService {
            labels_add: [("revision".into(), revision.to_string())].into(),
            ..UpdateService::default()
        };
        client.update_service(&name, &update).await.unwrap();
    }
    client.remove_service(&name).await.unwrap();
}
