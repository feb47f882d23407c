//! The commands in the replicated log: requests of users, reports of nodes, and plans of the
//! leader.
//!
//! `state::ClusterState::apply` executes them. A command contains every decision: ids, addresses
//! and times are chosen before the command is proposed.
mod nested;

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::Arc;

use ipnet::Ipv4Net;
use serde::{Deserialize, Serialize};

use crate::automation::{AutomationCommand, RunsChange};
use crate::certificate::CertificateChange;
use crate::copies::{CopiesCommand, Proposal};
use crate::id::{
    ClusterId, FileId, Index, NetworkId, NodeId, RequestKey, ServiceId, Slot, TaskId, VolumeId,
};
use crate::monitoring::MonitoringCommand;
use crate::spec::{
    Availability, EgressChange, FileSpec, Fingerprint, HttpsChange, Labels, NetworkSpec,
    NodeDescription, NodeStatus, PublishedPort, Role, RouteClientsChange, ServiceSpec,
    TaskTemplate, UpdateProgress, VolumeSpec,
};
use crate::task::{TaskState, TaskStatus};
use crate::time::Timestamp;
use crate::upgrade::Upgrade;
use crate::version::ClusterVersion;
pub use nested::AccessCommand;

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Request {
    /// The time on the clock of the leader. The rows that the command creates get this time.
    pub at: Timestamp,
    /// A key that identifies the request. Clients and nodes that may send a request twice set it.
    #[serde(default)]
    pub key: Option<RequestKey>,
    pub command: Command,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Command {
    /// Creates the cluster. The log contains this command once, after the command that adds the
    /// first node.
    CreateCluster(NewCluster),
    /// Raises the cluster version, because every manager supports the new one. The rules of the new
    /// version apply to all later entries.
    RaiseClusterVersion {
        version: ClusterVersion,
    },
    /// Makes one node the only manager, after the others were lost. This command is never in the
    /// log. It is applied only to the state of that manager, while the manager is stopped.
    ForceNewCluster {
        manager: NodeId,
        epoch: u64,
    },
    /// Makes a new node the only manager, because the cluster continues from a backup. This command
    /// is never in the log either.
    RestoreCluster(RestoredCluster),
    /// Replaces the hash of the join secret of one role.
    RotateJoinSecret {
        role: Role,
        secret_hash: [u8; 32],
    },
    /// Changes the egress settings of the cluster.
    UpdateEgress(EgressChange),
    /// Changes which nodes answer for HTTP routes, and on which ports.
    UpdateHttps(HttpsChange),
    /// Changes the proxies and the rate limit of HTTP routes.
    UpdateRouteClients(RouteClientsChange),
    /// Changes a certificate for routes, or how the cluster orders them.
    ChangeCertificate(Box<CertificateChange>),
    /// Changes users, or adds to the audit log.
    ChangeAccess(Box<AccessCommand>),
    /// Changes the settings for monitoring, or a session of the dashboard.
    ChangeMonitoring(Box<MonitoringCommand>),
    /// Begins an upgrade, or records its progress.
    SetUpgrade(Box<Upgrade>),
    /// Adds a node. Its id is the index of this entry.
    AddNode {
        hostname: String,
        role: Role,
        availability: Availability,
        address: SocketAddr,
    },
    UpdateNode {
        node: NodeId,
        change: NodeChange,
    },
    /// Updates the description of a node. The leader proposes this command if a node reports
    /// another description when its session starts.
    DescribeNode {
        node: NodeId,
        hostname: String,
        address: SocketAddr,
        description: NodeDescription,
    },
    /// Records the public addresses of a node's interfaces, so that all nodes keep tasks from them.
    SetPublicAddresses {
        node: NodeId,
        addresses: Vec<IpAddr>,
    },
    /// Sets the status of nodes, as the leader observed it.
    SetNodeStatus {
        nodes: BTreeMap<NodeId, NodeStatus>,
    },
    RemoveNode {
        node: NodeId,
        force: bool,
    },

    CreateNetwork {
        id: NetworkId,
        spec: NetworkSpec,
    },
    RemoveNetwork {
        id: NetworkId,
    },
    CreateVolume {
        id: VolumeId,
        spec: VolumeSpec,
    },
    RemoveVolume {
        id: VolumeId,
    },
    /// Removes the rows of removed volumes, because the node has deleted their data.
    ForgetVolumes {
        node: NodeId,
        volumes: Vec<VolumeId>,
    },
    ChangeCopies(CopiesCommand),

    /// Sets the key that encrypts secrets. `replaces` is the previous key. The command is rejected
    /// if the cluster has another key by now, or if a secret is encrypted with the previous one.
    SetSealKey {
        fingerprint: Fingerprint,
        #[serde(default)]
        replaces: Option<Fingerprint>,
    },
    /// Creates a secret or config.
    CreateFile {
        id: FileId,
        spec: FileSpec,
    },
    /// Sets the labels of a secret or config. Nothing else about them can change.
    LabelFile {
        id: FileId,
        labels: Labels,
    },
    RemoveFile {
        id: FileId,
    },

    CreateService {
        id: ServiceId,
        spec: Box<ServiceSpec>,
    },
    /// Replaces the spec of a service. `version` is the version of the service that the change is
    /// based on. The command is rejected if the service has another version by now.
    UpdateService {
        id: ServiceId,
        version: Index,
        spec: Box<ServiceSpec>,
    },
    /// Returns a service to its previous spec. `version` has the same meaning as in
    /// `UpdateService`.
    RollbackService {
        id: ServiceId,
        version: Index,
    },
    /// Sets the number of replicas of several services. If one of them is invalid, none is changed.
    ScaleServices {
        replicas: BTreeMap<ServiceId, u32>,
    },
    RemoveService {
        id: ServiceId,
    },
    /// Concerns autoscaling, schedules, rebalancing, deployments, or the verdict on an update.
    Automate(AutomationCommand),

    /// Reports the status of tasks. The agent of the node sends the reports in batches.
    ReportStatus {
        node: NodeId,
        tasks: Vec<(TaskId, TaskStatus)>,
    },
    /// Applies the changes of a plan. A change whose precondition no longer holds is skipped and
    /// counted.
    ApplyPlan {
        changes: Vec<Change>,
    },
}

impl From<CertificateChange> for Command {
    fn from(change: CertificateChange) -> Command {
        Command::ChangeCertificate(Box::new(change))
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewCluster {
    pub id: ClusterId,
    /// The certificate of the cluster's certificate authority, in PEM format.
    pub ca_certificate: String,
    /// The private key of the certificate authority, in PEM format. Only managers have the log, and
    /// therefore the key.
    pub ca_key: String,
    pub worker_secret_hash: [u8; 32],
    pub manager_secret_hash: [u8; 32],
    /// The range from which the subnets of new networks are allocated.
    pub address_pool: Ipv4Net,
    pub ingress_network: NetworkId,
    /// The unused network `egress` of a cluster from before version 0.3, until it is removed.
    #[serde(default)]
    pub egress_network: Option<NetworkId>,
}

/// The new manager of a cluster that continues from a backup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RestoredCluster {
    pub hostname: String,
    pub availability: Availability,
    pub address: SocketAddr,
    pub epoch: u64,
    /// The volumes whose data the new manager has.
    pub volumes: Vec<VolumeId>,
    /// Whether the workers stay members of the cluster.
    pub keep_workers: bool,
}

/// A change to a node that a user requests. Fields that are `None` do not change.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct NodeChange {
    #[serde(default)]
    pub availability: Option<Availability>,
    #[serde(default)]
    pub role: Option<Role>,
    #[serde(default)]
    pub labels_add: Labels,
    #[serde(default)]
    pub labels_remove: Vec<String>,
}

/// A decision of `plan`, with the precondition that must still hold when the change is applied.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Change {
    /// Sets the subnet of a network. Precondition: the network has none, and neither a network nor an
    /// egress rule uses the subnet.
    SetSubnet { network: NetworkId, subnet: Ipv4Net },
    /// Removes the network `egress`, and detaches its services and tasks. Precondition: it exists.
    RemoveEgressNetwork,
    /// Sets the virtual IPs and the published ports of a service. Precondition: the service is at
    /// `version`, and the addresses and ports are free.
    SetEndpoint {
        service: ServiceId,
        version: Index,
        vips: BTreeMap<NetworkId, Ipv4Addr>,
        ports: Vec<PublishedPort>,
    },
    /// Creates a task in a slot. Precondition: the service is at `version` and is not being
    /// removed.
    CreateTask(Box<NewTask>),
    /// Sets the addresses of a task, which becomes `pending`. Precondition: the task is `new`, and
    /// the addresses are free.
    SetAddresses {
        task: TaskId,
        addresses: BTreeMap<NetworkId, Ipv4Addr>,
    },
    /// Assigns a task to a node. Precondition: the task is `pending`, the node is ready and active,
    /// every volume of the task is either on this node or not bound to a node yet, and its secrets
    /// and configs exist.
    AssignTask { task: TaskId, node: NodeId },
    /// Sets the desired state of a task. Precondition: the new state is later than the current one.
    SetDesired { task: TaskId, desired: TaskState },
    /// Sets the observed state of a task that no agent reports, for example `orphaned`.
    /// Precondition: the task has no node, or its node was removed.
    SetObserved { task: TaskId, status: TaskStatus },
    /// Sets the reason why a task waits, which `service ps` shows. Precondition: the task is not
    /// assigned.
    SetWaiting { task: TaskId, reason: String },
    /// Removes a task. Precondition: the task has ended, or it was stopped before it was assigned
    /// to a node.
    RemoveTask { task: TaskId },
    /// Removes a service. Precondition: the service is being removed and has no tasks left.
    RemoveService { service: ServiceId },
    /// Binds a volume to the node of the first task that mounts it. Precondition: the volume is not
    /// bound to a node, and the node exists.
    BindVolume { volume: VolumeId, node: NodeId },
    /// Creates a volume that a task mounts. Precondition: there is no volume with this name, and
    /// the node of the volume exists.
    CreateVolume { volume: VolumeId, spec: VolumeSpec },
    /// Changes the roles of the copies of a volume. If its leader stops or loses the volume, the
    /// tasks there that mount it are stopped.
    ChangeCopySet(Proposal),
    /// Sets the progress of a rolling update. Precondition: the service is at `version`.
    SetUpdate {
        service: ServiceId,
        version: Index,
        update: UpdateProgress,
    },
    /// Rolls back a failed update. Precondition: the service is at `version`, and its earlier spec
    /// is still valid in this cluster.
    UndoUpdate {
        service: ServiceId,
        version: Index,
        message: String,
    },
    /// Changes the runs of a scheduled job.
    ChangeRuns(RunsChange),
    /// Sets the node to which a task moves, or ends its move. Precondition for a new move: the task runs on
    /// another node.
    SetDestination { task: TaskId, node: Option<NodeId> },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewTask {
    pub id: TaskId,
    pub service: ServiceId,
    /// The version of the service that the template comes from.
    pub version: Index,
    pub slot: Slot,
    /// The template of the task. From cluster version 0.3 on, it is `None`, and the task uses the
    /// current template of the service.
    #[serde(default)]
    pub template: Option<Arc<TaskTemplate>>,
    pub desired: TaskState,
    /// The earliest start time, which results from the restart delay.
    #[serde(default)]
    pub start_at: Option<Timestamp>,
    /// How often this slot failed in a row before this task.
    #[serde(default)]
    pub failures: u32,
    /// The number of restarts of this slot in the window of its restart policy, including this one.
    #[serde(default)]
    pub restarts: u32,
    /// When the window of the restart policy began.
    #[serde(default)]
    pub restarts_since: Option<Timestamp>,
    /// How many nodes in a row went down while they ran the earlier tasks of this slot.
    #[serde(default)]
    pub lost_nodes: u32,
}

/// The result of a command. A rejected command changes nothing.
pub type Outcome = Result<Applied, Rejection>;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Applied {
    /// The index of the command in the log. Every view of this index or a later one contains the
    /// change.
    pub index: Index,
    /// The node that `AddNode` added.
    #[serde(default)]
    pub node: Option<NodeId>,
    /// The number of changes of a plan that were skipped.
    #[serde(default)]
    pub skipped: u32,
}

/// The reason why a command was rejected: one line that says what is wrong and what to do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Rejection {
    #[error("{0}")]
    NotFound(String),
    #[error("{0}")]
    Conflict(String),
    #[error("{0}")]
    Invalid(String),
    /// The command is based on an old version. The client must read the current one and try again.
    #[error("{0}")]
    Stale(String),
}
