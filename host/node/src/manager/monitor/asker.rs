//! The questions of a manager to the nodes. `worker::monitor` answers them.
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use futures::future::join_all;
use minicloud_core::id::{Index, NodeId, ServiceId, TaskId};
use minicloud_core::state::{ClusterState, Node, NodeStatus};
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::{BoxStream, StreamKind, frame, memory_stream};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;
use tracing::debug;

#[derive(Serialize, Deserialize)]
pub(crate) enum Question {
    /// The answer is a `Report`.
    Report,
    /// The template version of each watched update. The answer is a `BTreeMap<TaskId, Counts>`.
    Answers(BTreeMap<ServiceId, Index>),
    /// The answers are a `Result<(), String>`, and then any number of `Tapped`.
    Tap(ServiceId),
    /// The answer is a `Result<TaskStacks, String>`.
    Profile {
        tasks: Vec<TaskId>,
        duration: Duration,
    },
}

pub(crate) struct Asker {
    peers: Peers,
    serve_own: Box<dyn Fn(BoxStream) + Send + Sync>,
}

impl Asker {
    /// `serve_own` gets the streams to this node.
    pub(crate) fn new(
        peers: Peers,
        serve_own: impl Fn(BoxStream) + Send + Sync + 'static,
    ) -> Asker {
        let serve_own = Box::new(serve_own);
        Asker { peers, serve_own }
    }

    /// Sends a question to a node, which can be this one. Returns the stream with the answers.
    pub(crate) async fn ask(&self, node: NodeId, question: &Question) -> io::Result<BoxStream> {
        let mut stream = if node == self.peers.local().node() {
            let (near, far) = memory_stream::pair();
            (self.serve_own)(far);
            near
        } else {
            let kind = match question {
                Question::Report | Question::Answers(_) => StreamKind::Monitor,
                _ => StreamKind::Inspection,
            };
            let opened = timeout(QUERY_TIMEOUT, self.peers.open(node, kind)).await?;
            opened.map_err(io::Error::other)?
        };
        frame::write(&mut stream, question).await?;
        Ok(stream)
    }

    /// Returns the answers of the nodes that give one in time.
    pub(super) async fn ask_all<T: DeserializeOwned>(
        &self,
        state: &ClusterState,
        question: &Question,
    ) -> BTreeMap<NodeId, T> {
        let ask = async |node: NodeId| {
            let asking = async { frame::expect(&mut self.ask(node, question).await?).await };
            let answer: io::Result<T> = timeout(QUERY_TIMEOUT, asking)
                .await
                .unwrap_or_else(|late| Err(late.into()));
            let answer =
                answer.inspect_err(|error| debug!(%node, %error, "a node has sent no report"));
            Some((node, answer.ok()?))
        };

        let nodes = state.nodes.values().filter(|node| can_answer(node));
        let nodes = Vec::from_iter(nodes.map(|node| node.id));
        let answers = join_all(nodes.into_iter().map(ask)).await;
        answers.into_iter().flatten().collect()
    }
}

pub(super) fn can_answer(node: &Node) -> bool {
    node.status != NodeStatus::Down
}
