//! Starts a node from Rust, with an executor of its own.
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use minicloud_client::Client;
use minicloud_client::image::ImageDefaults;
use minicloud_core::spec::Digest;
use minicloud_core::state::{Availability, Role};
use minicloud_net::TaskNet;
use minicloud_node::node::{Addresses, DnsListen, Node, NodeOptions, Start};
use minicloud_node::testing::FakeExecutor;
use minicloud_node::worker::executor::{Executor, RunTask, RunningTask, Streams, TaskError};
use minicloud_node::worker::images::{BundledImage, digest_of};
use tempfile::TempDir;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

const COMPONENT: &[u8] = b"\0asm\x0d\0\x01\0";

/// A cluster of one node, which has the image `idle`.
pub struct Embedded {
    folder: TempDir,
    end: oneshot::Sender<()>,
    running: JoinHandle<()>,
}

impl Embedded {
    pub async fn start() -> Embedded {
        let any_port = "127.0.0.1:0".parse().unwrap();
        let start = Start::CreateCluster {
            addresses: Addresses {
                listen: any_port,
                advertise: any_port,
                ingress: [127, 0, 0, 1].into(),
                dns: DnsListen::Off,
                port_offset: 0,
            },
            availability: Availability::Active,
            address_pool: "10.0.0.0/8".parse().unwrap(),
            hostname: Some("embedded".to_owned()),
        };
        Embedded::start_in(tempfile::tempdir().unwrap(), start).await
    }

    async fn start_in(folder: TempDir, start: Start) -> Embedded {
        let options = NodeOptions {
            data_dir: folder.path().to_owned(),
            executor: Arc::new(OwnExecutor(FakeExecutor::new())),
            bundled: vec![BundledImage {
                name: "idle",
                defaults: ImageDefaults::default(),
                digest: digest_of(COMPONENT),
                size_bytes: COMPONENT.len() as u64,
                component: Arc::new(|| COMPONENT.to_vec()),
            }],
            has_space: |_| true,
        };
        let node = Node::start(options, start).await.unwrap();

        let (end, ended) = oneshot::channel();
        let running = tokio::spawn(node.run_until(async move { drop(ended.await) }));
        Embedded {
            folder,
            end,
            running,
        }
    }

    pub fn data_dir(&self) -> &Path {
        self.folder.path()
    }

    pub async fn stop(self) -> TempDir {
        drop(self.end);
        let stopped = tokio::time::timeout(Duration::from_secs(60), self.running);
        stopped.await.unwrap().unwrap();
        self.folder
    }
}

struct OwnExecutor(Arc<FakeExecutor>);

#[async_trait::async_trait]
impl Executor for OwnExecutor {
    async fn prepare(&self, digest: Digest, component: &Path) -> Result<(), TaskError> {
        self.0.prepare(digest, component).await
    }

    async fn start(
        &self,
        task: RunTask,
        net: TaskNet,
        streams: Streams,
    ) -> Result<Arc<dyn RunningTask>, TaskError> {
        self.0.start(task, net, streams).await
    }
}

#[tokio::test]
async fn a_node_starts_and_describes_itself() {
    let node = Embedded::start().await;
    let client = Client::connect_data_dir(node.data_dir()).await.unwrap();

    let info = client.info().await.unwrap();
    assert_eq!(
        (info.hostname.as_str(), info.role),
        ("embedded", Role::Manager)
    );
    assert_eq!(client.images().await.unwrap().len(), 1);
    node.stop().await;
}
