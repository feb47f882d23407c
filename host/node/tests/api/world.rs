//! Starts nodes in this process, and waits for their services.
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{CreateNetwork, CreateService, Progress};
use minicloud_client::{Client, ClientError};
use minicloud_core::state::{Availability, Role};
use minicloud_node::node::{Addresses, DnsListen, Node, NodeOptions, Reopen, Start};
use minicloud_node::worker::images::{BundledImage, digest_of};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;
use tokio::time::timeout;

use crate::executor::EchoExecutor;

pub(crate) const LIMIT: Duration = Duration::from_secs(30);
const ECHO: &[u8] = b"\0asm\x0d\0\x01\0echo";

/// Returns a component. Components with different texts have different digests.
pub(crate) fn component(text: &str) -> Bytes {
    [b"\0asm\x0d\0\x01\0", text.as_bytes()].concat().into()
}

/// A running node.
pub(crate) struct TestNode {
    pub client: Client,
    pub directory: tempfile::TempDir,
    pub running: JoinHandle<()>,
    end: Option<oneshot::Sender<()>>,
}

impl TestNode {
    /// Starts a cluster with one node, `alpha`.
    pub(crate) async fn new() -> TestNode {
        TestNode::start(Start::CreateCluster {
            addresses: addresses(0),
            availability: Availability::Active,
            address_pool: "10.0.0.0/8".parse().unwrap(),
            hostname: Some("alpha".into()),
        })
        .await
    }

    /// Starts another node of the cluster. `port_offset` is added to its published ports.
    pub(crate) async fn join(&self, role: Role, hostname: &str, port_offset: u16) -> TestNode {
        let token = self.client.join_token(role).await.unwrap();
        TestNode::start(Start::Join {
            addresses: addresses(port_offset),
            availability: Availability::Active,
            manager: token.address,
            token: token.token,
            hostname: Some(hostname.into()),
        })
        .await
    }

    async fn start(start: Start) -> TestNode {
        let directory = tempfile::tempdir().unwrap();
        let options = NodeOptions {
            data_dir: directory.path().to_owned(),
            executor: Arc::new(EchoExecutor),
            bundled: vec![BundledImage {
                name: "echo",
                defaults: ImageDefaults {
                    concurrency: Some(1),
                    ..Default::default()
                },
                digest: digest_of(ECHO),
                size_bytes: ECHO.len() as u64,
                component: Arc::new(|| ECHO.to_vec()),
            }],
            page: &[],
            has_space: |_| true,
        };

        let node = timeout(LIMIT, Node::start(options, start, Reopen::default()))
            .await
            .expect("the node starts in time")
            .unwrap();

        let (end, ended) = oneshot::channel();
        let running = tokio::spawn(
            node.run(Box::pin(async move { drop(ended.await) }))
                .map(drop),
        );
        let client = Client::connect_data_dir(directory.path()).await.unwrap();
        TestNode {
            client,
            directory,
            running,
            end: Some(end),
        }
    }

    /// Stops the node gracefully.
    pub(crate) async fn end(mut self) {
        drop(self.end.take());
        timeout(LIMIT, self.running)
            .await
            .expect("the node stops in time")
            .unwrap();
    }

    pub(crate) async fn network(&self, name: &str, attachable: bool) {
        self.client
            .create_network(&CreateNetwork {
                name: name.into(),
                attachable,
                ..Default::default()
            })
            .await
            .unwrap();
    }

    /// Creates a service and waits until it has converged.
    pub(crate) async fn service(&self, service: CreateService) {
        let name = self.client.create_service(&service).await.unwrap().name;
        assert!(self.outcome(&name).await.converged);
    }

    /// Waits until the last change of a service has ended, and returns its final progress.
    pub(crate) async fn outcome(&self, service: &str) -> Progress {
        let watching = async {
            let mut lines = self.client.watch_service(service).await.unwrap();
            let mut last = None;
            while let Some(progress) = lines.next().await {
                last = Some(progress.unwrap());
            }
            last.expect("a watch has at least one line")
        };
        timeout(LIMIT, watching)
            .await
            .unwrap_or_else(|_| panic!("the change of service {service} did not end"))
    }
}

fn addresses(port_offset: u16) -> Addresses {
    let any_port = SocketAddr::from((Ipv4Addr::LOCALHOST, 0));
    Addresses {
        listen: any_port,
        advertise: any_port,
        ingress: Ipv4Addr::LOCALHOST.into(),
        dns: DnsListen::Off,
        port_offset,
    }
}

/// Returns a service that runs the echo image on these networks.
pub(crate) fn echo(name: &str, networks: &[&str]) -> CreateService {
    let networks = networks
        .iter()
        .map(|network| (*network).to_owned())
        .collect();
    CreateService {
        name: Some(name.into()),
        image: "echo".into(),
        networks,
        ..CreateService::default()
    }
}

/// Returns the error message that the user sees.
pub(crate) fn message<T: std::fmt::Debug>(result: Result<T, ClientError>) -> String {
    result.unwrap_err().to_string()
}
