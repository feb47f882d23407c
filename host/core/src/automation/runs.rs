//! The runs of a scheduled job: the next due time, the run that waits, and the history.
//!
//! ```text
//! next_at --Due--> waiting --Start--> running --End--> ended
//!    \----Skip
//! ```
//!
//! `Due` consumes a due time and sets the next one in one step, and each step names the revision that it is based
//! on. A due time therefore starts at most one run, whichever leaders propose it.
use serde::{Deserialize, Serialize};

use crate::id::{Index, ServiceId, TaskId};
use crate::time::Timestamp;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Runs {
    /// Grows with each change.
    pub revision: u64,
    pub is_paused: bool,
    /// Absent while the job is paused, or scaled to 0.
    pub next_at: Option<Timestamp>,
    /// The run that starts when the previous one has ended.
    pub waiting: Option<Trigger>,
    /// The number of due times that have started no run, and the reason for the last one.
    pub skipped: u64,
    pub skip_reason: String,
    /// The latest runs, the oldest one first.
    pub history: Vec<Run>,
}

/// Why a run starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Trigger {
    pub cause: RunCause,
    pub due_at: Timestamp,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "kebab-case")]
#[strum(serialize_all = "kebab-case")]
pub enum RunCause {
    #[default]
    Schedule,
    /// It makes up for the due times of an outage.
    CatchUp,
    Manual,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct Run {
    /// The first run has the number 1.
    pub number: u64,
    pub trigger: Trigger,
    /// Each run has a template version of its own, which its tasks have too.
    pub template_version: Index,
    pub state: RunState,
    pub started_at: Timestamp,
    pub ended_at: Option<Timestamp>,
    /// The task that shows how the run has ended: the last one that failed, or else the last one.
    pub task: Option<TaskId>,
    pub exit_code: Option<i32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "lowercase")]
pub enum RunState {
    #[default]
    Running,
    Complete,
    Failed,
    #[strum(serialize = "timed out")]
    TimedOut,
    /// The next run has stopped it.
    Replaced,
    /// A change of the job has ended it.
    Stopped,
}

/// A step of the planner. Precondition: the service is at `version`, and its runs are at `revision`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunsChange {
    pub service: ServiceId,
    pub version: Index,
    pub revision: u64,
    pub step: RunStep,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RunStep {
    /// Sets the next due time.
    Expect(Option<Timestamp>),
    /// A due time has come, and its run waits.
    Due {
        trigger: Trigger,
        next_at: Option<Timestamp>,
    },
    /// A due time has come, and gets no run.
    Skip {
        reason: String,
        next_at: Option<Timestamp>,
    },
    /// Starts the run that waits.
    Start,
    End {
        state: RunState,
        task: Option<TaskId>,
        exit_code: Option<i32>,
    },
}

impl Runs {
    pub fn is_empty(&self) -> bool {
        *self == Runs::default()
    }

    /// Returns the run that has not ended.
    pub fn current(&self) -> Option<&Run> {
        self.history
            .last()
            .filter(|run| run.state == RunState::Running)
    }

    pub fn last_ended(&self) -> Option<&Run> {
        self.history
            .iter()
            .rfind(|run| run.state != RunState::Running)
    }

    pub fn next_number(&self) -> u64 {
        self.history.last().map_or(1, |run| run.number + 1)
    }
}

impl Run {
    pub fn has_failed(&self) -> bool {
        matches!(self.state, RunState::Failed | RunState::TimedOut)
    }

    /// For example `run 7 failed with exit code 1`.
    pub fn summary(&self) -> String {
        let ending = match self.state {
            RunState::Running => "is running",
            RunState::Complete => "completed",
            RunState::Failed => "failed",
            RunState::TimedOut => "was stopped at its time limit",
            RunState::Replaced => "was replaced by the next run",
            RunState::Stopped => "was stopped by a change of the job",
        };
        match self.exit_code {
            Some(code) if code != 0 => {
                format!("run {} {ending} with exit code {code}", self.number)
            }
            _ => format!("run {} {ending}", self.number),
        }
    }
}
