//! Who may use the cluster from another machine, what they may do, and what they have done.
//!
//! `state/access.rs` applies the commands. The API authenticates users, and asks [`Grants`] before it
//! proposes a command for a deployer.
mod audit;
mod conflict;
mod deployment;
mod grants;
mod inferred;
pub(crate) mod object;
mod ownership;
mod preview;
mod scope;
mod sso;
mod stack;

use serde::{Deserialize, Serialize};

use crate::command::Command;
use crate::id::{Index, UserId};
use crate::time::Timestamp;

pub use audit::{AuditEntry, AuditOutcome};
pub use conflict::StackConflict;
pub(crate) use grants::check_stack;
pub use grants::{Grants, PortRange, UserRole};
pub use object::{Object, ObjectKey, ObjectKind};
pub use ownership::Ownership;
pub(crate) use ownership::{Owner, Owners};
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

/// These commands need the cluster version 0.4, and those after `Audit` need 0.5.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum AccessCommand {
    /// Does nothing if the cluster has an authority.
    CreateAuthority(UserAuthority),
    /// Creates a user, or replaces the one with the same id and version.
    PutUser(User),
    RemoveUser(UserId),
    /// Uses up the token with this hash.
    LogIn {
        secret_hash: [u8; 32],
    },
    /// Adds an entry to the audit log. If there is a command, either both take effect or neither.
    Audit {
        entry: AuditEntry,
        command: Option<Command>,
    },
    /// Records the stack of the name of an image. See [`ClusterState::image_claim`](crate::state::ClusterState::image_claim).
    ClaimImage {
        name: String,
    },
    /// Gives objects to a stack, which ends their conflicts.
    Assign {
        stack: String,
        kind: ObjectKind,
        names: Vec<String>,
    },
    /// Ends the conflicts of all objects that have a stack.
    AcceptOwners,
    Sso(SsoCommand),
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

impl From<AccessCommand> for Command {
    fn from(command: AccessCommand) -> Command {
        Command::ChangeAccess(Box::new(command))
    }
}

impl Command {
    /// Returns the command that an entry of the audit log accompanies, or else this one.
    pub fn without_audit(&self) -> &Command {
        if let Command::ChangeAccess(access) = self
            && let AccessCommand::Audit {
                command: Some(command),
                ..
            } = &**access
        {
            return command;
        }
        self
    }
}
