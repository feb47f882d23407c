//! What a deployment does to one service.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::id::{Index, ServiceId};
use crate::spec::{ProvenVersion, ServiceSpec};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Step {
    pub name: String,
    /// `None` removes the service.
    pub spec: Option<Arc<ServiceSpec>>,
    /// A group starts when all lower ones have arrived.
    pub group: u32,
    /// Whether other services wait until this one has completed.
    pub is_awaited: bool,
    /// The id of the service if the step creates it, or creates it again.
    pub new_id: ServiceId,

    /// The version that the service had at the start. It is dropped at the end.
    pub before: Option<ProvenVersion>,
    /// `None` until the group of the step starts.
    pub action: Option<StepAction>,
    /// What was done to take the step back.
    pub undo: Option<StepAction>,
    /// The service to which the last action was applied, and the index of that action.
    pub service: ServiceId,
    pub applied: Index,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "lowercase")]
pub enum StepAction {
    Created,
    Updated,
    /// An awaited job has not changed, and runs again.
    #[strum(serialize = "runs again")]
    Repeated,
    Unchanged,
    Removed,
    #[strum(serialize = "rolled back")]
    RolledBack,
    /// A job that had not completed was scaled to 0.
    Stopped,
}

impl Step {
    /// Whether the service does its work once, as a migration does. Its earlier version must never run again.
    pub fn ends(&self) -> bool {
        let is_job = |spec: &ServiceSpec| spec.mode.is_job() && spec.automation.schedule.is_none();
        self.is_awaited || self.spec.as_deref().is_some_and(is_job)
    }

    pub fn has_changed(&self) -> bool {
        self.action
            .is_some_and(|action| action != StepAction::Unchanged)
    }
}
