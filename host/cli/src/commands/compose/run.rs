//! `compose run` and `compose exec`: run a command once, with the settings of a service.
use std::io::{self, IsTerminal};

use anyhow::{Context, ensure};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::CreateService;
use minicloud_compose::{Flavour, Loaded, Mode, MountSource, Project, Service, Wanted};
use minicloud_core::limits::NAME_CHARS_MAX;
use minicloud_core::spec::RestartCondition;
use minicloud_core::spec::settings::SettingsChange;
use minicloud_core::task::TaskState;

use super::node::ProjectNode;
use super::up::{self, Up};
use crate::flags::parse::{self, EnvArg};
use crate::local_node::data_dir::Choice;
use crate::one_off::{self, Afterwards, Input, LABEL, OneOff, generated_name};
use crate::project::builds::Builds;
use crate::project::files::{self, Names};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::load::{LongProjectArgs, ProjectArgs};
use crate::project::ownership::Owner;
use crate::project::{declare, directories, wait};
use crate::runtime::block_on;
use crate::terminal::interrupt::Signals;
use crate::terminal::output::Escaping;

/// It tells the programs of a task that a person answers their prompts.
const TERMINAL_VARIABLE: &str = "MINICLOUD_TERMINAL";

#[derive(Args, Debug)]
pub struct Run {
    /// Build the image first
    #[arg(long)]
    build: bool,
    /// Do not start the services on which this one depends
    #[arg(long)]
    no_deps: bool,
    /// Has no effect: the task is always removed when it has ended
    #[arg(long)]
    rm: bool,
    /// Replace the entrypoint of the service
    #[arg(long, value_name = "COMMAND")]
    entrypoint: Option<String>,
    #[command(flatten)]
    task: Task,
}

#[derive(Args, Debug)]
pub struct Exec {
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
    pub fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        self.execute(choice, outer).map_err(one_off::with_exit_code)
    }

    fn execute(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let (args, mut loaded, mut project) = self.task.load(outer)?;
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
            up::prepare(&node, client, &owner, &mut loaded, &mut project).await?;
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

            let entrypoint = self.entrypoint.as_deref().map(parse::words).transpose();
            let entrypoint = entrypoint.map_err(anyhow::Error::msg)?;
            let request = self
                .task
                .request(&loaded, service, &image, &names, |settings| {
                    settings.entrypoint = entrypoint.or(settings.entrypoint.take());
                });
            self.task.run(client, request).await
        })
    }
}

impl Exec {
    pub fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        self.execute(choice, outer).map_err(one_off::with_exit_code)
    }

    fn execute(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        ensure!(
            self.task.words.len() > 1,
            "the command is missing: use 'compose exec SVC COMMAND'"
        );
        let (_, loaded, project) = self.task.load(outer)?;
        let node = ProjectNode::find(choice, &project.name)?;

        block_on(async {
            let (client, mut service) = (
                node.client(&project.name).await?,
                self.task.service(&project).clone(),
            );
            let key = &service.key.clone();
            let not_running =
                || format!("service {key} has no running task: use 'minicloud compose run {key}'");
            let mut tasks = client
                .service_tasks(&service.name)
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

            let template = client.service(&service.name).await?.spec.task;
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

            // The file can have changed since the task started.
            service.env = template.env.clone();
            service
                .mounts
                .retain(|it| !matches!(it.source, MountSource::Volume(_)));
            let image = Resolved {
                image: template.image.digest.to_string(),
                name: Some(template.image.name.clone()),
                built: None,
            };
            let names = files::find(&client, &project).await?;
            let mut request = self
                .task
                .request(&loaded, &service, &image, &names, |settings| {
                    settings.share_volumes = has_volumes.then_some(true);
                    (settings.entrypoint, settings.beside) = (Some(Vec::new()), Some(task.id));
                });
            request.mounts = template.mounts.clone();
            request.constraints =
                Vec::from_iter(task.node_id.map(|node| format!("node.id=={node}")));
            self.task.run(&client, request).await
        })
    }
}

impl Task {
    fn load(&self, outer: &ProjectArgs) -> anyhow::Result<(ProjectArgs, Loaded, Project)> {
        let args = ProjectArgs::from(self.project.clone()).within(outer);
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
        adjust: impl FnOnce(&mut SettingsChange),
    ) -> CreateService {
        let mut job = service.clone();
        let suffix = generated_name("run");
        job.name = format!(
            "{:.*}-{suffix}",
            NAME_CHARS_MAX - suffix.len() - 1,
            service.name
        );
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
        if self.words.len() > 1 {
            job.args = self.words[1..].to_vec();
        }
        job.env.extend(parse::resolve_env(self.env.clone(), |key| {
            std::env::var(key).ok()
        }));
        job.env.extend(
            self.is_on_terminal()
                .then(|| (TERMINAL_VARIABLE.to_owned(), "1".to_owned())),
        );

        let mut change = job.change(loaded);
        change.settings.workdir = self.workdir.clone().or(change.settings.workdir);
        (change.settings.automation, change.settings.idle_timeout_ms) = (Default::default(), None);
        adjust(&mut change.settings);
        CreateService {
            labels: [
                (LABEL.to_owned(), "true".to_owned()),
                (super::labels::ONE_OFF_OF.to_owned(), loaded.name.clone()),
            ]
            .into(),
            foreground: true,
            console: true,
            ..declare::request(loaded, &job, image, names).with_change(&change)
        }
    }

    async fn run(&self, client: &Client, request: CreateService) -> anyhow::Result<()> {
        let one_off = OneOff {
            input: if self.is_on_terminal() {
                Input::Terminal
            } else {
                Input::Standard
            },
            escaping: Escaping::unless(false),
            afterwards: Afterwards::Remove,
        };
        one_off.run(client, request, Signals::listen()?).await
    }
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
