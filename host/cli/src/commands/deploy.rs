//! `deploy`: builds the application of a compose file, and runs it on the cluster as a stack.
mod difference;
mod undo;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_client::types::Outcome;
use minicloud_compose::{Condition, Flavour, Loaded, Project, Service, Wanted, start_order};
use minicloud_core::spec::{RestartCondition, TaskTemplate, UpdateState};

use crate::flags::parse;
use crate::flags::service::WaitFlags;
use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, PROJECT_MARKER};
use crate::project::declare;
use crate::project::files::{self, Names, title};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::load::{ProjectArgs, print_warnings};
use crate::project::ownership::Owner;
use crate::project::wait::ProgressTimeout;
use crate::project::{check, data, routes, stack, wait};
use crate::rollout::ports;
use crate::rollout::progress::{self, Goal};
use crate::runtime::block_on;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::{say, warn};
use undo::Undo;

/// The default of `deploy --timeout`.
const DEPLOY_PROGRESS_TIMEOUT: Duration = Duration::from_secs(120);

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud deploy
  minicloud deploy --dry-run
  minicloud deploy -p staging -f compose.yml -f staging.yml

Without -f, compose.production.yml is added to the compose file, and compose.override.yml is not.
If a service fails, all services return to their previous versions.")]
pub struct Deploy {
    /// Build, and show what would change, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Remove services that are no longer in the compose file
    #[arg(long)]
    prune: bool,
    /// Fail if a service makes no progress within this time; a job that runs may take longer [default: 2m, or
    /// 20m while a node fetches or compiles an image]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    timeout: Option<u64>,
    #[command(flatten)]
    project: ProjectArgs,
}

/// A deployment whose images, networks, volumes and files exist.
struct Rollout<'a> {
    client: &'a Client,
    loaded: &'a Loaded,
    project: &'a Project,
    images: BTreeMap<String, Resolved>,
    names: Names,
    progress_timeout: ProgressTimeout,
}

impl Deploy {
    pub fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let loaded = self.project.load_for_production()?;
        let wanted = Wanted {
            builds_stack: true,
            ..Wanted::default()
        };
        let mut project = self.project.translate(&loaded, Flavour::Stack, wanted)?;
        let_awaited_services_end(&loaded, &mut project);
        print_warnings(&project);
        check::project(&loaded, &project)?;
        if project.services.is_empty() {
            bail!("project {} has no services to deploy", project.name);
        }

        block_on(async {
            let client = connect::client(choice).await?;
            if !choice.is_given() && client.data_dir().join(PROJECT_MARKER).exists() {
                bail!(
                    "only a node for development runs here; create a cluster with 'minicloud init'"
                );
            }

            let owner = Owner::new(&self.project, &loaded, Flavour::Stack);
            owner.claim(&client, &mut project).await?;
            warn(&data::warnings(&client, &owner, &project).await?);

            let orphans = stack::orphans(&client, &project).await?;
            let (removed, kept) = orphans.split_at(if self.prune { orphans.len() } else { 0 });
            if !kept.is_empty() {
                let kept = kept.join(", ");
                eprintln!("warning: the file no longer has {kept}; remove them with --prune");
            }

            if self.dry_run {
                return difference::print(&client, &loaded, &project, removed).await;
            }
            owner.release_external_files(&client).await?;
            tokio::select! {
                deployed = self.deploy(&client, &loaded, &project, removed) => deployed,
                () = interrupted() => Err(Interrupted::stack(&project.name).into()),
            }
        })
    }

    async fn deploy(
        &self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        removed: &[String],
    ) -> anyhow::Result<()> {
        let images = image::resolve_all(client, project, BuildWhen::Always, None).await?;
        declare::check(client, loaded, project, &images).await?;

        let (created, names) = declare::dependencies(client, project).await?;
        for object in created {
            say!("{object}  created");
        }

        let rollout = Rollout {
            client,
            loaded,
            project,
            images,
            names,
            progress_timeout: ProgressTimeout::from_flag(self.timeout, DEPLOY_PROGRESS_TIMEOUT),
        };
        let mut undo = Undo::begin(client, project).await?;
        if let Err(error) = rollout.run(&mut undo).await {
            return Err(undo
                .run(client, error, rollout.progress_timeout.usual())
                .await);
        }

        for name in removed {
            client.remove_service(name).await?;
            progress::wait_for_removal(client, name, WaitFlags::QUIET).await?;
            say!("Service {name}  removed");
        }
        let is_own = |labels: &_| stack::is_of(labels, &project.name);
        for file in files::prune(client, is_own, &rollout.names).await? {
            say!("{} {}  removed", title(file.kind), file.name);
        }
        report(client, project).await
    }
}

impl Rollout<'_> {
    /// Updates the services in groups. Each group depends only on earlier ones.
    async fn run(&self, undo: &mut Undo) -> anyhow::Result<()> {
        let awaited = awaited(self.project);
        for group in start_order(&self.project.services)? {
            let mut waits = Vec::new();
            for service in group {
                let is_awaited = awaited.contains(&service.key);
                let ends = service.is_job() || is_awaited;
                self.abandon_update(service).await;
                let before = self.template(service).await;
                let outcome = self.declare(service).await?;
                undo.note(service, outcome, ends);

                // A job such as a migration runs once for each deployment: its database may be another one.
                let repeats = is_awaited && before == self.template(service).await;
                if repeats {
                    declare::restart(self.client, &service.name).await?;
                }

                // The last update of an unchanged service may have been rolled back.
                let (action, goal) = match outcome {
                    Outcome::Created => ("created", Goal::NewVersion),
                    Outcome::Updated => ("updated", Goal::NewVersion),
                    Outcome::Unchanged if repeats => ("runs again", Goal::NewVersion),
                    Outcome::Unchanged => ("unchanged", Goal::ReplicaCount),
                };
                say!("Service {}  {action}", service.name);

                waits.push(async move {
                    match ends {
                        true => {
                            wait::service(self.client, &service.name, Condition::Completed).await
                        }
                        false => {
                            wait::stable(self.client, &service.name, goal, self.progress_timeout)
                                .await
                        }
                    }
                });
            }
            try_join_all(waits).await?;
        }
        Ok(())
    }

    /// Takes back the update that an interrupted deployment has left, so that a rollback does not return to it.
    async fn abandon_update(&self, service: &Service) {
        let current = self.client.service(&service.name).await.ok();
        let state = current.and_then(|current| Some(current.update?.state));
        if matches!(state, Some(UpdateState::Updating | UpdateState::Paused)) {
            // The earlier version may need something that was removed. The new one can still work.
            wait::roll_back(self.client, &service.name).await.ok();
        }
    }

    async fn declare(&self, service: &Service) -> anyhow::Result<Outcome> {
        let image = &self.images[service.key.as_str()];
        let declared =
            declare::service(self.client, self.loaded, service, image, &self.names).await?;
        warn(&declared.warnings);
        Ok(declared.outcome)
    }

    async fn template(&self, service: &Service) -> Option<TaskTemplate> {
        Some(self.client.service(&service.name).await.ok()?.spec.task)
    }
}

/// The keys of the services for whose completion others wait.
fn awaited(project: &Project) -> BTreeSet<String> {
    let needs = project.services.iter().flat_map(|service| &service.needs);
    let completions = needs.filter(|need| need.condition == Condition::Completed);
    completions.map(|need| need.key.clone()).collect()
}

/// In a stack, such a service would by default start again after each completion.
fn let_awaited_services_end(loaded: &Loaded, project: &mut Project) {
    let awaited = awaited(project);
    for service in &mut project.services {
        let model = &loaded.compose.services[&service.key].value;
        let has_policy = model.restart.is_some() || model.deploy.restart_policy.is_some();
        if awaited.contains(&service.key) && !has_policy {
            service.restart.condition = RestartCondition::None;
        }
    }
}

/// Prints the addresses of the application.
async fn report(client: &Client, project: &Project) -> anyhow::Result<()> {
    for service in project.services.iter().filter(|own| !own.ports.is_empty()) {
        warn(&ports::closed(client, &service.name).await?);
        let published = client.service(&service.name).await?.summary.ports;
        let published = crate::format::render::ports(&published);
        say!("Service {}  {published}", service.name);
    }
    for (service, url) in routes::check(client, project).await {
        say!("Service {}  {url}", service.name);
    }
    say!("Deployed {}", project.name);
    Ok(())
}
