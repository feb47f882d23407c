//! Tests of the bundled registry that need its real component, but no cluster.
use minicloud_engine::{HostMount, RunSpec};

use crate::support::{HttpClient, NETWORK, Node, digest_of};

/// Each push waits for the disk several times, and the others wait for their turn meanwhile.
#[tokio::test(flavor = "multi_thread")]
async fn pushes_can_overlap() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let volume = HostMount {
        host: folder.path().to_owned(),
        guest: "/data".into(),
        read_only: false,
        size_bytes: None,
    };
    let mount = |spec: &mut RunSpec| spec.mounts.push(volume);
    let registry = node.run_with("registry", "registry", &[], mount).await;
    let net = node.client(NETWORK);

    // Both repositories get the same blobs, so their links have the same temporary files.
    let push = async |number: u32| {
        let (repository, blob) = (number % 2, format!("blob {}", number / 2));
        let digest = digest_of(blob.as_bytes());
        let mut client = HttpClient::connect(&net, "registry").await;

        let path = format!("/v2/r{repository}/blobs/uploads/?digest={digest}");
        let status = client.send("POST", &path, blob.clone()).await.status();
        assert_eq!(status, 201, "{}", registry.log.text());

        let path = format!("/v2/r{repository}/blobs/{digest}");
        assert_eq!(client.get(&path).await, (200, blob.into()));
    };
    futures::future::join_all((0..16).map(push)).await;
}
