//! Queries for facts that only the node itself knows: its resource usage, that of its tasks, and
//! the published ports that it could not open.
//!
//! The API of a manager sends a query over a stream of the kind `Query`. The query and the answer
//! are one frame each. These facts are not part of the cluster state.
mod process;

use std::collections::BTreeMap;
use std::io;

use async_trait::async_trait;
use minicloud_client::types::NodeUsage;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::task::TaskUsage;
use minicloud_node_network::certificates::Certificates;
use minicloud_node_network::ingress::{IngressHandle, RouteStatus, UnboundPort};
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, timeout};
use tracing::debug;

use crate::limits::QUERY_TASKS_MAX;
use crate::worker::agent::RunningTasks;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Query {
    /// The resource usage of tasks.
    Usage { tasks: Vec<TaskId> },
    /// The published ports that the node could not open.
    Ports,
    /// The resource usage of tasks and of the node itself.
    Stats { tasks: Vec<TaskId> },
    /// The ports for routes, and the certificates for these hosts.
    Routes { hosts: Vec<String> },
}

impl Query {
    fn tasks(&self) -> &[TaskId] {
        match self {
            Query::Usage { tasks } | Query::Stats { tasks } => tasks,
            Query::Ports | Query::Routes { .. } => &[],
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum QueryAnswer {
    /// Tasks that do not run on the node are left out.
    Usage(BTreeMap<TaskId, TaskUsage>),
    Ports(Vec<UnboundPort>),
    Routes {
        status: RouteStatus,
        has_certificates: bool,
    },
    Stats {
        node: NodeUsage,
        tasks: BTreeMap<TaskId, TaskUsage>,
    },
}

/// What this node knows about itself. Cloning is cheap.
#[derive(Clone)]
pub struct LocalFacts {
    pub running: RunningTasks,
    pub ingress: IngressHandle,
    pub certificates: Certificates,
    pub started: Instant,
}

impl LocalFacts {
    /// Returns a function that measures the process of the node.
    pub(crate) fn process_usage(&self) -> Box<dyn Fn() -> NodeUsage + Send + Sync> {
        let started = self.started;
        Box::new(move || process::usage(started.elapsed()))
    }

    pub fn answer(&self, query: &Query) -> QueryAnswer {
        match query {
            Query::Usage { tasks } => QueryAnswer::Usage(self.usages(tasks)),
            Query::Ports => QueryAnswer::Ports(self.ingress.unbound()),
            Query::Routes { hosts } => QueryAnswer::Routes {
                status: self.ingress.routes(),
                has_certificates: hosts.iter().all(|host| self.certificates.covers(host)),
            },
            Query::Stats { tasks } => QueryAnswer::Stats {
                node: process::usage(self.started.elapsed()),
                tasks: self.usages(tasks),
            },
        }
    }

    fn usages(&self, tasks: &[TaskId]) -> BTreeMap<TaskId, TaskUsage> {
        let mut usages = BTreeMap::new();
        for task in tasks {
            if let Some(usage) = self.running.usage(*task) {
                usages.insert(*task, usage);
            }
        }
        usages
    }
}

/// Sends a query to another node. Fails if the node does not answer within [`QUERY_TIMEOUT`].
pub async fn ask(peers: &Peers, node: NodeId, query: &Query) -> io::Result<QueryAnswer> {
    let exchange = async {
        let mut stream = peers
            .open(node, StreamKind::Query)
            .await
            .map_err(io::Error::other)?;
        frame::write(&mut stream, query).await?;
        stream.shutdown().await?;
        frame::expect(&mut stream).await
    };
    timeout(QUERY_TIMEOUT, exchange)
        .await
        .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
}

/// Answers queries, which arrive on streams of the kind `Query`.
pub struct QueryService(pub LocalFacts);

#[async_trait]
impl StreamService for QueryService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        if let Err(error) = self.serve_one(&mut stream).await {
            debug!(node = %peer.node, %error, "cannot answer a query");
            stream.reset();
        }
    }
}

impl QueryService {
    async fn serve_one(&self, stream: &mut BoxStream) -> io::Result<()> {
        let query: Query = timeout(QUERY_TIMEOUT, frame::expect(stream))
            .await
            .map_err(|_| io::ErrorKind::TimedOut)??;
        if query.tasks().len() > QUERY_TASKS_MAX {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "too many tasks in one query",
            ));
        }

        frame::write(stream, &self.0.answer(&query)).await?;
        stream.shutdown().await
    }
}
