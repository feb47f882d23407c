//! The rules of `apply` that a cluster version has introduced.
//!
//! A node replays entries that an old version wrote, and must reach the state that this version reached. So each rule holds
//! only from its version on, and no entry of this list can be removed.
use super::ClusterState;
use crate::command::Rejection;
use crate::version::ClusterVersion;

#[derive(Clone, Copy, Debug)]
pub enum Rule {
    /// A task that should be removed does not wait for a node that is down.
    AbandonedTasks,
    /// A task counts the nodes that went down while they ran its slot.
    LostNodes,
    /// A node with an older program cannot become a manager.
    ManagerVersions,
    /// A failed update returns to the spec before all failed updates.
    ProvenVersions,
    /// A node records the index at which its role changed.
    RoleVersions,
    /// Tasks share the template of their service.
    SharedTemplates,
    /// The values of a task's placeholders have a limit.
    TaskTextLimit,
    /// A new volume has a size limit.
    VolumeSizes,

    /// The pauses that an ACME server asks for do not add up.
    AcmePauses,
    AuditLog,
    /// Volumes have copies, on the nodes that have this version too.
    Copies,
    /// Names and hostnames can have dots.
    DottedNames,
    /// The network `ingress` continues in a second range.
    IngressOverflow,
    /// A slot of a job gets no second task.
    JobSlots,
    /// The cluster has settings for the clients of routes.
    RouteClients,

    /// The copies of a volume have a history, if the node of their leader has this version too.
    CopyHistory,
    Deployments,
    /// A record says to which stack an object belongs.
    Ownership,
    Previews,
    /// The backup of a volume ends when another volume replaces it.
    ReplacedBackups,
    SingleSignOn,

    /// A service with a volume can start its new task first.
    StartFirstWithVolumes,
}

impl Rule {
    pub(crate) fn holds_in(self, version: ClusterVersion) -> bool {
        version >= self.since()
    }

    pub(super) fn since(self) -> ClusterVersion {
        use Rule::*;
        match self {
            AbandonedTasks | LostNodes | ManagerVersions | ProvenVersions | RoleVersions
            | SharedTemplates | TaskTextLimit | VolumeSizes => ClusterVersion::V0_3,
            AcmePauses | AuditLog | Copies | DottedNames | IngressOverflow | JobSlots
            | RouteClients => ClusterVersion::V0_4,
            CopyHistory | Deployments | Ownership | Previews | ReplacedBackups | SingleSignOn => {
                ClusterVersion::V0_5
            }
            StartFirstWithVolumes => ClusterVersion::V0_6,
        }
    }
}

impl ClusterState {
    pub fn follows(&self, rule: Rule) -> bool {
        rule.holds_in(self.cluster_version())
    }

    pub(super) fn require(&self, rule: Rule) -> Result<(), Rejection> {
        if self.follows(rule) {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "this needs version {} on all managers; upgrade them first",
            rule.since()
        )))
    }
}
