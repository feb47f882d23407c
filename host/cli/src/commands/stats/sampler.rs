//! Requests the statistics of the cluster once per second, and keeps the previous ones to compute
//! rates.
use std::time::Duration;

use minicloud_client::types::{Stats, TaskUsageLine};
use minicloud_client::{Client, ClientError};
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::task::TaskUsage;
use tokio::time::{Interval, MissedTickBehavior, interval};

use super::rates::{Rates, cpu_percent_of_node};

/// Time between two requests.
const INTERVAL: Duration = Duration::from_secs(1);

/// The statistics of two consecutive requests.
#[derive(Clone, Debug, Default)]
pub(super) struct Sample {
    pub now: Stats,
    /// `None` for the first request, which has no rates.
    pub before: Option<Stats>,
}

impl Sample {
    /// The rates of a task. `None` for the first request, or if the node of the task has not
    /// answered.
    pub(super) fn rates(&self, task: &TaskUsageLine) -> Option<Rates> {
        let before = self.before.as_ref()?;
        let now = task.usage.as_ref()?;
        Some(Rates::of_task(usage_of(before, task.id), now))
    }

    /// The CPU usage of a node in percent of one core.
    pub(super) fn cpu_percent(&self, node: NodeId) -> Option<f64> {
        let usage = |stats: &Stats| {
            let node = stats.nodes.iter().find(|other| other.id == node)?;
            node.usage
        };
        let before = usage(self.before.as_ref()?);
        let now = usage(&self.now)?;
        Some(cpu_percent_of_node(before.as_ref(), &now))
    }
}

fn usage_of(stats: &Stats, task: TaskId) -> Option<&TaskUsage> {
    stats
        .tasks
        .iter()
        .find(|line| line.id == task)?
        .usage
        .as_ref()
}

pub(super) struct Sampler {
    client: Client,
    names: Vec<String>,
    before: Option<Stats>,
    interval: Interval,
}

impl Sampler {
    /// Samples the services and tasks with these names, or all if there are none.
    pub(super) fn new(client: &Client, names: &[String]) -> Sampler {
        let mut interval = interval(INTERVAL);
        interval.set_missed_tick_behavior(MissedTickBehavior::Delay);
        Sampler {
            client: client.clone(),
            names: names.to_vec(),
            before: None,
            interval,
        }
    }

    /// The next sample, one second after the previous one.
    pub(super) async fn next(&mut self) -> Result<Sample, ClientError> {
        self.interval.tick().await;
        let now = self.client.stats(&self.names).await?;
        let before = self.before.replace(now.clone());
        Ok(Sample { now, before })
    }

    /// Takes a single sample that has rates, which takes one second.
    pub(super) async fn measure_once(mut self) -> Result<Sample, ClientError> {
        self.next().await?;
        self.next().await
    }
}

/// A node for the tests of the tables.
#[cfg(test)]
pub(super) fn node(
    id: u64,
    hostname: &str,
    usage: Option<minicloud_client::types::NodeUsage>,
) -> minicloud_client::types::NodeStats {
    minicloud_client::types::NodeStats {
        id: NodeId(id),
        hostname: hostname.to_owned(),
        status: minicloud_core::state::NodeStatus::Ready,
        tasks_running: 1,
        memory_total_bytes: 8 << 30,
        cpu_millis: 2_000,
        usage,
    }
}
