//! Random services.
use minicloud_core::spec::*;
use minicloud_core::state::ClusterState;
use proptest::collection::vec;
use proptest::option;
use proptest::prelude::*;
use proptest::sample::select;

use crate::trial::pick;

/// The properties of a service that matter to the planner.
#[derive(Clone, Debug)]
pub(crate) struct Shape {
    /// The number of replicas, or `None` for a global service.
    replicas: Option<u32>,
    /// The maximum number of concurrent tasks of a job, or `None` for a service that is not a job.
    job: Option<u32>,
    /// `World::run_task` describes what the images do.
    image: &'static str,
    /// Numbers that select networks.
    networks: Vec<u8>,
    port: Option<(u16, PublishMode)>,
    volume: Option<u8>,
    /// A number that selects a secret or config.
    file: Option<u8>,
    reserve_memory: u64,
    max_per_node: u32,
    /// Whether the tasks are spread over the values of a label.
    spread: bool,
    restart: RestartCondition,
    order: Option<UpdateOrder>,
    parallelism: u32,
    failure_action: FailureAction,
    constraint: Option<&'static str>,
    endpoint_mode: EndpointMode,
}

impl Shape {
    /// Returns a spec with these properties. It refers to networks and files of `state`.
    pub(crate) fn spec(&self, name: String, state: &ClusterState) -> ServiceSpec {
        let mode = self.mode();
        let mut update = UpdateConfig::default();
        let mut rollback = UpdateConfig::default();
        if !mode.is_job() {
            update.parallelism = self.parallelism;
            update.order = self.order;
            update.failure_action = self.failure_action;
            rollback.parallelism = self.parallelism;
        }

        let mut networks = Vec::new();
        for number in &self.networks {
            if let Some(network) = pick(state.networks.keys().copied(), *number) {
                networks.push(NetworkAttachment {
                    network,
                    aliases: Vec::new(),
                });
            }
        }
        let mut ports = Vec::new();
        if let Some((published, mode)) = self.port {
            ports.push(PublishedPort {
                published,
                target: 80,
                protocol: Protocol::Tcp,
                mode,
                address: None,
            });
        }

        ServiceSpec {
            name,
            labels: Labels::new(),
            mode,
            task: self.template(state),
            networks,
            endpoint_mode: self.endpoint_mode,
            ports,
            update,
            rollback,
            routes: Vec::new(),
            weight: None,
            automation: Default::default(),
        }
    }

    fn mode(&self) -> ServiceMode {
        match (self.replicas, self.job) {
            (Some(replicas), None) => ServiceMode::Replicated { replicas },
            (None, None) => ServiceMode::Global,
            (Some(total), Some(max_concurrent)) => ServiceMode::ReplicatedJob {
                total,
                max_concurrent,
            },
            (None, Some(_)) => ServiceMode::GlobalJob,
        }
    }

    fn template(&self, state: &ClusterState) -> TaskTemplate {
        let mut task = TaskTemplate::new(Image {
            name: self.image.to_owned(),
            digest: Digest([3; 32]),
        });
        task.restart.condition = self.restart;
        task.resources.reserve_memory_bytes = self.reserve_memory;

        if self.replicas.is_some() {
            task.placement.replicas_max_per_node = self.max_per_node;
        }
        if self.spread {
            let label = "disk".to_owned();
            task.placement.preferences = vec![PlacementPreference { label }];
        }
        if let Some(constraint) = self.constraint {
            task.constraints = vec![constraint.parse().expect("a constraint")];
        }

        if let Some(volume) = self.volume {
            task.mounts.push(Mount {
                kind: MountKind::Volume,
                source: format!("data{volume}"),
                target: "/data".to_owned(),
                read_only: false,
                size_bytes: None,
                copies: None,
            });
        }

        let file = self
            .file
            .and_then(|number| pick(state.files.values(), number));
        if let Some(file) = file {
            let FileSpec { kind, name, .. } = &file.spec;
            let reference = FileReference {
                id: file.id,
                name: name.clone(),
                target: format!("/file/{name}"),
                mode: FILE_MODE_DEFAULT,
            };
            match kind {
                FileKind::Secret => task.secrets.push(reference),
                FileKind::Config => task.configs.push(reference),
            }
        }
        task
    }
}

pub(crate) fn shape() -> impl Strategy<Value = Box<Shape>> {
    let images = select(vec!["v1", "v1", "v2", "crash", "once", "missing"]);
    let ports = select(vec![
        (0, PublishMode::Ingress),
        (8000, PublishMode::Ingress),
        (8001, PublishMode::Host),
        (8000, PublishMode::Host),
    ]);
    let size = (
        option::weighted(0.8, 0..6u32),
        option::weighted(0.3, 0..4u32),
        images,
    );
    let references = (
        vec(0..3u8, 0..3),
        option::weighted(0.3, ports),
        option::weighted(0.2, 0..3u8),
        option::weighted(0.3, any::<u8>()),
        select(vec![EndpointMode::Vip, EndpointMode::Dnsrr]),
    );

    let constraints = select(vec!["node.role==worker", "node.labels.disk==ssd"]);
    let placement = (
        select(vec![0, 0, 600 << 20]),
        select(vec![0, 0, 0, 1, 2]),
        any::<bool>(),
        option::weighted(0.2, constraints),
    );

    let restart = select(vec![
        RestartCondition::Any,
        RestartCondition::OnFailure,
        RestartCondition::None,
    ]);
    let orders = select(vec![UpdateOrder::StartFirst, UpdateOrder::StopFirst]);
    let failure_actions = select(vec![
        FailureAction::Pause,
        FailureAction::Continue,
        FailureAction::Rollback,
    ]);
    let replacement = (restart, option::of(orders), 0..3u32, failure_actions);

    (size, references, placement, replacement).prop_map(
        |(size, references, placement, replacement)| {
            let (replicas, job, image) = size;
            let (networks, port, volume, file, endpoint_mode) = references;
            let (reserve_memory, max_per_node, spread, constraint) = placement;
            let (restart, order, parallelism, failure_action) = replacement;
            Box::new(Shape {
                replicas,
                job,
                image,
                networks,
                port,
                volume,
                file,
                reserve_memory,
                max_per_node,
                spread,
                restart,
                order,
                parallelism,
                failure_action,
                constraint,
                endpoint_mode,
            })
        },
    )
}
