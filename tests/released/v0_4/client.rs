//! Works with the data of a volume through the client library.
use minicloud_client::Client;
use minicloud_client::types::{CopyVolume, CreateVolume, ErrorKind, RestoreVolume};
use minicloud_core::copies::CopiesChange;

use crate::v0_3::node::Embedded;

#[tokio::test(flavor = "multi_thread")]
async fn the_client_snapshots_restores_and_removes_a_volume() {
    let node = Embedded::start().await;
    let client = Client::connect_data_dir(node.data_dir()).await.unwrap();

    let volume = CreateVolume {
        name: "data".to_owned(),
        driver: None,
        labels: [("tier".to_owned(), "back".to_owned())].into(),
        replication: CopiesChange::of_copies(1),
    };
    client.create_volume(&volume).await.unwrap();
    let mut snapshot = CopyVolume::default();
    snapshot.name = Some("monday".to_owned());
    let created = client.create_snapshot("data", &snapshot).await.unwrap();
    assert_eq!(created.name, "data@monday");

    let mut restore = RestoreVolume::default();
    restore.snapshot = Some(created.name);
    let restored = client.restore_volume("data", &restore).await.unwrap();
    let summary = client.volume("data").await.unwrap().summary;
    assert_eq!((summary.id, summary.labels), (restored.id, volume.labels));
    assert_eq!(client.snapshots().await.unwrap().len(), 1);

    for name in ["data@monday", "data"] {
        let removed = client.remove_volume(name).await.unwrap();
        assert!(removed.warnings.is_empty());
    }
    assert!(client.volumes().await.unwrap().is_empty());
    assert!(client.snapshots().await.unwrap().is_empty());
    let error = client.volume(&restored.id.to_string()).await.unwrap_err();
    assert_eq!(error.kind(), Some(ErrorKind::NotFound));
    node.stop().await;
}
