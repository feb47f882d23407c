//! `deploy`: builds the application of a compose file, and runs it on the cluster as a stack.
mod difference;
mod preview;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_compose::{Flavour, Loaded, Project, Wanted};
use minicloud_core::deployment::DeploymentKind;
use minicloud_core::spec::RestartCondition;

use crate::flags::parse;
use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, PROJECT_MARKER};
use crate::project::deployment::{Submission, awaited, follow};
use crate::project::load::{ProjectArgs, print_warnings};
use crate::project::ownership::Owner;
use crate::project::{check, data, networks, routes, scrub, stack, survey};
use crate::rollout::ports;
use crate::runtime::block_on;
use crate::terminal::output::{self, say, warn};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud deploy
  minicloud deploy --dry-run
  minicloud deploy --preview pr-42 --with-data
  minicloud deploy -p staging -f compose.yml -f staging.yml

Without -f, compose.production.yml is added to the compose file, and compose.override.yml is not.
If a service fails, all services return to their previous versions. The cluster completes
the deployment even if this command ends.")]
pub(super) struct Deploy {
    /// Build, and show what would change, but change nothing
    #[arg(long)]
    dry_run: bool,
    /// Run new migrations without a snapshot of the volumes that they can change
    #[arg(long)]
    no_snapshot: bool,
    /// Remove services that are no longer in the compose file
    #[arg(long)]
    prune: bool,
    /// Fail if a service makes no progress within this time; a job that runs may take longer [default: 2m, or
    /// 20m while a node fetches or compiles an image]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    timeout: Option<u64>,
    #[command(flatten)]
    preview: preview::PreviewFlags,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Deploy {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        if let Some(name) = &self.preview.preview {
            minicloud_core::preview::check_name(name).map_err(anyhow::Error::msg)?;
            return block_on(async {
                self.deploy_preview(&connect_to_cluster(choice).await?, name)
                    .await
            });
        }

        let mut loaded = self.project.load_for_production()?;
        loaded.share_builds();
        let wanted = Wanted {
            builds_stack: true,
            profiles: vec![scrub::PROFILE.to_owned()],
            ..Wanted::default()
        };
        let mut project = self.project.translate(&loaded, Flavour::Stack, wanted)?;
        let_awaited_services_end(&loaded, &mut project);
        print_warnings(&project);
        check::project(&loaded, &project)?;
        scrub::check(&loaded, &project)?;
        if scrub::without(&loaded, &project).services.is_empty() {
            bail!("project {} has no services to deploy", project.name);
        }

        block_on(async {
            let client = connect_to_cluster(choice).await?;
            networks::check_unchanged(&client, &project).await?;
            survey::for_cluster(&client, &loaded, &mut project).await?;
            let owner = Owner::new(&self.project, &loaded, Flavour::Stack);
            owner.claim(&client, &mut project).await?;
            warn(&data::warnings(&client, &owner, &project).await?);

            let orphans = stack::orphans(&client, &project).await?;
            let (removed, kept) = orphans.split_at(if self.prune { orphans.len() } else { 0 });
            if !kept.is_empty() {
                let kept = kept.join(", ");
                eprintln!("warning: the file no longer has {kept}; remove them with --prune");
            }

            let running = scrub::without(&loaded, &project);
            if self.dry_run {
                return difference::print(&client, &loaded, &running, removed).await;
            }
            owner.release_external_files(&client).await?;

            let submission = Submission {
                client: &client,
                loaded: &loaded,
                project: &project,
                owner: &owner,
                kind: DeploymentKind::Deploy,
                prune: self.prune,
                no_snapshot: self.no_snapshot,
                timeout_ms: self.timeout,
            };
            let started = submission
                .start(|object| output::text(&format!("{object}  created\n")))
                .await?;
            follow::check(&follow::until_end(&client, started, follow::show).await?)?;
            report(&client, &running).await
        })
    }
}

async fn connect_to_cluster(choice: &Choice) -> anyhow::Result<Client> {
    let client = connect::client(choice).await?;
    if !choice.is_given() && client.data_dir().join(PROJECT_MARKER).exists() {
        bail!("only a node for development runs here; create a cluster with 'minicloud init'");
    }
    Ok(client)
}

/// In a stack, a service for whose completion others wait would by default start again after each completion.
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
