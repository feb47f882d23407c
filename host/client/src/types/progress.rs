//! The progress of a service towards its desired state.
use minicloud_core::id::TaskId;
use minicloud_core::state::UpdateState;
use minicloud_core::task::TaskState;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::JobCount;

/// A line of `GET /v1/services/{service}/watch`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Progress {
    /// The number of running tasks of the current version.
    pub running: u32,
    /// The desired number of running tasks. For a job, the maximum number that run at the same
    /// time.
    pub desired: u32,
    /// Only present for a job. A job has converged when all of its tasks are complete.
    #[serde(default)]
    pub job: Option<JobCount>,
    /// Whether the service is in its desired state and stable. The stream then ends.
    pub converged: bool,
    /// The time that the running tasks must continue to run until the service counts as stable, in
    /// milliseconds. 0 while the service is not in its desired state.
    #[serde(default)]
    pub verify_ms: u64,
    /// The newest task of each slot, in the order of the slots. Tasks that failed or were stopped
    /// are left out, except those in `given_up`, which come last.
    pub tasks: Vec<ProgressTask>,
    #[serde(default)]
    pub update_state: Option<UpdateState>,
    /// Details about the update, for example why it is paused.
    #[serde(default)]
    pub update_message: String,
    /// Why the service cannot get its virtual IPs or published ports. Empty if it can.
    #[serde(default)]
    pub missing_endpoint: String,
    /// Whether the service was removed. The stream then ends.
    #[serde(default)]
    pub removed: bool,
    /// The number of tasks that have to stop and have not stopped yet.
    #[serde(default)]
    pub stopping: u32,
    /// The number of these tasks whose node is down, so that their state is unknown.
    #[serde(default)]
    pub unreachable: u32,
    /// The failed tasks that the restart policy does not replace. As long as there are any, the
    /// service cannot converge.
    #[serde(default)]
    pub given_up: Vec<ProgressTask>,
    /// Whether the service is a job with a schedule. It converges without a run.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_scheduled: bool,
}

impl Progress {
    /// Why not all tasks are running: their number, and the first error.
    pub fn shortfall(&self) -> String {
        let total = match self.job {
            Some(job) => format!("{} of {} tasks have completed", job.completed, job.total),
            None => format!("{} of {} tasks are running", self.running, self.desired),
        };

        let mut tasks = self.tasks.iter();
        if let Some(task) =
            tasks.find(|task| task.state != TaskState::Running && !task.error.is_empty())
        {
            return format!("{total}; {}: {}", task.name, task.error);
        }
        match self
            .tasks
            .iter()
            .find(|task| task.state == TaskState::Preparing)
        {
            Some(task) => format!(
                "{total}; {}: its node is still fetching or compiling the image",
                task.name
            ),
            None => total,
        }
    }

    /// Whether a paused update prevents the service from converging. A service that was scaled to 0
    /// converges anyway.
    pub fn is_paused(&self) -> bool {
        self.desired > 0 && self.update_state.is_some_and(UpdateState::is_paused)
    }

    /// Whether the service cannot converge, because all missing tasks have failed and are not restarted.
    pub fn cannot_converge(&self) -> bool {
        if let Some(job) = self.job {
            let missing = job.total.saturating_sub(job.completed) as usize;
            return missing > 0 && self.given_up.len() >= missing;
        }

        let missing = self.desired.saturating_sub(self.running) as usize;
        let completed = self
            .tasks
            .iter()
            .filter(|task| task.state == TaskState::Complete)
            .count();
        !self.given_up.is_empty() && self.given_up.len() + completed >= missing
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ProgressTask {
    pub id: TaskId,
    pub slot: Option<u32>,
    pub name: String,
    pub state: TaskState,
    /// The hostname of the node of the task.
    pub node: Option<String>,
    pub error: String,
}
