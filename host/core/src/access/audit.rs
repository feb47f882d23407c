//! The entries of the audit log.
use serde::{Deserialize, Serialize};

use crate::id::Index;
use crate::limits::AUDIT_TEXT_CHARS_MAX;
use crate::time::Timestamp;

/// One change, or one request that was refused.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default)]
pub struct AuditEntry {
    /// The index in the replicated log.
    pub index: Index,
    pub at_ms: Timestamp,
    /// The name of a user, `(local)` for the socket of a node, or `(unknown)`.
    pub user: String,
    /// The address of the user, or the hostname of the node.
    pub from: String,
    /// For example `service update`.
    pub action: String,
    pub object: String,
    pub outcome: AuditOutcome,
    /// What has changed, or the reason for the refusal. It can be empty.
    pub detail: String,
}

/// Each outcome has its own limit of entries, so that refusals do not displace changes.
#[derive(
    Clone,
    Copy,
    Debug,
    Default,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Hash,
    Serialize,
    Deserialize,
    strum::Display,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
#[strum(serialize_all = "lowercase")]
pub enum AuditOutcome {
    #[default]
    Allowed,
    Refused,
}

impl AuditEntry {
    /// Cuts the texts, which can come from a request, to their limit.
    pub fn shortened(mut self) -> AuditEntry {
        for text in [&mut self.action, &mut self.object, &mut self.detail] {
            if let Some((end, _)) = text.char_indices().nth(AUDIT_TEXT_CHARS_MAX) {
                text.truncate(end);
            }
        }
        self
    }
}
