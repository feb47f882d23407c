//! The span of a command in the log of a node. It has only ids, because commands can contain keys.
use std::fmt::Display;

use minicloud_core::command::{Command, Request};
use tracing::field::display;
use tracing::{Span, info_span};

/// The key is the same on the manager that gets the command and on the leader.
pub(super) fn of(request: &Request) -> Span {
    let (kind, id) = describe(request.command.without_audit());
    let (id, key) = (id.map(display), request.key.map(display));
    info_span!("command", %kind, id, key)
}

/// Returns the name of a command, and the id of the object that it concerns.
fn describe(command: &Command) -> (&'static str, Option<&dyn Display>) {
    match command {
        Command::CreateCluster(cluster) => ("CreateCluster", Some(&cluster.id)),
        Command::RaiseClusterVersion { .. } => ("RaiseClusterVersion", None),
        Command::ForceNewCluster { manager, .. } => ("ForceNewCluster", Some(manager)),
        Command::RestoreCluster(_) => ("RestoreCluster", None),
        Command::RotateJoinSecret { .. } => ("RotateJoinSecret", None),
        Command::UpdateEgress(_) => ("UpdateEgress", None),
        Command::UpdateHttps(_) => ("UpdateHttps", None),
        Command::UpdateRouteClients(_) => ("UpdateRouteClients", None),
        Command::ChangeCertificate(_) => ("ChangeCertificate", None),
        Command::ChangeAccess(_) => ("ChangeAccess", None),
        Command::ChangeMonitoring(_) => ("ChangeMonitoring", None),
        Command::SetUpgrade(_) => ("SetUpgrade", None),
        Command::AddNode { .. } => ("AddNode", None),
        Command::UpdateNode { node, .. } => ("UpdateNode", Some(node)),
        Command::DescribeNode { node, .. } => ("DescribeNode", Some(node)),
        Command::SetPublicAddresses { node, .. } => ("SetPublicAddresses", Some(node)),
        Command::RemoveNode { node, .. } => ("RemoveNode", Some(node)),
        Command::ForgetVolumes { node, .. } => ("ForgetVolumes", Some(node)),
        Command::ReportStatus { node, .. } => ("ReportStatus", Some(node)),
        Command::CreateNetwork { id, .. } => ("CreateNetwork", Some(id)),
        Command::RemoveNetwork { id, .. } => ("RemoveNetwork", Some(id)),
        Command::CreateVolume { id, .. } => ("CreateVolume", Some(id)),
        Command::RemoveVolume { id, .. } => ("RemoveVolume", Some(id)),
        Command::ChangeCopies(_) => ("ChangeCopies", None),
        Command::CreateFile { id, .. } => ("CreateFile", Some(id)),
        Command::LabelFile { id, .. } => ("LabelFile", Some(id)),
        Command::RemoveFile { id, .. } => ("RemoveFile", Some(id)),
        Command::CreateService { id, .. } => ("CreateService", Some(id)),
        Command::UpdateService { id, .. } => ("UpdateService", Some(id)),
        Command::RollbackService { id, .. } => ("RollbackService", Some(id)),
        Command::RemoveService { id, .. } => ("RemoveService", Some(id)),
        Command::SetNodeStatus { .. } => ("SetNodeStatus", None),
        Command::SetSealKey { .. } => ("SetSealKey", None),
        Command::ScaleServices { .. } => ("ScaleServices", None),
        Command::Automate(_) => ("Automate", None),
        Command::ApplyPlan { .. } => ("ApplyPlan", None),
    }
}
