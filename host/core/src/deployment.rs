//! Deployments: the cluster brings all services of a stack to a new version, one group after the other.
//!
//! ```text
//! Begin --> Running --Advance, after the last group--> Succeeded
//!             |  \--Fail or Cancel, by `stack deploy`--> Failed
//!        Fail or Cancel
//!             v
//!         TakingBack --Advance, after the first group--> TakenBack
//!                 \--Cancel, or a service cannot return--> Failed
//! ```
//!
//! The entry of the log that moves a deployment to a group also changes the services of that group. The row
//! therefore always says which services have changed, and any leader can continue from it. The leader only judges
//! whether a group has arrived. Its commands name the revision that it has judged, so a late one has no effect.
//!
//! `state/deployment.rs` applies the commands.
mod step;

use serde::{Deserialize, Serialize};

use crate::id::{DeploymentId, Index};
use crate::spec::{FileKind, ServiceSpec};
use crate::time::Timestamp;

pub use step::{Step, StepAction};

/// The label with the name of the stack that has created an object.
pub const STACK_LABEL: &str = "com.docker.stack.namespace";

/// One deployment of a stack, from its start until it leaves the history.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Deployment {
    pub id: DeploymentId,
    pub stack: String,
    /// Counts the deployments of the stack, from 1.
    pub number: u64,
    pub kind: DeploymentKind,
    /// For a rollback, the number of the deployment to which it returns.
    pub returns_to: Option<u64>,
    pub origin: DeploymentOrigin,
    /// How long a service may make no progress. `None` is the default of the kind.
    pub timeout_ms: Option<u64>,
    /// In the order of their groups.
    pub steps: Vec<Step>,
    /// What scrubs the data for previews, and never runs in this stack. A step with a spec is a job. One without
    /// names a service of the stack that the jobs need.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub scrub: Vec<Step>,
    /// The services of the stack that the deployment leaves alone. A rollback to it does not remove them.
    pub others: Vec<String>,
    /// They are taken before the first group with a job.
    pub snapshots: Vec<DeploymentSnapshot>,

    pub state: DeploymentState,
    /// The group that is being changed or taken back.
    pub group: u32,
    pub failure: Option<DeploymentFailure>,
    /// The secrets and configs that were removed at the end, because the history no longer needs them.
    pub removed_files: Vec<(FileKind, String)>,
    pub started_at: Timestamp,
    pub ended_at: Option<Timestamp>,
    /// The index at which the deployment began.
    pub started: Index,
    /// The index of the last change.
    pub revision: Index,
}

/// The command that has asked for a deployment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum DeploymentKind {
    /// Runs awaited jobs again, and is taken back if it fails.
    #[default]
    Deploy,
    /// Stops if it fails, and leaves each service to its own settings for updates, as Docker does.
    StackDeploy,
    /// Like `StackDeploy`, but changes all services at once. The next deployment does not wait for it.
    Detached,
    Rollback,
    /// The services that a stack had before its first deployment, so that a rollback can return to them.
    Earlier,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "lowercase")]
pub enum DeploymentState {
    #[default]
    Running,
    #[strum(serialize = "taking back")]
    TakingBack,
    Succeeded,
    /// It has failed, and the services have their earlier versions.
    #[strum(serialize = "taken back")]
    TakenBack,
    /// It has failed, and its changes remain in part or completely.
    Failed,
    /// It was detached, and the next one began before its services had converged.
    Replaced,
}

/// Who has asked for a deployment, and from which source.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct DeploymentOrigin {
    /// As in the audit log.
    pub user: String,
    pub from: String,
    /// The commit of git, as the client has reported it. It ends with `-dirty` if files differed from it.
    pub commit: Option<String>,
    /// The path of the compose file on the machine of the client.
    pub file: Option<String>,
}

/// A snapshot of a database before its migrations.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct DeploymentSnapshot {
    pub volume: String,
    /// `VOLUME@NAME`, as soon as the snapshot is complete.
    pub name: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct DeploymentFailure {
    /// One line for each service that has failed, or for another cause.
    pub causes: Vec<String>,
    /// The name and the error of the first task that has failed.
    pub task: Option<(String, String)>,
    /// The last lines of that task. Only the owners of the stack get them.
    pub log: Vec<String>,
    /// Why services have not returned to their earlier versions.
    pub leftovers: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DeploymentCommand {
    /// Is rejected as stale while the stack has another deployment. A repetition with the same id does nothing.
    Begin(Box<Deployment>),
    /// The current group has arrived, or has been taken back as far as possible.
    Advance {
        id: DeploymentId,
        revision: Index,
        leftovers: Vec<String>,
    },
    Fail {
        id: DeploymentId,
        revision: Index,
        failure: DeploymentFailure,
    },
    /// The first snapshot that was missing is complete.
    Snapshot {
        id: DeploymentId,
        revision: Index,
        name: String,
    },
    /// Fails a running deployment, or gives up taking it back.
    Cancel { id: DeploymentId, user: String },
    /// Removes the history of a stack, including a deployment that has not ended.
    Forget { stack: String },
}

impl DeploymentKind {
    pub fn is_taken_back(self) -> bool {
        matches!(self, DeploymentKind::Deploy | DeploymentKind::Rollback)
    }

    /// The command, as users type it.
    pub fn command(self) -> &'static str {
        match self {
            DeploymentKind::Deploy => "deploy",
            DeploymentKind::StackDeploy | DeploymentKind::Detached => "stack deploy",
            DeploymentKind::Rollback => "stack rollback",
            DeploymentKind::Earlier => "(earlier)",
        }
    }
}

impl DeploymentState {
    pub fn has_ended(self) -> bool {
        !matches!(self, DeploymentState::Running | DeploymentState::TakingBack)
    }
}

impl DeploymentFailure {
    pub fn of(cause: String) -> DeploymentFailure {
        DeploymentFailure {
            causes: vec![cause],
            ..DeploymentFailure::default()
        }
    }
}

impl Deployment {
    pub fn current_steps(&self) -> impl Iterator<Item = &Step> {
        self.steps.iter().filter(|step| step.group == self.group)
    }

    /// Returns the volume of which the deployment needs a snapshot before it can continue.
    pub fn awaited_snapshot(&self) -> Option<&str> {
        let missing = self.snapshots.iter().find(|it| it.name.is_none())?;
        let is_due = self.state == DeploymentState::Running && self.current_steps().any(Step::ends);
        is_due.then_some(&missing.volume)
    }

    /// Whether another deployment of the stack, or a declaration of one of its services, must wait.
    pub fn is_exclusive(&self) -> bool {
        !self.state.has_ended() && self.kind != DeploymentKind::Detached
    }

    /// Whether it has failed so that some services have its version, and others do not.
    pub fn is_partial(&self) -> bool {
        let has = |wanted: fn(&Step) -> bool| self.steps.iter().any(wanted);
        let is_stopped = has(Step::has_changed) && has(|step| step.action.is_none());
        self.state == DeploymentState::Failed && (self.kind.is_taken_back() || is_stopped)
    }

    /// The specs that the deployment, or a rollback to it, may still give to a service. The cluster keeps their
    /// images, secrets and configs.
    pub fn needed_specs(&self) -> impl Iterator<Item = &ServiceSpec> {
        let is_needed = !self.state.has_ended() || self.state == DeploymentState::Succeeded;
        let steps = self
            .steps
            .iter()
            .chain(&self.scrub)
            .filter(move |_| is_needed);
        steps.flat_map(|step| {
            let before = step.before.iter().map(|before| &*before.spec);
            step.spec.as_deref().into_iter().chain(before)
        })
    }
}
