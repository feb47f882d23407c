//! What a cluster holds back while some of its nodes run an older program.
use super::{ClusterState, Role};
use crate::command::{AccessCommand, Command, Rejection};
use crate::copies::CopiesCommand;
use crate::version::ClusterVersion;

impl ClusterState {
    /// Whether the cluster is older than the previous release. That ends when all its managers have run this program.
    pub fn awaits_upgrade(&self) -> bool {
        self.cluster.is_some() && self.cluster_version() < ClusterVersion::PREVIOUS
    }

    /// Returns why the command must not enter the log yet: an old manager might not understand it.
    pub fn held_back(&self, command: &Command) -> Option<String> {
        (self.awaits_upgrade() && !serves_upgrade(command)).then(|| self.upgrade_advice())
    }

    pub fn upgrade_advice(&self) -> String {
        if self.running_upgrade().is_some() {
            return "an upgrade that an older version has begun is still running; watch it with 'minicloud upgrade', or end it with --abort".to_owned();
        }

        let mut managers = self
            .nodes
            .values()
            .filter(|node| node.role == Role::Manager);
        let Some(node) =
            managers.find(|node| node.cluster_version() < Some(ClusterVersion::PREVIOUS))
        else {
            return "it is finishing its upgrade; try again".to_owned();
        };
        let past = match node.cluster_version() {
            Some(_) => format!(
                "last ran minicloud {}, which is too old",
                node.description.version
            ),
            None => "has not reported its version".to_owned(),
        };
        format!(
            "manager {} {past}; start it with the new binary, or demote it if it is lost",
            node.hostname
        )
    }

    /// For a setting that a node of the previous release would ignore. `subject` is the start of the message.
    pub fn check_nodes_are_current(&self, subject: &str) -> Result<(), Rejection> {
        self.check_nodes_have(ClusterVersion::CURRENT, subject)
    }

    /// A node that has not reported its version yet is allowed.
    pub(super) fn check_nodes_have(
        &self,
        needed: ClusterVersion,
        subject: &str,
    ) -> Result<(), Rejection> {
        let is_old = |version| version < needed;
        let mut nodes = self.nodes.values();
        let advice = match nodes.find(|node| node.cluster_version().is_some_and(is_old)) {
            Some(node) => format!(
                ", but node {} runs {}; upgrade it first",
                node.hostname, node.description.version
            ),
            None if is_old(self.cluster_version()) => "; upgrade them first".to_owned(),
            None => return Ok(()),
        };
        Err(Rejection::Conflict(format!(
            "{subject} needs version {needed} on all nodes{advice}"
        )))
    }
}

/// With these, nodes report that they are back, and an administrator removes those that are not.
fn serves_upgrade(command: &Command) -> bool {
    match command {
        Command::ChangeAccess(access) => match &**access {
            AccessCommand::Audit { command, .. } => command.as_ref().is_none_or(serves_upgrade),
            _ => false,
        },
        Command::ChangeCopies(CopiesCommand::Report { .. })
        | Command::DescribeNode { .. }
        | Command::ForgetVolumes { .. }
        | Command::RaiseClusterVersion { .. }
        | Command::RemoveNode { .. }
        | Command::ReportStatus { .. }
        | Command::SetNodeStatus { .. }
        | Command::SetUpgrade(_)
        | Command::UpdateNode { .. } => true,
        _ => false,
    }
}
