//! The sessions of the dashboard and of private routes.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::Identity;
use crate::id::{SessionId, UserId};
use crate::time::Timestamp;

/// A login link of the dashboard, and after its use the session. A visitor of private routes has a session too.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Session {
    pub id: SessionId,
    /// The user and the generation of the logins. `None` for the owner of a manager's socket.
    pub user: Option<(UserId, u32)>,
    /// The hash of the code in the link. The login replaces it with the hash of the session's token.
    pub secret_hash: [u8; 32],
    pub is_logged_in: bool,
    pub expires_at: Timestamp,
    /// The person who has signed in at the provider. `user` is then `None`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub identity: Option<Arc<Identity>>,
    /// The host name of the routes that the session opens. Such a session does not open the dashboard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host: Option<String>,
    /// Whether a worker can have seen its secret.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_exposed: bool,
}
