//! `stack`: deploys the services of a compose file to the cluster. It shares most of its code with
//! `compose`.
mod cancel;
mod deploy;
mod diff;
mod history;
mod ls;
mod rm;
mod rollback;

use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::ServiceSummary;
use minicloud_compose::model::At;
use minicloud_compose::{Flavour, yaml};

use crate::format::list::ListFlags;
use crate::format::tasks::TaskListing;
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::project::check;
use crate::project::load::{ProjectArgs, ProjectOptions, print_warnings};
use crate::project::stack::{NAMESPACE, is_of, services};
use crate::runtime::block_on;
use crate::terminal::output;

#[derive(Subcommand)]
pub(super) enum Stack {
    /// End the running deployment of a stack
    Cancel(cancel::Cancel),
    /// Print the final compose file, after merging and interpolation
    Config(Config),
    /// Deploy a new stack or update an existing one; unchanged services keep running
    #[command(alias = "up")]
    Deploy(deploy::Deploy),
    /// Show what a deployment has changed, or what was changed since the last one
    Diff(diff::Diff),
    /// Show who has deployed what, and with which result
    History(history::History),
    /// List stacks
    #[command(alias = "list")]
    Ls(ls::Ls),
    /// List the tasks in the stack, with their errors
    Ps(Ps),
    /// Remove one or more stacks with their services, networks, secrets, configs and history
    #[command(aliases = ["remove", "down"])]
    Rm(rm::Rm),
    /// Return a stack to an earlier deployment
    Rollback(rollback::Rollback),
    /// List the services in the stack
    Services(Services),
}

#[derive(Args, Debug)]
pub(super) struct Config {
    /// Path to a compose file, or '-' for standard input; can be repeated, later files override
    /// earlier ones
    #[arg(short, long, value_name = "FILE", required = true)]
    compose_file: Vec<std::path::PathBuf>,
}

#[derive(Args, Debug)]
pub(super) struct Ps {
    #[command(flatten)]
    listing: TaskListing,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
}

#[derive(Args, Debug)]
pub(super) struct Services {
    #[command(flatten)]
    listing: ListFlags,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
}

impl Stack {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        match self {
            Stack::Cancel(cancel) => {
                block_on(async { cancel.run(&connect::client(choice).await?).await })
            }
            Stack::Diff(diff) => {
                block_on(async { diff.run(&connect::client(choice).await?).await })
            }
            Stack::History(history) => {
                block_on(async { history.run(&connect::client(choice).await?).await })
            }
            Stack::Rollback(rollback) => {
                block_on(async { rollback.run(&connect::client(choice).await?).await })
            }
            Stack::Config(config) => config.run(),
            Stack::Deploy(deploy) => deploy.run(choice),
            Stack::Ls(ls) => block_on(async { ls.run(&connect::client(choice).await?).await }),
            Stack::Ps(ps) => block_on(async { ps.run(&connect::client(choice).await?).await }),
            Stack::Rm(rm) => block_on(async { rm.run(&connect::client(choice).await?).await }),
            Stack::Services(list) => block_on(async {
                let client = connect::client(choice).await?;
                list.listing.print(existing(&client, &list.stack).await?)
            }),
        }
    }
}

impl Config {
    fn run(self) -> anyhow::Result<()> {
        let args = ProjectArgs {
            file: self.compose_file,
            options: ProjectOptions::default(),
        };
        let mut loaded = args.load()?;

        // Only `stack deploy` needs the image of a build. The tree, which is printed, stays as it is.
        for At { value: service, at } in loaded.compose.services.values_mut() {
            if service.build.is_some() && service.image.is_none() {
                service.image = Some(At {
                    value: "unbuilt".to_owned(),
                    at: at.clone(),
                });
            }
        }

        let project = args.translate(&loaded, Flavour::Stack, Default::default())?;
        print_warnings(&project);
        check::project(&loaded, &project)?;
        output::text(&yaml(&loaded.tree))
    }
}

impl Ps {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        self.listing.check()?;
        let mut tasks = Vec::new();
        for service in existing(client, &self.stack).await? {
            tasks.extend(client.service_tasks(&service.name).await?);
        }
        self.listing.print(tasks)
    }
}

/// The services of the stack. Fails if it has none.
async fn existing(client: &Client, stack: &str) -> anyhow::Result<Vec<ServiceSummary>> {
    let services = services(client, stack).await?;
    if services.is_empty() {
        anyhow::bail!("no such stack: {stack}; see 'minicloud stack ls'");
    }
    Ok(services)
}
