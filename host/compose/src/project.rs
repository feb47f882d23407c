//! A project as `compose` and `stack` create it: services, networks and so on, with their names in
//! the cluster.
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::PathBuf;

use minicloud_core::spec::settings::SettingsChange;
use minicloud_core::spec::{
    BucketSpec, Constraint, EgressChange, EndpointMode, FailureAction, HttpRoute, Labels,
    PublishedPort, Resources, RestartPolicy, UpdateOrder,
};

use crate::health::Health;
use crate::place::{Place, Warning};

/// The command that a project is for. The two commands have different defaults.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Flavour {
    /// `compose`: one node. A service that ends restarts only if the file says so.
    Compose,
    /// `stack`: a cluster, with the defaults of `docker stack`.
    Stack,
}

#[derive(Clone, Debug)]
pub struct Project {
    pub name: String,
    pub folder: PathBuf,
    /// The enabled services, sorted by key. `start_order` sorts them by their dependencies.
    pub services: Vec<Service>,
    /// Keys of the services that are not enabled.
    pub disabled: Vec<String>,
    pub networks: Vec<ProjectNetwork>,
    pub volumes: Vec<ProjectVolume>,
    pub secrets: Vec<ProjectFile>,
    pub configs: Vec<ProjectFile>,
    pub warnings: Vec<Warning>,
    /// What stands in the way of each service, by its key. Each is one line with its remedy.
    pub obstacles: BTreeMap<String, Vec<String>>,
    pub flavour: Flavour,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Service {
    /// Name in the file and in the networks of the service.
    pub key: String,
    /// Name in the cluster: `project_key`.
    pub name: String,
    pub at: Place,
    pub source: Source,
    pub args: Vec<String>,
    pub env: BTreeMap<String, String>,
    pub hostname: Option<String>,
    pub mode: Mode,
    pub max_per_node: Option<u32>,
    /// Node labels to spread tasks over, such as `node.labels.zone`.
    pub spread: Vec<String>,
    pub constraints: Vec<Constraint>,
    pub networks: Vec<NetworkRef>,
    pub endpoint_mode: EndpointMode,
    pub ports: Vec<PublishedPort>,
    pub routes: Vec<HttpRoute>,
    /// The percentage of the requests on routes that other services have too.
    pub weight: Option<u8>,
    pub egress: EgressChange,
    pub mounts: Vec<VolumeMount>,
    pub secrets: Vec<FileMount>,
    pub configs: Vec<FileMount>,
    pub keyvalue: Vec<BucketSpec>,
    pub labels: Labels,
    pub resources: Resources,
    pub restart: RestartPolicy,
    pub update: Update,
    pub rollback: Update,
    pub health: Option<Health>,
    /// Whether the check of the image does not apply.
    pub has_own_health: bool,
    pub stop_grace_ms: Option<u64>,
    pub concurrency: Option<u32>,
    pub request_timeout_ms: Option<u64>,
    pub http_port: Option<u16>,
    pub needs: Vec<Dependency>,
    /// Without those that depend on the mounts and labels, which [`Service::change`] adds.
    pub settings: SettingsChange,
    /// The accepted obstacles, and what the build leaves out.
    pub skip: Vec<String>,
    /// Whether `up` in the foreground shows the output of the service.
    pub attach: bool,
    /// `None`: the current image of the registry, or the local one if the registry does not answer.
    pub pull: Option<Pull>,
}

/// When an image is pulled from its registry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Pull {
    Always,
    /// Only if the node has no image with this name.
    Missing,
    Never,
}

/// Where the component of a service comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Source {
    Image(String),
    Build(Build),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Build {
    pub folder: PathBuf,
    /// Environment variables of the build command.
    pub args: BTreeMap<String, String>,
    /// Name of the built image, if `image` sets one.
    pub image: Option<String>,
    /// Whether the image is built again each time.
    pub always: bool,
    pub at: Place,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mode {
    Replicated { replicas: u32 },
    Global,
    ReplicatedJob { completions: u32 },
    GlobalJob,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NetworkRef {
    /// Name of the network in the cluster.
    pub network: String,
    pub aliases: Vec<String>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VolumeMount {
    pub source: MountSource,
    pub target: String,
    pub read_only: bool,
    /// The size limit of the volume, if its declaration has one.
    pub size_bytes: Option<u64>,
    /// The number of copies, if the declaration sets it.
    pub copies: Option<u32>,
    /// The folder of the volume that the tasks see in place of all of it.
    pub subpath: Option<String>,
    pub at: Place,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MountSource {
    /// Name of a volume in the cluster.
    Volume(String),
    /// A folder or file of the machine. `make`: create a folder if the path does not exist.
    Host { path: PathBuf, make: bool },
}

/// A secret or config that a task sees as a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileMount {
    /// Name of the secret or config in the cluster.
    pub name: String,
    /// Path in the task. A relative path starts at `/run/secrets` for a secret and at `/` for a
    /// config.
    pub target: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Dependency {
    pub key: String,
    pub condition: Condition,
    pub required: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Started,
    Healthy,
    Completed,
}

/// Settings of an update or rollback. `None` stands for the default.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Update {
    pub parallelism: Option<u32>,
    pub delay_ms: Option<u64>,
    pub order: Option<UpdateOrder>,
    pub monitor_ms: Option<u64>,
    pub failure_action: Option<FailureAction>,
    pub max_failure_permille: Option<u32>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectNetwork {
    pub key: String,
    pub name: String,
    /// Whether the network exists already. The project leaves it unchanged.
    pub external: bool,
    pub internal: bool,
    pub attachable: bool,
    pub subnet: Option<String>,
    pub labels: Labels,
    pub at: Option<Place>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectVolume {
    pub key: String,
    pub name: String,
    pub external: bool,
    pub labels: Labels,
    pub at: Place,
}

/// A secret or config that the project declares.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProjectFile {
    pub key: String,
    pub name: String,
    /// `None`: the secret or config exists already.
    pub content: Option<Content>,
    pub labels: Labels,
    pub at: Place,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Content {
    File(PathBuf),
    Text(String),
}

impl Flavour {
    /// Labels that say which project something belongs to.
    ///
    /// `key` is the noun and key of a declaration in the file, such as `("volume", "data")`.
    pub fn labels(self, project: &str, key: Option<(&str, &str)>) -> Labels {
        let project = project.to_owned();
        match self {
            Flavour::Stack => Labels::from([("com.docker.stack.namespace".to_owned(), project)]),
            Flavour::Compose => {
                let mut labels = Labels::from([("com.docker.compose.project".to_owned(), project)]);
                if let Some((noun, key)) = key {
                    labels.insert(format!("com.docker.compose.{noun}"), key.to_owned());
                }
                labels
            }
        }
    }
}

impl Service {
    pub fn is_job(&self) -> bool {
        matches!(self.mode, Mode::ReplicatedJob { .. } | Mode::GlobalJob)
    }

    /// Number of tasks. `None`: one task on each node.
    pub fn replicas(&self) -> Option<u32> {
        match self.mode {
            Mode::Replicated { replicas } => Some(replicas),
            Mode::ReplicatedJob { completions } => Some(completions),
            Mode::Global | Mode::GlobalJob => None,
        }
    }
}

/// Returns `None` for an address such as `0.0.0.0`, which stands for all addresses.
pub(crate) fn specific(address: IpAddr) -> Option<IpAddr> {
    (!address.is_unspecified()).then_some(address)
}
