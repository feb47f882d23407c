//! `compose run` and `compose exec`: run a command once, with the settings of a service.
//!
//! `exec` takes the settings from the cluster, and so does `run` in a deployed stack or a preview. In a compose project,
//! `run` takes them from the files, because the service need not exist.
use std::collections::BTreeMap;
use std::io::{self, IsTerminal};

use anyhow::{Context, ensure};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::CreateService;
use minicloud_compose::{Flavour, Loaded, Mode, MountSource, Project, Service, Wanted};
use minicloud_core::limits::NAME_CHARS_MAX;
use minicloud_core::spec::{Labels, RestartCondition};
use minicloud_core::task::TaskState;
use minicloud_core::version::ClusterVersion;

use super::node::ProjectNode;
use super::up::{self, Up};
use crate::flags::parse::{self, EnvArg};
use crate::local_node::data_dir::Choice;
use crate::one_off::{self, Afterwards, Input, LABEL, OneOff, generated_name};
use crate::project::builds::Builds;
use crate::project::files::Names;
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::load::{LongProjectArgs, ProjectArgs};
use crate::project::ownership::Owner;
use crate::project::survey::{OF_IMAGE_LABEL, unnamed_targets};
use crate::project::{declare, directories, stack, wait};
use crate::runtime::block_on;
use crate::terminal::interrupt::Signals;
use crate::terminal::output::Escaping;

/// It tells the programs of a task that a person answers their prompts.
const TERMINAL_VARIABLE: &str = "MINICLOUD_TERMINAL";

#[derive(Args, Debug)]
pub(super) struct Run {
    /// Build the image first
    #[arg(long)]
    build: bool,
    /// Do not start the services on which this one depends
    #[arg(long)]
    no_deps: bool,
    /// Has no effect: the task is always removed when it has ended
    #[arg(long)]
    rm: bool,
    /// Replace the entrypoint of the service, and drop its command
    #[arg(long, value_name = "COMMAND")]
    entrypoint: Option<String>,
    #[command(flatten)]
    task: Task,
}

#[derive(Args, Debug)]
pub(super) struct Exec {
    /// Replica beside which the command runs [default: the first one that runs]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    index: Option<u32>,
    #[command(flatten)]
    task: Task,
}

#[derive(Args, Debug)]
struct Task {
    /// Set an environment variable: KEY=VALUE, or KEY to copy it from the current environment
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = parse::env)]
    env: Vec<EnvArg>,
    /// Working directory of the command
    #[arg(short, long, value_name = "DIR")]
    workdir: Option<String>,
    /// Do not tell the command that it runs on a terminal
    #[arg(short = 'T', long = "no-tty", alias = "no-TTY")]
    no_tty: bool,
    /// Has no effect: the command always gets standard input
    #[arg(short, long)]
    interactive: bool,
    /// Has no effect: a terminal is recognised
    #[arg(short, long)]
    tty: bool,
    /// Service, and the command
    #[arg(required = true, trailing_var_arg = true, num_args = 1.., value_names = ["SVC", "COMMAND"])]
    words: Vec<String>,
    #[command(flatten)]
    project: LongProjectArgs,
}

impl Run {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        self.execute(choice, outer).map_err(one_off::with_exit_code)
    }

    fn execute(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let entrypoint = self.entrypoint.as_deref().map(parse::words).transpose();
        let entrypoint = entrypoint.map_err(anyhow::Error::msg)?;
        let given = self.task.args(outer);
        let name = given.name()?;
        let found = ProjectNode::find(choice, &name)?;
        if found.is_running() {
            let client = block_on(found.client(&name))?;
            if !block_on(stack::services(&client, &name))?.is_empty() {
                ensure!(
                    given.file.is_empty() && given.options.env_file.is_empty(),
                    "{name} is a deployed stack, so the command would run with its settings and not with those of your files; \
                     to do that, use '-p {name}' without --file and --env-file"
                );
                return block_on(self.run_in_stack(&client, &name, entrypoint));
            }
        }

        let (args, loaded, mut project) = self.task.load(outer)?;
        if self.no_deps {
            let others = project
                .services
                .extract_if(.., |it| it.key != self.task.words[0]);
            project
                .disabled
                .extend(Vec::from_iter(others.map(|it| it.key)));
        }
        let (node, client) = ProjectNode::ensure(choice, &project.name, None)?;
        let (client, owner) = (&client, Owner::new(&args, &loaded, Flavour::Compose));

        block_on(async {
            up::prepare(&node, client, &owner, &loaded, &mut project).await?;
            let service = self.task.service(&project);
            let when = if self.build {
                BuildWhen::Always
            } else {
                BuildWhen::Missing
            };
            let image = image::resolve(
                client,
                &loaded,
                &project,
                service,
                when,
                None,
                &mut Builds::default(),
            )
            .await?;
            directories::create(&project)?;
            let (_, names) = declare::dependencies(client, &project).await?;
            start_dependencies(&node, client, &loaded, &project, service).await?;

            let job = with_own_volumes(service, &loaded, &project);
            let request = self.task.request(&loaded, &job, &image, &names, entrypoint);
            self.task.run(client, request).await
        })
    }

    /// Builds nothing, and starts no other service.
    async fn run_in_stack(
        &self,
        client: &Client,
        stack: &str,
        entrypoint: Option<Vec<String>>,
    ) -> anyhow::Result<()> {
        ensure!(
            !self.build,
            "{stack} is a deployed stack, so the command runs with its image; leave out --build"
        );
        let service = self.task.service_name(stack);
        let mut request = self.task.copy_request(client, stack, &service).await?;
        request.change.settings.entrypoint = entrypoint;

        eprintln!("Using the deployed service {service}");
        self.task.run(client, request).await
    }
}

impl Exec {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        self.execute(choice, outer).map_err(one_off::with_exit_code)
    }

    fn execute(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        ensure!(
            self.task.words.len() > 1,
            "the command is missing: use 'compose exec SVC COMMAND'"
        );
        let project = self.task.args(outer).name()?;
        let node = ProjectNode::find(choice, &project)?;

        block_on(async {
            let client = node.client(&project).await?;
            let (key, service) = (&self.task.words[0], self.task.service_name(&project));
            let not_running =
                || format!("service {key} has no running task: use 'minicloud compose run {key}'");
            let mut tasks = client
                .service_tasks(&service)
                .await
                .with_context(not_running)?;
            tasks.retain(|it| {
                it.current_state == TaskState::Running && it.desired_state == TaskState::Running
            });
            tasks.retain(|it| self.index.is_none_or(|index| it.slot == Some(index)));
            let task = tasks
                .iter()
                .min_by_key(|it| it.slot)
                .with_context(not_running)?;

            let template = client.service(&service).await?.spec.task;
            let name = template.image.name.trim_end_matches(":latest");
            ensure!(
                minicloud_bundled::IMAGES.iter().all(|it| it.name != name),
                "the image {name} has no other programs: connect to it from this machine with 'minicloud proxy', or 'minicloud sql'"
            );
            let has_volumes = template.volumes().next().is_some();
            ensure!(
                !has_volumes || template.settings.share_volumes,
                "service {key} keeps its volumes to itself: set 'share_volumes: true' in its x-minicloud"
            );

            let mut request = self.task.copy_request(&client, &project, &service).await?;
            (
                request.change.settings.entrypoint,
                request.change.settings.beside,
            ) = (Some(Vec::new()), Some(task.id));
            self.task.run(&client, request).await
        })
    }
}

impl Task {
    fn args(&self, outer: &ProjectArgs) -> ProjectArgs {
        ProjectArgs::from(self.project.clone()).within(outer)
    }

    fn service_name(&self, project: &str) -> String {
        format!("{project}_{}", self.words[0].to_lowercase())
    }

    fn load(&self, outer: &ProjectArgs) -> anyhow::Result<(ProjectArgs, Loaded, Project)> {
        let args = self.args(outer);
        let (loaded, project) = args.checked(Wanted {
            services: vec![self.words[0].clone()],
            ..Wanted::default()
        })?;
        Ok((args, loaded, project))
    }

    fn service<'a>(&self, project: &'a Project) -> &'a Service {
        let mut services = project.services.iter();
        services
            .find(|it| it.key == self.words[0])
            .expect("a service that is named is enabled")
    }

    fn is_on_terminal(&self) -> bool {
        !self.no_tty && io::stdin().is_terminal()
    }

    /// The task has neither the ports nor the names of its service, so that no client reaches it.
    fn request(
        &self,
        loaded: &Loaded,
        service: &Service,
        image: &Resolved,
        names: &Names,
        entrypoint: Option<Vec<String>>,
    ) -> CreateService {
        let mut job = service.clone();
        (job.mode, job.restart.condition) = (
            Mode::ReplicatedJob { completions: 1 },
            RestartCondition::None,
        );
        (job.ports, job.routes, job.weight, job.health) = (Vec::new(), Vec::new(), None, None);
        (job.update, job.rollback, job.max_per_node) =
            (Default::default(), Default::default(), None);
        job.networks
            .iter_mut()
            .for_each(|network| network.aliases.clear());
        // The command of the service is meant for its own entrypoint.
        if self.words.len() > 1 || entrypoint.is_some() {
            job.args = self.words[1..].to_vec();
        }
        job.env.extend(self.variables());

        let mut change = job.change();
        change.settings.workdir = self.workdir.clone().or(change.settings.workdir);
        (change.settings.automation, change.settings.idle_timeout_ms) = (Default::default(), None);
        change.settings.entrypoint = entrypoint.or(change.settings.entrypoint);
        CreateService {
            labels: labels(&loaded.name),
            foreground: true,
            console: true,
            change,
            ..declare::request(loaded, &job, image, names)
        }
    }

    /// The node takes the other settings from the service.
    async fn copy_request(
        &self,
        client: &Client,
        project: &str,
        service: &str,
    ) -> anyhow::Result<CreateService> {
        let version = client.version().await?.version;
        ensure!(
            ClusterVersion::of_program(&version) >= Some(ClusterVersion::V0_6),
            "this needs version 0.6 on the node, which has {version}; upgrade or restart it first"
        );

        let mut request = CreateService {
            name: Some(job_name(service)),
            copy_of: Some(service.to_owned()),
            labels: labels(project),
            console: true,
            args: self.words[1..].to_vec(),
            env: self.variables(),
            ..CreateService::default()
        };
        request.change.settings.workdir.clone_from(&self.workdir);
        Ok(request)
    }

    fn variables(&self) -> BTreeMap<String, String> {
        let mut variables = parse::resolve_env(self.env.clone(), |key| std::env::var(key).ok());
        if self.is_on_terminal() {
            variables.insert(TERMINAL_VARIABLE.to_owned(), "1".to_owned());
        }
        variables
    }

    async fn run(&self, client: &Client, request: CreateService) -> anyhow::Result<()> {
        let one_off = OneOff {
            input: if self.is_on_terminal() {
                Input::Terminal
            } else {
                Input::Standard
            },
            escaping: Escaping::unless(false),
            afterwards: Afterwards::RemoveWithVolumes,
        };
        one_off.run(client, request, Signals::listen()?).await
    }
}

/// Returns the service under a new name. As in Docker, it shares no volume without a name with the original.
fn with_own_volumes(service: &Service, loaded: &Loaded, project: &Project) -> Service {
    let mut job = service.clone();
    job.name = job_name(&service.name);

    let unnamed = unnamed_targets(loaded, service);
    let is_of_image = |name: &str| {
        let mut volumes = project.volumes.iter();
        volumes.any(|it| it.name == name && it.labels.contains_key(OF_IMAGE_LABEL))
    };
    for (number, mount) in job.mounts.iter_mut().enumerate() {
        if let MountSource::Volume(name) = &mut mount.source
            && (unnamed.contains(&&mount.target) || is_of_image(name))
        {
            *name = format!("{}-{number}", job.name);
        }
    }
    job
}

/// It leaves room for the number in the name of a volume.
fn job_name(service: &str) -> String {
    let suffix = generated_name("run");
    let room = NAME_CHARS_MAX - suffix.len() - "--00".len();
    format!("{service:.room$}-{suffix}")
}

fn labels(project: &str) -> Labels {
    Labels::from([
        (LABEL.to_owned(), "true".to_owned()),
        (super::labels::ONE_OFF_OF.to_owned(), project.to_owned()),
    ])
}

async fn start_dependencies(
    node: &ProjectNode,
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    service: &Service,
) -> anyhow::Result<()> {
    let mut others = project.clone();
    others.services.retain(|other| other.key != service.key);
    others.disabled.push(service.key.clone());
    if others.services.is_empty() {
        return Ok(());
    }

    Up::start_detached(node, client, loaded, &others, BuildWhen::Missing).await?;
    for need in &service.needs {
        if let Some(other) = others.services.iter().find(|other| other.key == need.key) {
            wait::dependency(client, other, need.condition).await?;
        }
    }
    Ok(())
}
