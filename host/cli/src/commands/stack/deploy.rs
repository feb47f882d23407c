//! `stack deploy`: creates or updates the services of a stack.
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use futures::future::{join_all, try_join_all};
use minicloud_client::Client;
use minicloud_client::types::Outcome;
use minicloud_compose::{Flavour, Loaded, Project, Wanted, start_order};

use super::is_of;
use crate::flags::parse;
use crate::flags::service::WaitFlags;
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::project::declare::{self, Created};
use crate::project::files::{self, Names};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::load::{ProjectArgs, ProjectOptions, print_warnings};
use crate::project::ownership::Owner;
use crate::project::wait::ProgressTimeout;
use crate::project::{check, data, routes, stack, wait};
use crate::rollout::{ports, progress};
use crate::runtime::block_on;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::{print_error, say, warn};

/// The default of `stack deploy --timeout`.
const STACK_PROGRESS_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud stack deploy -c compose.yml shop
  minicloud stack deploy -c compose.yml -c production.yml --prune shop")]
pub struct Deploy {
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
    pub fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let args = ProjectArgs {
            file: self.compose_file.clone(),
            options: ProjectOptions {
                project_name: Some(self.stack.clone()),
                ..ProjectOptions::default()
            },
        };
        let loaded = args.load()?;
        let mut project = args.translate(&loaded, Flavour::Stack, Wanted::default())?;
        print_warnings(&project);
        check::project(&loaded, &project)?;

        block_on(async {
            let client = connect::client(choice).await?;
            let owner = Owner::new(&args, &loaded, Flavour::Stack);
            owner.claim(&client, &mut project).await?;
            warn(&data::warnings(&client, &owner, &project).await?);
            owner.release_external_files(&client).await?;
            tokio::select! {
                deployed = self.deploy(&client, &loaded, &project) => deployed,
                () = interrupted() => Err(Interrupted::stack(&self.stack).into()),
            }
        })
    }

    async fn deploy(
        &self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
    ) -> anyhow::Result<()> {
        let images = image::resolve_all(client, project, BuildWhen::Never, None).await?;
        declare::check(client, loaded, project, &images).await?;

        let (created, names) = declare::dependencies(client, project).await?;
        for object in created {
            match object {
                Created::Network(name) => self.print(format!("Creating network {name}"))?,
                Created::Volume(name) => self.print(format!("Creating volume {name}"))?,
                Created::File(file) => {
                    self.print(format!("Creating {} {}", file.kind, file.name))?
                }
            }
        }
        if self.prune {
            self.remove_orphans(client, project).await?;
        }

        let failures = self
            .deploy_services(client, loaded, project, &images, &names)
            .await?;
        if !self.detach {
            for service in &project.services {
                if !service.ports.is_empty() {
                    let closed = ports::closed(client, &service.name).await;
                    warn(&closed.unwrap_or_default());
                }
            }
            for (service, url) in routes::check(client, project).await {
                self.print(format!("Service {} answers at {url}", service.name))?;
            }
        }

        if !failures.is_empty() {
            for error in &failures {
                print_error(error);
            }
            bail!(
                "stack {} has not converged: {} of its services failed; see 'minicloud stack ps {0}'",
                self.stack,
                failures.len()
            );
        }

        for file in files::prune(client, |labels| is_of(labels, &self.stack), &names).await? {
            self.print(format!("Removing {} {}", file.kind, file.name))?;
        }
        if !self.detach {
            self.print(format!("verify: Stack {} converged", self.stack))?;
        }
        Ok(())
    }

    /// Deploys the services in groups: each group depends only on earlier ones. Stops after a group
    /// with failures, and returns them.
    async fn deploy_services(
        &self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        images: &BTreeMap<String, Resolved>,
        names: &Names,
    ) -> anyhow::Result<Vec<anyhow::Error>> {
        let progress_timeout = ProgressTimeout::from_flag(self.timeout, STACK_PROGRESS_TIMEOUT);

        for group in start_order(&project.services)? {
            let declarations = group.iter().map(async |service| {
                let image = &images[service.key.as_str()];
                let declared = declare::service(client, loaded, service, image, names).await?;
                warn(&declared.warnings);

                let action = match declared.outcome {
                    Outcome::Created => "Creating",
                    Outcome::Updated => "Updating",
                    Outcome::Unchanged => "Unchanged:",
                };
                self.print(format!(
                    "{action} service {} (id: {})",
                    service.name, declared.id
                ))
            });
            try_join_all(declarations).await?;

            if self.detach {
                continue;
            }
            let waits = group
                .iter()
                .map(|service| wait::converged(client, &service.name, progress_timeout));
            let results = join_all(waits).await;
            let failures: Vec<_> = results.into_iter().filter_map(Result::err).collect();
            if !failures.is_empty() {
                return Ok(failures);
            }
        }
        Ok(Vec::new())
    }

    /// Prints a line, unless `--quiet` is set.
    fn print(&self, line: String) -> anyhow::Result<()> {
        if !self.quiet {
            say!("{line}");
        }
        Ok(())
    }

    /// Removes the services of the stack that are not in the compose file.
    async fn remove_orphans(&self, client: &Client, project: &Project) -> anyhow::Result<()> {
        for name in stack::orphans(client, project).await? {
            client.remove_service(&name).await?;
            progress::wait_for_removal(client, &name, WaitFlags::QUIET).await?;
            self.print(format!("Removing service {name}"))?;
        }
        Ok(())
    }
}
