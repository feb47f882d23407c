//! The types of requests and responses of the API. The handlers of the node, the client and the
//! command line use them.
//!
//! Scripts read the JSON keys, so the keys are stable: no field is renamed, and each new field has
//! a default.
mod automation;
mod backup;
mod certificate;
mod cluster;
mod declared;
mod deployment;
mod diagnosis;
mod event;
mod file;
mod image;
mod login;
mod logs;
mod network;
mod node;
mod overview;
mod preview;
mod progress;
mod service;
mod sql;
mod sso;
mod tap;
mod task;
mod upkeep;
mod usage;
mod user;
mod volume;
mod volume_backup;
mod volume_data;
mod volume_deleted;

use minicloud_core::id::Index;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

pub use automation::{
    BackupSchedule, PlannedMove, Rebalance, RunStarted, ScheduleStatus, SetBackupSchedule,
};
pub use backup::{BackupNode, BackupSummary, BackupVolume, CreateBackup, Omission};
pub use certificate::{AddCertificate, CertificateDetail};
pub use cluster::{
    Info, JoinToken, LeaderSummary, Left, ManagerSummary, UpdateCluster, UpdateSettings, Version,
};
pub use declared::{Checked, Declared, Outcome};
pub use deployment::{
    CancelQuery, CreateDeployment, DeployService, DeployedService, DeploymentQuery,
    DeploymentSummary, DifferenceQuery, RollbackStack, ServiceDifference, SettingDifference,
};
pub use diagnosis::{
    Explanation, Forecast, ForecastQuery, Outage, Problem, TaskMove, VolumeMove, WhyQuery,
};
pub use event::{EventLine, EventQuery};
pub use file::{Base64, CreateFile, DeclaredFile, FileDetail, FileSummary, FileUse, UpdateFile};
pub use image::{
    BlockSize, ImageDetail, ImageImports, ImageName, ImageSignature, ImageSummary, ImportImage,
    InspectImage, PatchBase, PatchImage, PrunedImages, RemovedImage, TagImage, Transfer,
    TransferImage,
};
pub use login::Login;
pub use logs::{LogLine, LogQuery};
pub use minicloud_core::spec::{HealthChange, RestartChange, UpdateConfigChange};
pub use network::{CreateNetwork, NetworkDetail, NetworkSummary};
pub use node::{ManagerStatus, NodeDetail, NodeSummary};
pub use overview::{
    Call, DashboardLogin, DashboardLoginQuery, History, HistoryQuery, NodeFacts, NodeOverview,
    Overview, RouteOverview, ServiceFacts, ServiceOverview, StackOverview, TaskPage, TaskPageQuery,
    Traffic, VolumeOverview,
};
pub use preview::{
    DeployPreview, PreviewAddress, PreviewQuery, PreviewService, PreviewSummary, UpdatePreview,
};
pub use progress::{Progress, ProgressTask};
pub use service::{
    CreateService, JobCount, Mode, PortProblem, RollbackService, ScaleServices, ServiceDetail,
    ServiceSummary, ServiceVip, UpdateService,
};
pub use sql::{RunSql, SqlResult};
pub use sso::{SetProvider, SignedIn, SsoName, SsoSummary};
pub use tap::{Profile, ProfileQuery, TapLine, TappedRequest};
pub use task::TaskSummary;
pub use upkeep::{Checkup, Finding, Severity, UpgradeProgress, compare_clocks};
pub use usage::{NodeStats, NodeUsage, ServiceUsage, Stats, StatsQuery, TaskUsageLine};
pub use user::{
    AssignObjects, AuditQuery, ChangedUser, CreateUser, RedeemToken, RedeemedToken, UpdateUser,
    UserSummary,
};
pub use volume::{CreateVolume, RecoverVolume, VolumeCopy, VolumeDetail, VolumeSummary};
pub use volume_backup::{
    BACKUP_PAUSED, BackupKey, BackupProgress, BucketAccess, SetVolumeBackup, VerifiedBackup,
    VerifyBackup, VolumeBackup,
};
pub use volume_data::{
    CopyVolume, DamagedFile, ExportVolume, ImportedFiles, ListFiles, RestoreVolume, RestoredVolume,
    SnapshotSummary, VerifiedVolume, VerifyVolume, VolumeFile, VolumePath,
};
pub use volume_deleted::{
    ChangedVolume, DeletedVolume, ExternalVolume, RemoveVolume, UndeleteVolume,
};

/// The body of the response to a request that failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct ErrorBody {
    /// A single line that says what is wrong and what to do.
    pub error: String,
    pub kind: ErrorKind,
}

/// The kind of an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ErrorKind {
    NotFound,
    Conflict,
    Invalid,
    /// The request is based on an older version of the object. Read the object again and retry.
    Stale,
    /// The node cannot process the request now, or another node must process it.
    Unavailable,
    /// An error in minicloud or on the machine of the node.
    Internal,
}

/// The response to a request that created an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Created {
    pub id: String,
    pub name: String,
    /// The index of the change in the log.
    pub index: Index,
    /// Warnings for the user about a request that succeeded.
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// The response to a request that changed or removed an object.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct Changed {
    /// The index of the change in the log.
    pub index: Index,
    /// Warnings for the user about a request that succeeded.
    #[serde(default)]
    pub warnings: Vec<String>,
}
