//! The commands that are nested in a [`Command`]. The one for access can contain a further command.
use serde::{Deserialize, Serialize};

use super::Command;
use crate::access::{AuditEntry, ObjectKind, SsoCommand, User, UserAuthority};
use crate::automation::AutomationCommand;
use crate::deployment::DeploymentCommand;
use crate::id::UserId;
use crate::monitoring::MonitoringCommand;
use crate::preview::PreviewCommand;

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
    /// Records the stack of the name of an image. See `ClusterState::image_claim`.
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

impl From<AccessCommand> for Command {
    fn from(command: AccessCommand) -> Command {
        Command::ChangeAccess(Box::new(command))
    }
}

impl From<SsoCommand> for Command {
    fn from(command: SsoCommand) -> Command {
        AccessCommand::Sso(command).into()
    }
}

impl From<MonitoringCommand> for Command {
    fn from(command: MonitoringCommand) -> Command {
        Command::ChangeMonitoring(Box::new(command))
    }
}

impl From<DeploymentCommand> for Command {
    fn from(command: DeploymentCommand) -> Command {
        Command::Automate(AutomationCommand::Deploy(Box::new(command)))
    }
}

impl From<PreviewCommand> for Command {
    fn from(command: PreviewCommand) -> Command {
        Command::Automate(AutomationCommand::Preview(Box::new(command)))
    }
}
