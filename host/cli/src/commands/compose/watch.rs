//! `compose watch`, and the loop behind `compose up --watch`: updates services when their files change.
mod files;
mod rules;

use std::time::{Duration, Instant};

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::Outcome;
use minicloud_compose::{
    Condition, Flavour, Loaded, Project, Service, Source, Wanted, start_order,
};

use super::node::ProjectNode;
use super::up::{self, Up};
use crate::local_node::data_dir::Choice;
use crate::project::builds::Builds;
use crate::project::image::{self, BuildWhen};
use crate::project::load::ProjectArgs;
use crate::project::ownership::Owner;
use crate::project::wait::ProgressTimeout;
use crate::project::{declare, wait};
use crate::runtime::block_on;
use crate::terminal::interrupt::interrupted;
use crate::terminal::output::{print_error, warn};
use files::Watched;
use rules::Action;

/// A reload fails if its service makes no progress for this time.
const RELOAD_PROGRESS_TIMEOUT: Duration = Duration::from_secs(60);
/// The interval at which `compose watch` asks a node that has stopped answering.
const RELOAD_RETRY_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Args, Debug)]
#[command(
    after_help = "The services keep running after Ctrl-C. 'compose up --watch' also shows their output."
)]
pub(super) struct Watch {
    /// Don't build and start the services first
    #[arg(long)]
    no_up: bool,
    /// Services to watch, with their dependencies [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

/// Knows the files of a project as they were when it was created.
pub(super) struct Watcher(Watched);

impl Watch {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let args = self.project.within(outer);
        let (loaded, mut project) = args.checked(Wanted {
            services: self.services.clone(),
            ..Wanted::default()
        })?;
        let watcher = Watcher::new(&loaded, &mut project)?;

        let (node, client) = if self.no_up {
            let node = ProjectNode::find(choice, &project.name)?;
            let client = block_on(node.client(&project.name))?;
            (node, client)
        } else {
            ProjectNode::ensure(choice, &project.name, None)?
        };

        let watching = async {
            let owner = Owner::new(&args, &loaded, Flavour::Compose);
            up::prepare(&node, &client, &owner, &loaded, &mut project).await?;
            if !self.no_up {
                Up::start_detached(&node, &client, &loaded, &project, BuildWhen::Always).await?;
            }
            watcher.run(&client, &loaded, &project).await
        };
        block_on(async {
            tokio::select! {
                result = watching => result,
                () = interrupted() => Ok(()),
            }
        })
    }
}

impl Watcher {
    /// Also lets an update replace all tasks of a service at once, unless the file says otherwise.
    pub(super) fn new(loaded: &Loaded, project: &mut Project) -> anyhow::Result<Watcher> {
        for service in &mut project.services {
            if matches!(service.source, Source::Build(_)) && !service.is_job() {
                service.update.parallelism.get_or_insert(0);
            }
        }

        let rules = rules::of(loaded, project)?;
        if rules.is_empty() {
            bail!("nothing to watch: no service has a 'build' or a 'develop.watch' section");
        }
        Ok(Watcher(Watched::new(rules)?))
    }

    /// Runs until it is dropped. A service whose build or start fails keeps its old tasks.
    pub(super) async fn run(
        mut self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
    ) -> anyhow::Result<()> {
        let order = start_order(&project.services)?.concat();
        let conditions = wait::conditions(project);
        eprintln!("Watching for changes; press Ctrl-C to stop");

        // The services that wait for one that has failed keep their changes until it is mended.
        let mut changes = rules::Changes::new();
        loop {
            self.0.wait_for(&mut changes).await;
            let mut failed = Vec::new();
            for service in &order {
                let Some(action) = changes.get(&service.key).copied() else {
                    continue;
                };
                if service.needs.iter().any(|need| failed.contains(&&need.key)) {
                    failed.push(&service.key);
                    continue;
                }

                changes.remove(&service.key);
                let mut awaited = conditions.get(service.key.as_str()).into_iter().flatten();
                let ends = service.is_job() || awaited.any(|until| *until == Condition::Completed);
                let reload = Reload {
                    client,
                    loaded,
                    project,
                    service,
                    ends,
                };
                if let Err(error) = reload.run_when_reachable(action).await {
                    print_error(&error);
                    failed.push(&service.key);

                    // No service may pass a migration that has failed, so each round tries it again.
                    if ends {
                        let again = Action {
                            restart: true,
                            ..action
                        };
                        changes.insert(service.key.clone(), again);
                    }
                }
            }
        }
    }
}

/// One update of one service.
struct Reload<'a> {
    client: &'a Client,
    loaded: &'a Loaded,
    project: &'a Project,
    service: &'a Service,
    /// Whether its tasks run to completion.
    ends: bool,
}

impl Reload<'_> {
    /// Keeps a change that was saved while the node is down, until the node is back.
    async fn run_when_reachable(&self, action: Action) -> anyhow::Result<()> {
        let is_down = async || {
            let info = self.client.info().await;
            info.is_err_and(|error| error.kind().is_none())
        };

        loop {
            match self.run(action).await {
                Err(error) if is_down().await => print_error(&error),
                result => return result,
            }

            eprintln!("Service {}  waiting for the node", self.service.key);
            while is_down().await {
                tokio::time::sleep(RELOAD_RETRY_INTERVAL).await;
            }
        }
    }

    async fn run(&self, action: Action) -> anyhow::Result<()> {
        let Reload {
            client,
            loaded,
            project,
            service,
            ..
        } = *self;
        let (began, key) = (Instant::now(), &service.key);

        if let (Action { rebuild: true, .. }, Source::Build(source)) = (action, &service.source) {
            eprintln!("Service {key}  building");
            let (name, options) = (
                image::name(project, service),
                image::options(loaded, service, source),
            );
            if let Err(error) = Builds::default()
                .build_quietly(client, &name, source, &options)
                .await
                .map(drop)
            {
                bail!("service {key} keeps its old version: {error:#}");
            }
        }

        let image = image::resolve_unbuilt(client, loaded, project, service).await?;
        let (names, _) = crate::project::files::declare(client, project).await?;
        let declared = declare::service(client, loaded, service, &image, &names).await?;
        warn(&declared.warnings);

        if declared.outcome == Outcome::Unchanged {
            if !action.restart {
                eprintln!("Service {key}  unchanged");
                return Ok(());
            }
            declare::restart(client, &service.name).await?;
        }

        let timeout = ProgressTimeout(RELOAD_PROGRESS_TIMEOUT);
        if self.ends {
            wait::service(client, &service.name, Condition::Completed).await?;
        } else if let Err(error) = wait::updated(client, &service.name, timeout).await {
            wait::roll_back(client, &service.name).await?;
            bail!("service {key} keeps its old version: {error:#}");
        }

        let seconds = began.elapsed().as_secs_f64();
        eprintln!("Service {key}  updated in {seconds:.2} s");
        Ok(())
    }
}
