//! Takes the connections that tasks open to routes.
//!
//! A node that does not answer for routes has no private keys. It passes TLS connections to one that does,
//! on a stream of the kind `Https`: the address of the task, a confirmation, and then the data.
use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::id::NodeId;
use minicloud_core::view::NodeView;
use minicloud_net::{Connection, RouteEntry};
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind, frame};
use rand::seq::SliceRandom;
use tokio::sync::watch;
use tokio::time::timeout;
use tracing::{debug, warn};

use super::arrival::Arrival;
use crate::https::Https;
use crate::limits::{HTTPS_PROBE_TIMEOUT, HTTPS_RELAY_TIMEOUT};
use crate::overlay::pump::pump;

pub struct TaskClients {
    pub https: Https,
    pub peers: Peers,
    pub view: watch::Receiver<Arc<NodeView>>,
}

impl TaskClients {
    pub async fn run(self: Arc<Self>) {
        let mut connections = self.https.proxy.switch.route_connections();
        while let Some((connection, entry)) = connections.recv().await {
            if entry == RouteEntry::Tls && !self.has_keys() {
                tokio::spawn(self.clone().relay(connection));
                continue;
            }

            let client = connection.remote.ip();
            match self.https.server() {
                Ok(server) => server.serve_task(Arrival::of_task(connection, client, entry)),
                Err(error) => warn!(%error, "cannot start the threads for routes"),
            }
        }
    }

    fn has_keys(&self) -> bool {
        self.https.is_selected(&self.view.borrow())
    }

    async fn relay(self: Arc<Self>, connection: Connection) {
        let mut nodes = self.nodes_with_keys();
        while let Some(node) = nodes.pop() {
            let time_limit = if nodes.is_empty() {
                HTTPS_RELAY_TIMEOUT
            } else {
                HTTPS_PROBE_TIMEOUT
            };
            let opened = timeout(time_limit, self.open(node, connection.remote.ip())).await;
            match opened.unwrap_or_else(|elapsed| Err(elapsed.into())) {
                Ok(stream) => return pump(stream, connection).await,
                Err(error) => {
                    debug!(%node, %error, "cannot pass a connection to a route to another node")
                }
            }
        }
        connection.reset();
    }

    fn nodes_with_keys(&self) -> Vec<NodeId> {
        let view = self.view.borrow();
        let selected = view
            .nodes
            .values()
            .filter(|node| node.answers_routes && node.live);

        let mut nodes: Vec<NodeId> = selected.map(|node| node.id).collect();
        nodes.shuffle(&mut rand::rng());
        nodes
    }

    async fn open(&self, node: NodeId, client: IpAddr) -> io::Result<BoxStream> {
        let mut stream = self
            .peers
            .open(node, StreamKind::Https)
            .await
            .map_err(io::Error::other)?;
        frame::ask::<()>(&mut stream, &client).await?;
        Ok(stream)
    }

    async fn accept(&self, mut stream: BoxStream) -> io::Result<()> {
        let client = timeout(HTTPS_RELAY_TIMEOUT, frame::expect(&mut stream)).await??;
        if !self.has_keys() {
            return Err(io::Error::other("this node does not answer for routes"));
        }

        frame::write(&mut stream, &()).await?;
        self.https
            .server()?
            .serve_task(Arrival::of_task(stream, client, RouteEntry::Tls));
        Ok(())
    }
}

#[async_trait]
impl StreamService for TaskClients {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        if let Err(error) = self.accept(stream).await {
            debug!(node = %peer.node, %error, "refused a connection to a route");
        }
    }
}
