//! Previews: a stack under another name, for one branch, which cannot harm the original.
//!
//! ```text
//! Deploy, without new data -------------------------------------------> Open --Remove, Expire--> Removing
//! Deploy, with new data --> Clearing --> Cloning --> Scrubbing --> Opening --^
//!                                           \-----------\--> Closing --> Closed
//! ```
//!
//! A preview has all names `STACK_*`, and nothing else. One entry of the log creates its row and all that its services
//! need, and the leader completes each later state. A command or a leader that dies therefore leaves no stray object.
//!
//! The services of the branch exist only in `Open`. Before that, the volumes can hold data that is not scrubbed, and only
//! the owners of the original have access.
//!
//! `state/preview.rs` applies the commands. `state/preview/confinement.rs` has the
//! rules for services.
mod settings;

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::deployment::{Deployment, DeploymentFailure};
use crate::id::{DeploymentId, FileId, Index, NetworkId, PreviewId};
use crate::limits::{PREVIEW_DISK_RESERVED_BYTES_MAX, PREVIEW_NAME_CHARS_MAX};
use crate::spec::{FileSpec, NetworkSpec};
use crate::time::Timestamp;

pub use settings::{Allowance, PreviewSettings};

/// Returns the bytes that previews leave free on a disk of this size. They exceed the mark below which a node drops
/// deleted volumes.
pub fn disk_reserve(total_bytes: u64) -> u64 {
    PREVIEW_DISK_RESERVED_BYTES_MAX.min(total_bytes / 2)
}

/// Checks the name that a user gives to a preview.
pub fn check_name(name: &str) -> Result<(), String> {
    let is_allowed = |c: u8| c.is_ascii_lowercase() || c.is_ascii_digit() || c == b'-';
    if (1..=PREVIEW_NAME_CHARS_MAX).contains(&name.len())
        && name.bytes().all(is_allowed)
        && name.trim_matches('-') == name
        && !name.contains(HOST_SEPARATOR)
    {
        return Ok(());
    }

    Err(format!(
        "invalid name '{:.100}' for a preview: use at most {PREVIEW_NAME_CHARS_MAX} lowercase letters, digits and single hyphens, such as pr-42",
        name.escape_debug().to_string()
    ))
}

/// The label of a volume that the leader clones for a preview. Its value is the id of the preview.
pub const CLONE_LABEL: &str = "minicloud.preview";
/// Separates the name of a preview from the rest, in all its host names but the first.
pub const HOST_SEPARATOR: &str = "--";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Preview {
    pub id: PreviewId,
    /// `ORIGIN-NAME`
    pub stack: String,
    /// The stack of which this is a preview.
    pub origin: String,
    pub name: String,
    pub state: PreviewState,
    /// Whether its volumes come from the original.
    pub has_data: bool,
    /// Whether the scrub has succeeded, and has had all clones.
    pub is_scrubbed: bool,
    /// Whoever knows this key can visit the routes.
    pub link_key: String,
    pub clones: Vec<VolumeClone>,
    /// The deployment that scrubs the clones, until it has ended.
    pub scrub: Option<Arc<Deployment>>,
    /// The deployment of the branch, until it has begun.
    pub waiting: Option<Arc<Deployment>>,
    /// The last deployment of the branch.
    pub deployment: DeploymentId,
    /// Why the preview is closed.
    pub failure: Option<DeploymentFailure>,
    pub user: String,
    pub commit: Option<String>,
    /// Each deployment moves the expiry this far from its own time.
    pub life_ms: u64,
    pub created_at: Timestamp,
    pub expires_at: Timestamp,
    /// The index of the last change.
    pub revision: Index,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "lowercase")]
pub enum PreviewState {
    #[default]
    Open,
    /// Its earlier services stop.
    Clearing,
    Cloning,
    Scrubbing,
    /// The services that have scrubbed the data stop.
    Opening,
    Closing,
    /// It could not get its data, and has no services and no volumes.
    Closed,
    Removing,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct VolumeClone {
    pub source: String,
    pub target: String,
    /// Whether the job that scrubs the data, or a service that it needs, mounts the clone.
    #[serde(default)]
    pub is_scrubbed: bool,
}

/// Creates or updates a preview.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct PreviewUpdate {
    /// The new row, with `waiting`. Precondition: the current row has its revision, or there is none and that is 0.
    pub preview: Preview,
    /// Whether the preview starts again, with the volumes in `clones`.
    pub resets: bool,
    pub networks: Vec<(NetworkId, NetworkSpec)>,
    pub files: Vec<(FileId, FileSpec)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum PreviewCommand {
    Deploy(Box<PreviewUpdate>),
    /// The leader has done what [`PreviewStep`] has asked for at this revision.
    Advance {
        id: PreviewId,
        revision: Index,
    },
    Fail {
        id: PreviewId,
        revision: Index,
        cause: String,
    },
    Change {
        id: PreviewId,
        life_ms: Option<u64>,
        link_key: Option<String>,
    },
    Remove {
        id: PreviewId,
    },
    /// Does nothing if the time of the preview is not over.
    Expire {
        id: PreviewId,
    },
    /// An empty text selects the default.
    SetDomain(String),
    Allow {
        stack: String,
        allowance: Allowance,
    },
}

/// What the leader must do next for a preview.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PreviewStep {
    Wait,
    Clone(VolumeClone),
    /// The scrub has succeeded. Its databases must drop what it has deleted, and then the preview advances.
    Compact,
    Advance,
}

impl Preview {
    /// The first label of its main host name.
    pub fn label(&self) -> String {
        self.stack.replace('_', "-")
    }

    /// Whether a host name with this first label is one of this preview.
    pub fn has_label(&self, label: &str) -> bool {
        let rest = label.strip_prefix(&self.label());
        rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(HOST_SEPARATOR))
    }

    /// Returns the name that an object of the original has in the preview.
    pub fn name_for(&self, original: &str) -> String {
        let own = [&self.stack, &self.origin].into_iter();
        let mut keys = own.filter_map(|stack| original.strip_prefix(stack)?.strip_prefix('_'));
        format!("{}_{}", self.stack, keys.next().unwrap_or(original))
    }

    /// Whether the leader has nothing to do for it.
    pub fn is_settled(&self) -> bool {
        matches!(self.state, PreviewState::Open | PreviewState::Closed)
    }
}
