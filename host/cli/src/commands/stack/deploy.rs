//! `stack deploy`: creates or updates the services of a stack.

use std::path::PathBuf;

use anyhow::ensure;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::DeploymentSummary;
use minicloud_compose::{Flavour, Project, Wanted};
use minicloud_core::deployment::{DeploymentKind, StepAction};

use crate::flags::parse;
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::project::declare::Created;
use crate::project::deployment::{Submission, follow};
use crate::project::load::{ProjectArgs, ProjectOptions, print_warnings};
use crate::project::ownership::Owner;
use crate::project::{check, data, routes, scrub, survey};
use crate::rollout::ports;
use crate::runtime::block_on;
use crate::terminal::output::{print_error, say, warn};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud stack deploy -c compose.yml shop
  minicloud stack deploy -c compose.yml -c production.yml --prune shop")]
pub(crate) struct Deploy {
    /// Path to a compose file, or '-' for standard input; can be repeated, later files override
    /// earlier ones
    #[arg(short, long, value_name = "FILE", required = true)]
    compose_file: Vec<PathBuf>,
    /// Remove services that are no longer in the compose file
    #[arg(long)]
    prune: bool,
    /// Exit immediately instead of waiting for the services to converge
    #[arg(short, long)]
    detach: bool,
    /// Suppress progress output
    #[arg(short, long)]
    quiet: bool,
    /// Fail if a service makes no progress within this time [default: 1m, or 20m while a node fetches or
    /// compiles an image]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    timeout: Option<u64>,
    /// Accepted for compatibility with Docker; images are always resolved to their digest
    #[arg(long, hide = true)]
    resolve_image: Option<String>,
    /// Accepted for compatibility with Docker; it has no effect
    #[arg(long, hide = true)]
    with_registry_auth: bool,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
}

impl Deploy {
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let args = ProjectArgs {
            file: self.compose_file.clone(),
            options: ProjectOptions {
                project_name: Some(self.stack.clone()),
                ..ProjectOptions::default()
            },
        };
        let loaded = args.load()?;
        let wanted = Wanted {
            profiles: vec![scrub::PROFILE.to_owned()],
            ..Wanted::default()
        };
        let mut project = args.translate(&loaded, Flavour::Stack, wanted)?;
        scrub::check(&loaded, &project)?;
        print_warnings(&project);
        check::project(&loaded, &project)?;

        block_on(async {
            let client = connect::client(choice).await?;
            survey::for_cluster(&client, &loaded, &mut project).await?;
            let owner = Owner::new(&args, &loaded, Flavour::Stack);
            owner.claim(&client, &mut project).await?;
            warn(&data::warnings(&client, &owner, &project).await?);
            owner.release_external_files(&client).await?;

            let submission = Submission {
                client: &client,
                loaded: &loaded,
                project: &project,
                owner: &owner,
                kind: if self.detach {
                    DeploymentKind::Detached
                } else {
                    DeploymentKind::StackDeploy
                },
                prune: self.prune,
                no_snapshot: true,
                timeout_ms: self.timeout,
            };
            self.deploy(submission).await?;

            if !self.detach {
                self.print(format!("verify: Stack {} converged", self.stack))?;
            }
            anyhow::Ok(())
        })
    }

    async fn deploy(&self, submission: Submission<'_>) -> anyhow::Result<()> {
        let started = submission
            .start(|object| self.print_created(object))
            .await?;
        if self.detach && !started.state.has_ended() {
            return self.show(&DeploymentSummary::default(), &started);
        }

        let (client, project) = (
            submission.client,
            &scrub::without(submission.loaded, submission.project),
        );
        let ended = follow::until_end(client, started, |old, new| self.show(old, new)).await?;
        let failures = ended.failure.unwrap_or_default().causes;
        self.report(client, project, &failures).await
    }

    fn show(&self, old: &DeploymentSummary, new: &DeploymentSummary) -> anyhow::Result<()> {
        for (service, action) in follow::reached(old, new) {
            let (name, id) = (&service.name, service.id.unwrap_or_default());
            self.print(match action {
                StepAction::Removed => format!("Removing service {name}"),
                StepAction::Created => format!("Creating service {name} (id: {id})"),
                StepAction::Unchanged => format!("Unchanged: service {name} (id: {id})"),
                _ => format!("Updating service {name} (id: {id})"),
            })?;
        }
        for (kind, name) in &new.removed_files {
            self.print(format!("Removing {kind} {name}"))?;
        }
        Ok(())
    }

    /// Prints where the stack answers. Fails if there are failures.
    async fn report(
        &self,
        client: &Client,
        project: &Project,
        failures: &[String],
    ) -> anyhow::Result<()> {
        if !self.detach {
            for service in project.services.iter().filter(|own| !own.ports.is_empty()) {
                warn(
                    &ports::closed(client, &service.name)
                        .await
                        .unwrap_or_default(),
                );
            }
            for (service, url) in routes::check(client, project).await {
                self.print(format!("Service {} answers at {url}", service.name))?;
            }
        }

        for failure in failures {
            print_error(failure);
        }
        ensure!(
            failures.is_empty(),
            "stack {} has not converged: {} of its services failed; see 'minicloud stack ps {0}'",
            self.stack,
            failures.len()
        );
        Ok(())
    }

    fn print_created(&self, object: Created) -> anyhow::Result<()> {
        self.print(match object {
            Created::Network(name) => format!("Creating network {name}"),
            Created::Volume(name) => format!("Creating volume {name}"),
            Created::File(file) => format!("Creating {} {}", file.kind, file.name),
        })
    }

    /// Prints a line, unless `--quiet` is set.
    fn print(&self, line: String) -> anyhow::Result<()> {
        if !self.quiet {
            say!("{line}");
        }
        Ok(())
    }
}
