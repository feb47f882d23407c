//! Reads the logs of tasks on other nodes, over streams of kind `Logs`: a request, and then events.
//!
//! If the connection is lost while a log is followed, the reader connects again and continues after
//! the last line.
use std::collections::BTreeMap;
use std::io;

use async_trait::async_trait;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_node_transport::frame;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::{Cursor, LogEvent, LogSource, Logs, merge, read};
use crate::limits::{LOG_EVENTS_WAITING_MAX, LOG_RETRY_DELAY, QUERY_TASKS_MAX};
use minicloud_client::types::LogQuery;

#[derive(Clone, Debug, Serialize, Deserialize)]
struct LogRequest {
    tasks: Vec<TaskId>,
    query: LogQuery,
}

/// Reads the logs of tasks on another node.
pub fn read_remote(
    peers: &Peers,
    node: NodeId,
    hostname: String,
    tasks: Vec<TaskId>,
    query: LogQuery,
) -> LogSource {
    let (events, source) = mpsc::channel(LOG_EVENTS_WAITING_MAX);
    let reading = Reading {
        peers: peers.clone(),
        node,
        hostname,
        request: LogRequest { tasks, query },
        events,
        cursors: BTreeMap::new(),
        caught_up: false,
    };

    crate::spawn(async move {
        let events = reading.events.clone();
        tokio::select! {
            _ = reading.run() => {}
            () = events.closed() => {}
        }
    });
    source
}

struct Reading {
    peers: Peers,
    node: NodeId,
    hostname: String,
    request: LogRequest,
    events: mpsc::Sender<LogEvent>,
    /// The position in the log of each task.
    cursors: BTreeMap<TaskId, Cursor>,
    /// Whether `CaughtUp` was sent, because the existing lines were read or are unavailable.
    caught_up: bool,
}

/// The receiver of the logs was dropped.
struct Closed;

impl Reading {
    async fn run(mut self) -> Result<(), Closed> {
        let mut is_reported = false;
        loop {
            match self.attempt().await? {
                Ok(()) => return Ok(()),
                Err(error) if !self.request.query.follow || !is_reported => {
                    is_reported = true;
                    let problem = format!(
                        "the logs of node {} ({}) are incomplete: {error}",
                        self.hostname, self.node
                    );
                    self.send(LogEvent::Problem(problem)).await?;
                }
                Err(error) => debug!(node = %self.node, %error, "lost the connection to a log"),
            }

            self.catch_up().await?;
            if !self.request.query.follow {
                return Ok(());
            }
            sleep(LOG_RETRY_DELAY).await;
        }
    }

    /// Reads until the log ends (`Ok(Ok)`) or the connection is lost (`Ok(Err)`).
    async fn attempt(&mut self) -> Result<io::Result<()>, Closed> {
        let mut stream = match self.ask().await {
            Ok(stream) => stream,
            Err(error) => return Ok(Err(error)),
        };

        // After a new connection, the other node sends some lines again.
        let mut resent = self.cursors.clone();
        loop {
            match frame::read(&mut stream).await {
                Ok(Some(LogEvent::CaughtUp)) => self.catch_up().await?,
                Ok(Some(event)) => {
                    if let LogEvent::Line(task, record) = &event {
                        if let Some(cursor) = resent.get_mut(task)
                            && cursor.skip(record)
                        {
                            continue;
                        }
                        self.cursors.entry(*task).or_default().advance(record);
                    }
                    self.send(event).await?;
                }
                Ok(None) if self.request.query.follow && !self.request.query.until_end => {
                    return Ok(Err(io::ErrorKind::UnexpectedEof.into()));
                }
                Ok(None) => return Ok(Ok(())),
                Err(error) => return Ok(Err(error)),
            }
        }
    }

    async fn ask(&self) -> io::Result<BoxStream> {
        let mut stream = self
            .peers
            .open(self.node, StreamKind::Logs)
            .await
            .map_err(io::Error::other)?;
        ask(&mut stream, self.request.tasks.clone(), self.query()).await?;
        Ok(stream)
    }

    /// Returns the query for a new connection. It excludes lines that were already read from every
    /// task.
    fn query(&self) -> LogQuery {
        let query = self.request.query;
        let tasks = &self.request.tasks;
        let all_started = tasks.iter().all(|task| self.cursors.contains_key(task));
        let mut since_ms = None;
        if all_started {
            since_ms = self
                .cursors
                .values()
                .filter_map(|cursor| cursor.last_ms)
                .min();
        }

        // Once every task has sent lines, `tail` has been applied, and all later lines are needed.
        let tail = query.tail.filter(|_| since_ms.is_none());
        LogQuery {
            tail,
            since_ms: query.since_ms.max(since_ms),
            ..query
        }
    }

    /// Sends `CaughtUp`, but only once.
    async fn catch_up(&mut self) -> Result<(), Closed> {
        if std::mem::replace(&mut self.caught_up, true) {
            return Ok(());
        }
        self.send(LogEvent::CaughtUp).await
    }

    async fn send(&self, event: LogEvent) -> Result<(), Closed> {
        self.events.send(event).await.map_err(|_| Closed)
    }
}

pub(super) async fn ask(
    stream: &mut BoxStream,
    tasks: Vec<TaskId>,
    query: LogQuery,
) -> io::Result<()> {
    frame::write(stream, &LogRequest { tasks, query }).await
}

/// Serves streams of kind `Logs`.
pub struct LogsService(pub Logs);

#[async_trait]
impl StreamService for LogsService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        if let Err(error) = self.answer(&mut stream).await {
            debug!(node = %peer.node, %error, "log stream ended");
            stream.reset();
        }
    }
}

impl LogsService {
    async fn answer(&self, stream: &mut BoxStream) -> io::Result<()> {
        let request: LogRequest = timeout(QUERY_TIMEOUT, frame::expect(stream))
            .await
            .map_err(|_| io::ErrorKind::TimedOut)??;
        if request.tasks.len() > QUERY_TASKS_MAX {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                "too many tasks in one request",
            ));
        }

        let sources = request
            .tasks
            .iter()
            .map(|task| read(&self.0, *task, request.query))
            .collect();

        let mut events = merge(sources, None);
        let mut unexpected = [0];
        loop {
            tokio::select! {
                event = events.recv() => match event {
                    Some(event) => frame::write(stream, &event).await?,
                    None => return stream.shutdown().await,
                },
                // The reader sends nothing after its request. An end or a reset means that it has
                // disconnected.
                _ = stream.read(&mut unexpected) => return Ok(()),
            }
        }
    }
}
