//! Answers the questions of managers on streams of the kinds `Monitor` and `Inspection`. A question is one frame.
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_net::monitor::{Interest, RequestRecord};
use minicloud_node_monitor::limits::{
    INSPECTIONS_MAX, PROFILE_ANSWER_BYTES_MAX, PROFILE_DURATION_MAX, PROFILE_TASKS_MAX,
    TAP_REQUESTS_PER_SECOND_MAX,
};
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, frame};
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::Reporter;
use crate::manager::monitor::{Asker, Question};

/// A tap sends a frame at least this often, so that it notices when its manager has left.
const TAP_HEARTBEAT: Duration = Duration::from_secs(1);
/// Requests wait this long for others, to be sent together.
const TAP_DELAY: Duration = Duration::from_millis(20);

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Tapped {
    pub records: Vec<Arc<RequestRecord>>,
    pub missed: u64,
}

#[derive(Default, Serialize, Deserialize)]
pub(crate) struct TaskStacks {
    pub tasks: usize,
    pub stacks: BTreeMap<String, u64>,
}

#[derive(Clone)]
pub(crate) struct MonitorService {
    pub reporter: Arc<Reporter>,
    /// One permit for each `tap` and `profile`.
    inspections: Arc<Semaphore>,
}

#[async_trait]
impl StreamService for MonitorService {
    async fn serve(&self, _: Peer, stream: BoxStream) {
        self.clone().serve_one(stream).await;
    }
}

impl MonitorService {
    pub(crate) fn new(reporter: Arc<Reporter>) -> MonitorService {
        MonitorService {
            reporter,
            inspections: Arc::new(Semaphore::new(INSPECTIONS_MAX)),
        }
    }

    /// The way to all nodes, including this one.
    pub(crate) fn asker(&self, peers: Peers) -> Asker {
        let own = self.clone();
        Asker::new(peers, move |stream| {
            crate::spawn(own.clone().serve_one(stream));
        })
    }

    async fn serve_one(self, mut stream: BoxStream) {
        if let Err(error) = self.answer(&mut stream).await {
            debug!(%error, "a manager has not got its measurements");
        }
    }

    async fn answer(&self, stream: &mut BoxStream) -> io::Result<()> {
        let question = timeout(QUERY_TIMEOUT, frame::expect(stream)).await??;
        let permit = || {
            let refusal = |_| format!("it already serves {INSPECTIONS_MAX} taps and profiles");
            self.inspections.try_acquire().map_err(refusal)
        };

        match question {
            Question::Report => frame::write(stream, &self.reporter.report().await).await?,
            Question::Answers(updates) => {
                frame::write(stream, &self.reporter.running.answers(&updates)).await?
            }
            Question::Tap(service) => match permit() {
                Ok(_permit) => self.tap(service, stream).await?,
                Err(reason) => frame::write(stream, &Err::<(), _>(reason)).await?,
            },
            Question::Profile { tasks, duration } => {
                let stacks = match permit() {
                    Ok(_permit) => Ok(self.profile(tasks, duration).await),
                    Err(reason) => Err(reason),
                };
                frame::write(stream, &stacks).await?;
            }
        }
        stream.shutdown().await
    }

    async fn tap(&self, id: ServiceId, stream: &mut BoxStream) -> io::Result<()> {
        let per_second = TAP_REQUESTS_PER_SECOND_MAX;
        let mut watch = self
            .reporter
            .switch
            .monitor()
            .watch(Interest::Service { id, per_second });
        frame::write(stream, &Ok::<_, String>(())).await?;

        loop {
            let mut records = Vec::from_iter(timeout(TAP_HEARTBEAT, watch.next()).await);
            sleep(TAP_DELAY).await;
            records.extend(watch.take(per_second as usize));
            let missed = watch.take_missed();
            frame::write(stream, &Tapped { records, missed }).await?;
        }
    }

    async fn profile(&self, tasks: Vec<TaskId>, duration: Duration) -> TaskStacks {
        let tasks = tasks.into_iter().take(PROFILE_TASKS_MAX);
        let running = Vec::from_iter(tasks.filter_map(|task| self.reporter.running.get(task)));
        let profiles = running
            .iter()
            .map(|task| task.profile(duration.min(PROFILE_DURATION_MAX)));

        let mut all = TaskStacks::default();
        for stacks in join_all(profiles).await.into_iter().flatten() {
            all.tasks += 1;
            for (stack, samples) in stacks {
                *all.stacks.entry(stack).or_default() += samples;
            }
        }

        let (mut stacks, mut bytes) = (Vec::from_iter(all.stacks), 0);
        stacks.sort_by_key(|(_, samples)| Reverse(*samples));
        let fitting = stacks.into_iter().take_while(|(stack, _)| {
            bytes += stack.len();
            bytes <= PROFILE_ANSWER_BYTES_MAX
        });
        TaskStacks {
            tasks: all.tasks,
            stacks: fitting.collect(),
        }
    }
}
