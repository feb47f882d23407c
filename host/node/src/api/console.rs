//! Attaches a client to the console of the first task of a service. `minicloud run` uses it.
//!
//! This manager passes the messages of [`minicloud_client::console`] between the client and the node of
//! the task. It holds back the last one until the cluster state shows how the task has ended.
use std::io;
use std::pin::pin;
use std::sync::Arc;

use axum::extract::{Path, Request};
use axum::response::Response;
use hyper_util::rt::TokioIo;
use minicloud_client::console::{Message, STATE_UNKNOWN};
use minicloud_core::id::{NodeId, ServiceId, TaskId};
use minicloud_core::spec::ServiceMode;
use minicloud_core::state::{ClusterState, NodeStatus, Object, Role, Task};
use minicloud_core::task::TaskState;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_transport::{BoxStream, Peer, StreamKind, frame};
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader, BufWriter};
use tracing::debug;

use super::error::ApiError;
use super::task::node_name;
use super::{Context, State, upgrade};
use crate::limits::CONSOLE_BUFFER_BYTES;
use crate::worker::session::serve_within;

#[utoipa::path(
    post,
    path = "/v1/services/{service}/console",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Open a raw stream with the standard input, output and error of the task of a service",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 101, description = "The connection is now the raw stream"), ApiError)
)]
pub(super) async fn attach(
    api: State,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    upgrade::check(&request)?;
    let state = api.read().await?;
    let service = state.find_service(&name)?;
    api.check_owns(&state, Object::service(service))?;
    if !service.spec.task.console {
        return Err(ApiError::conflict(format!(
            "service '{name}' has no console; use 'minicloud service logs {name}'"
        )));
    }

    let session = Session {
        api: api.0.clone(),
        cluster: api.cluster()?,
        service: service.id,
    };
    crate::spawn(async move {
        let serving = async {
            let upgraded = hyper::upgrade::on(request).await;
            let client = TokioIo::new(upgraded.map_err(io::Error::other)?);
            session.run(client).await
        };
        if let Some(Err(error)) = session.api.ending.run_until_cancelled(serving).await {
            debug!(%error, "the client of a console has disconnected");
        }
    });
    Ok(upgrade::response())
}

struct Session {
    api: Arc<Context>,
    cluster: Cluster,
    service: ServiceId,
}

/// Where the first task of a service runs.
enum Placement {
    OnNode {
        task: TaskId,
        node: NodeId,
    },
    /// No task will run.
    Nowhere,
}

impl Session {
    /// Fails if the client disconnects.
    async fn run(&self, client: impl AsyncRead + AsyncWrite) -> io::Result<()> {
        let (from_client, to_client) = tokio::io::split(client);
        let mut to_client = BufWriter::with_capacity(CONSOLE_BUFFER_BYTES, to_client);

        let last = match self.wait_for(|state| self.placement(state)).await {
            Ok(Some(Placement::OnNode { task, node })) => {
                self.follow(task, node, from_client, &mut to_client).await?
            }
            Ok(Some(Placement::Nowhere) | None) => Message::End,
            Err(error) => state_unknown(&error),
        };

        last.write(&mut to_client).await?;
        to_client.shutdown().await
    }

    /// Connects the client to the task until it has ended. Returns the last message for the client.
    async fn follow(
        &self,
        task: TaskId,
        node: NodeId,
        from_client: impl AsyncRead + Unpin,
        to_client: &mut (impl AsyncWrite + Unpin),
    ) -> io::Result<Message> {
        let last = match self.open(node, task).await {
            Ok(stream) => {
                self.copy(from_client, to_client, stream, task, node)
                    .await?
            }
            Err(error) => self.lost(node, &error),
        };
        to_client.flush().await?;

        // If the output is lost while the task runs, the client must not wait for a task that is
        // no longer connected to it.
        if last != Message::End {
            return Ok(last);
        }
        let ended = self.wait_for(|state| has_ended(state, task).then_some(()));
        Ok(ended
            .await
            .map_or_else(|error| state_unknown(&error), |_| last))
    }

    /// Returns `None` until the leader has decided.
    fn placement(&self, state: &ClusterState) -> Option<Placement> {
        let tasks = state.tasks_of_service(self.service);
        match tasks.min_by_key(|task| task.created).map(|task| &**task) {
            Some(Task {
                id,
                node: Some(node),
                ..
            }) => Some(Placement::OnNode {
                task: *id,
                node: *node,
            }),
            Some(task) => (!task.is_live()).then_some(Placement::Nowhere),
            None => {
                let service = state.services.get(&self.service);
                let gets_task = service.is_some_and(|service| {
                    let mode = service.spec.mode;
                    let is_stopped = matches!(mode, ServiceMode::ReplicatedJob { total: 0, .. });
                    !service.removing && !is_stopped
                });
                (!gets_task).then_some(Placement::Nowhere)
            }
        }
    }

    async fn open(&self, node: NodeId, task: TaskId) -> io::Result<BoxStream> {
        let mut stream = if node == self.api.own_id() {
            let this_node = Peer {
                node,
                role: Role::Manager,
                address: self.api.peers.local().address(),
            };
            serve_within(this_node, Arc::new(self.api.consoles.clone()))
        } else {
            let opened = self.api.peers.open(node, StreamKind::Console).await;
            opened.map_err(io::Error::other)?
        };

        frame::write(&mut stream, &task).await?;
        Ok(stream)
    }

    /// Passes on the input and the output, and returns the last message for the client.
    async fn copy(
        &self,
        mut from_client: impl AsyncRead + Unpin,
        to_client: &mut (impl AsyncWrite + Unpin),
        stream: BoxStream,
        task: TaskId,
        node: NodeId,
    ) -> io::Result<Message> {
        let (from_node, mut to_node) = tokio::io::split(stream);
        let mut from_node = BufReader::with_capacity(CONSOLE_BUFFER_BYTES, from_node);

        let input = async {
            loop {
                let message = Message::read(&mut from_client).await?;
                // If the task has ended, its output may still be on its way.
                message.write(&mut to_node).await.ok();
            }
        };
        let output = async {
            // A task that runs needs no quorum, but one that has not started may need it.
            tokio::select! {
                biased;
                _ = from_node.fill_buf() => {}
                error = self.quorum_lost_before_start(task) => return Ok(state_unknown(&error)),
            }

            loop {
                match Message::read(&mut from_node).await {
                    Ok(output @ Message::Output(..)) => output.write(to_client).await?,
                    Ok(last) => return Ok(last),
                    Err(error) => return Ok(self.lost(node, &error)),
                }
                if from_node.buffer().is_empty() {
                    to_client.flush().await?;
                }
            }
        };

        tokio::select! {
            last = output => last,
            disconnected = input => disconnected,
        }
    }

    fn lost(&self, node: NodeId, error: &io::Error) -> Message {
        let node = node_name(&self.cluster.state(), Some(node)).unwrap_or_default();
        Message::Lost(format!("lost the connection to node {node}: {error}"))
    }

    async fn quorum_lost_before_start(&self, task: TaskId) -> ProposeError {
        let has_started = |state: &ClusterState| {
            let task = state.tasks.get(&task)?;
            (task.status.state >= TaskState::Running).then_some(())
        };
        match self.wait_for(has_started).await {
            Ok(_) => std::future::pending().await,
            Err(error) => error,
        }
    }

    /// Waits until `find` returns a value. Returns `None` if this node is no longer a manager, and
    /// fails if the cluster loses its quorum.
    async fn wait_for<T>(
        &self,
        find: impl Fn(&ClusterState) -> Option<T>,
    ) -> Result<Option<T>, ProposeError> {
        let mut changes = self.cluster.changes();
        let mut quorum_lost = pin!(self.cluster.quorum_lost());
        loop {
            changes.borrow_and_update();
            if let Some(found) = find(&self.cluster.state()) {
                return Ok(Some(found));
            }

            tokio::select! {
                changed = changes.changed() => if changed.is_err() { return Ok(None) },
                () = self.cluster.ended() => return Ok(None),
                error = &mut quorum_lost => return Err(error),
            }
        }
    }
}

fn state_unknown(error: &ProposeError) -> Message {
    Message::Lost(format!("{STATE_UNKNOWN}: {error}"))
}

/// Whether the task has ended, or its node cannot report that any more.
fn has_ended(state: &ClusterState, task: TaskId) -> bool {
    let Some(task) = state.tasks.get(&task) else {
        return true;
    };
    let node = task.node.and_then(|node| state.nodes.get(&node));
    task.status.state.is_final() || node.is_none_or(|node| node.status == NodeStatus::Down)
}
