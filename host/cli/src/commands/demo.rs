//! `minicloud demo`: runs DockerCoins on its own cluster, whose nodes are real processes on this
//! machine.
//!
//! The demo has a directory of its own. Everything in it is removed when the demo is stopped.
mod bottleneck;
mod deploy;
mod hints;
mod live;
mod machine;
mod nodes;

use std::io::IsTerminal;
use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;

use crate::format::render::dashboard::{local_origin, login_link};
use crate::local_node::data_dir::{Choice, program};
use crate::runtime::block_on;
use crate::terminal::interrupt::Signals;
use crate::terminal::output::say;
use nodes::DemoNodes;

/// Published port of the web page of DockerCoins.
const PAGE_PORT: u16 = 8000;
const RNG_PORT: u16 = 8001;
const HASHER_PORT: u16 = 8002;
/// Maximum number of nodes.
const NODES_MAX: u8 = 9;

#[derive(Args)]
pub(super) struct Demo {
    /// Number of nodes, all of which are managers
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u8).range(1..=i64::from(NODES_MAX)))]
    nodes: u8,
    /// Number of tasks of the worker service
    #[arg(long, default_value_t = 1)]
    workers: u32,
    /// Run the demo in the background; stop it with 'minicloud demo --stop'
    #[arg(long, num_args = 0..=1, require_equals = true, default_missing_value = "true", default_value_t = false, action = clap::ArgAction::Set)]
    detach: bool,
    /// Stop a running demo and remove it
    #[arg(long, conflicts_with_all = ["nodes", "workers", "detach"])]
    stop: bool,
}

impl Demo {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let folder = choice.given_or(default_folder)?;
        if self.stop {
            return stop(&folder);
        }
        check_folder(&folder)?;

        let places = machine::places(self.nodes)?;
        machine::check(&places)?;
        say!("Starting the nodes and DockerCoins ...");
        let nodes = DemoNodes::start(&folder, &places)?;

        let after = block_on(self.run_until_signal(&nodes));
        if let Ok(After::Keep) = after {
            nodes.keep();
            return Ok(());
        }

        // If another command has stopped the nodes, failed requests are no error.
        if nodes.remove() {
            after?;
        }
        say!("The demo is stopped and removed.");
        Ok(())
    }

    async fn run_until_signal(&self, nodes: &DemoNodes) -> anyhow::Result<After> {
        let mut signals = Signals::listen()?;
        tokio::select! {
            after = self.run_on(nodes) => after,
            _ = signals.next() => Ok(After::Remove),
        }
    }

    async fn run_on(&self, nodes: &DemoNodes) -> anyhow::Result<After> {
        deploy::dockercoins(nodes, self.workers).await?;
        let view = match self.workers {
            0 => live::View::default(),
            _ => live::first_speed(nodes).await,
        };

        say!("\nDockerCoins is running: {}", nodes.page());
        print_dashboard(nodes).await?;
        hints::print(nodes).await?;
        if self.detach {
            say!(
                "\nTo stop the demo, run:\n  {} demo{} --stop",
                program(),
                nodes.flag()
            );
            return Ok(After::Keep);
        }

        say!("\nPress Ctrl-C to stop and remove the demo.\n");
        live::show(nodes, view, std::io::stdout().is_terminal()).await?;
        Ok(After::Remove)
    }
}

/// What to do with the nodes when the command ends.
enum After {
    Keep,
    Remove,
}

async fn print_dashboard(nodes: &DemoNodes) -> anyhow::Result<()> {
    let client = nodes.client().await?;
    if let Some(origin) = local_origin(&client.info().await?) {
        let code = client.create_dashboard_login().await?.code;
        say!("The dashboard:          {}", login_link(&origin, &code));
    }
    say!("");
    Ok(())
}

/// The default directory of the demo. Each user has one, so that `--stop` needs no argument.
fn default_folder() -> anyhow::Result<PathBuf> {
    Ok(std::env::temp_dir().join(format!(
        "minicloud-demo-{}",
        rustix::process::geteuid().as_raw()
    )))
}

/// Fails if a demo is already running in `folder`, or if it contains other files.
fn check_folder(folder: &Path) -> anyhow::Result<()> {
    if nodes::any_lives(folder) {
        bail!(
            "a demo is already running in {}; stop it with '{} demo --stop'",
            folder.display(),
            program()
        );
    }

    if folder.exists() && !nodes::is_demo(folder) && !nodes::is_empty(folder) {
        bail!(
            "the directory {} contains other files; choose another directory with --data-dir",
            folder.display()
        );
    }
    Ok(())
}

fn stop(folder: &Path) -> anyhow::Result<()> {
    if !nodes::is_demo(folder) {
        bail!(
            "no demo in {}; start one with 'minicloud demo'",
            folder.display()
        );
    }
    nodes::remove(folder);
    say!("The demo is stopped and removed.");
    Ok(())
}
