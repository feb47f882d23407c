//! Reads the log of one task to its last line: follows the log while the task runs, and ends after
//! the task has ended.
//!
//! Usually the node of the task ends the log, because it closes the log before it reports the end
//! of the task. A node that was restarted in the meantime does not know that the log is complete.
//! In this case, this module reads the files of the log once more.
use std::sync::Arc;

use minicloud_client::types::LogQuery;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::state::{ClusterState, NodeStatus};
use minicloud_node_consensus::cluster::Cluster;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::super::Context;
use super::super::task::node_name;
use crate::limits::{LOG_END_WAIT, LOG_EVENTS_WAITING_MAX};
use crate::worker::logs::{self, Cursor, LogEvent, LogSource};

/// Reads the log of `task`, which is assigned to `node`.
pub(super) fn read(
    api: Arc<Context>,
    cluster: Cluster,
    node: NodeId,
    task: TaskId,
    query: LogQuery,
) -> LogSource {
    let (events, source) = mpsc::channel(LOG_EVENTS_WAITING_MAX);
    let reader = Reader {
        api,
        cluster,
        node,
        task,
        query,
        events,
    };
    crate::spawn(async move {
        let events = reader.events.clone();
        tokio::select! {
            _ = reader.run() => {}
            () = events.closed() => {}
        }
    });
    source
}

struct Reader {
    api: Arc<Context>,
    cluster: Cluster,
    node: NodeId,
    task: TaskId,
    query: LogQuery,
    events: mpsc::Sender<LogEvent>,
}

/// Whether a task has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    NotYet,
    /// The task has ended, and its node has the complete log.
    Ended,
    /// The node of the task is not available, and the task will not continue.
    Lost,
}

/// The receiver of the log was dropped.
struct Closed;

impl Reader {
    async fn run(self) -> Result<(), Closed> {
        match end(&self.cluster.state(), self.task) {
            End::Ended => return self.read_rest(Cursor::default()).await,
            End::Lost => return Ok(()),
            End::NotYet => {}
        }

        let mut position = Cursor::default();
        let mut source = self.open(self.query);
        let mut ended = std::pin::pin!(self.ended());
        let mut known_end = None;
        loop {
            // The timer starts again after each event, so a slow receiver does not end the log.
            let no_more_events = async {
                match known_end {
                    Some(end) => {
                        sleep(LOG_END_WAIT).await;
                        end
                    }
                    None => std::future::pending().await,
                }
            };

            tokio::select! {
                event = source.recv() => match event {
                    None => return Ok(()),
                    Some(event) => {
                        if let LogEvent::Line(_, record) = &event {
                            position.advance(record);
                        }
                        self.send(event).await?;
                    }
                },
                end = &mut ended, if known_end.is_none() => known_end = Some(end),
                end = no_more_events => match end {
                    End::Ended => return self.read_rest(position).await,
                    End::Lost | End::NotYet => return Ok(()),
                },
            }
        }
    }

    /// Reads the files of the log, and sends the lines after `position`.
    async fn read_rest(&self, mut position: Cursor) -> Result<(), Closed> {
        let mut source = self.open(LogQuery {
            follow: false,
            since_ms: self.query.since_ms.max(position.last_ms),
            ..self.query
        });
        while let Some(event) = source.recv().await {
            let was_sent = match &event {
                LogEvent::Line(_, record) => position.skip(record),
                _ => false,
            };
            if !was_sent {
                self.send(event).await?;
            }
        }
        Ok(())
    }

    fn open(&self, query: LogQuery) -> LogSource {
        if self.node == self.api.own_id() {
            return logs::read(&self.api.logs, self.task, query);
        }
        let hostname = node_name(&self.cluster.state(), Some(self.node)).unwrap_or_default();
        logs::read_remote(&self.api.peers, self.node, hostname, vec![self.task], query)
    }

    /// Waits until the task has ended or is lost. Returns `End::NotYet` if this node stops or is no
    /// longer a manager.
    async fn ended(&self) -> End {
        let mut changes = self.cluster.changes();
        loop {
            changes.borrow_and_update();
            let end = end(&self.cluster.state(), self.task);
            if end != End::NotYet {
                return end;
            }

            tokio::select! {
                changed = changes.changed() => if changed.is_err() { return End::NotYet },
                () = self.cluster.ended() => return End::NotYet,
            }
        }
    }

    async fn send(&self, event: LogEvent) -> Result<(), Closed> {
        self.events.send(event).await.map_err(|_| Closed)
    }
}

fn end(state: &ClusterState, task: TaskId) -> End {
    let Some(task) = state.tasks.get(&task) else {
        return End::Ended;
    };
    if task.status.state.is_final() {
        return End::Ended;
    }

    let node = task.node.and_then(|node| state.nodes.get(&node));
    let is_available = node.is_some_and(|node| node.status != NodeStatus::Down);
    if is_available || task.is_wanted() {
        End::NotYet
    } else {
        End::Lost
    }
}
