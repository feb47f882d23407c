//! Who may use the cluster from another machine, what they may do, and what they have done.
//!
//! These are only the types. `state/access.rs` applies the commands, and `permission` decides what a deployer may do.
mod audit;
pub(crate) mod grants;
pub(crate) mod names;
mod ownership;
mod session;
mod sso;

use serde::{Deserialize, Serialize};

use crate::id::{Index, UserId};
use crate::time::Timestamp;

pub use audit::{AuditEntry, AuditOutcome};
pub(crate) use grants::check_stack;
pub use grants::{Grants, PortRange, UserRole};
pub(crate) use ownership::Owner;
pub use ownership::{ObjectKey, ObjectKind, Ownership};
pub use session::Session;
pub use sso::{Identity, Provider, Sso, SsoCommand, SsoRule};

/// A person or a program that uses the API over the network.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct User {
    pub id: UserId,
    pub name: String,
    pub grants: Grants,
    /// From this time on, neither the token nor the certificates of the user are accepted.
    pub expires_at: Option<Timestamp>,
    pub token: Option<PendingLogin>,
    /// Certificates contain this number. Raising it revokes all of them.
    pub generation: u32,
    /// The number of certificates of this generation.
    pub logins: u32,
    pub created_at: Timestamp,
    pub version: Index,
}

/// A login token that was not used yet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingLogin {
    pub secret_hash: [u8; 32],
    pub expires_at: Timestamp,
}

/// Signs the certificates of users. Nodes do not accept them from their peers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UserAuthority {
    /// In PEM format, like the key.
    pub certificate: String,
    pub key: String,
}

impl User {
    pub fn has_expired(&self, now: Timestamp) -> bool {
        self.expires_at.is_some_and(|end| now >= end)
    }

    /// Whether the connections of `self` may continue after it has changed to `new`.
    pub fn has_access_of(&self, new: &User) -> bool {
        self.grants == new.grants && self.generation == new.generation
    }
}
