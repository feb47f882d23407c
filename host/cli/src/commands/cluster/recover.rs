//! `minicloud recover`: continues a cluster that has lost too many managers for good.
use std::path::Path;
use std::process::Command;

use anyhow::{Context, bail};
use clap::Args;
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::member;
use minicloud_node::worker::program::{Program, Programs};
use minicloud_node_base::env::Env;

use crate::local_node::connect::holds_node;
use crate::local_node::data_dir::{self, Choice, program};
use crate::local_node::not_running;
use crate::local_node::service::become_owner;
use crate::local_node::stop::is_running;
use crate::runtime::block_on;
use crate::terminal::output::say;

#[derive(Args)]
#[command(after_help = "\
Stop the node first. It keeps every change that it has received, and the workers follow it with their \
tasks. The other managers must never run again with their old data: remove their data directories, \
and join them as new nodes.")]
pub(crate) struct Recover {
    /// Make this manager the only one; the others must be lost for good
    #[arg(long, required = true)]
    force_new_cluster: bool,
}

impl Recover {
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        if !self.force_new_cluster {
            bail!("'minicloud recover' does nothing without --force-new-cluster");
        }
        let folder = choice.for_new()?;
        let command = format!("{}{}", program(), data_dir::flag(&folder));
        if is_running(&folder) {
            bail!("the node is running; stop it first with '{command} stop'");
        }
        if !holds_node(&folder) {
            bail!(not_running(&folder));
        }

        become_owner(&folder)?;
        let node = match Programs::of(&folder).chosen(env!("CARGO_PKG_VERSION")) {
            Some(newer) => {
                recover_with(&newer, &folder)?;
                DataDir::lock(&folder)?.node()?
            }
            None => block_on(member::force_new_cluster(
                &Env::real(),
                &DataDir::lock(&folder)?,
            ))
            .context("cannot recover the cluster")?,
        }
        .node;
        say!("Node {node} is now the only manager. Start it with '{command} start'.");
        Ok(())
    }
}

/// After an upgrade, only the program in the data directory knows all that the node has stored.
fn recover_with(newer: &Program, folder: &Path) -> anyhow::Result<()> {
    let file = newer.file();
    if !newer.is_own() {
        bail!(
            "an upgrade has left the newer program {}, which other users can change; run this as the owner of that file, or install its version",
            file.display()
        );
    }

    let mut command = Command::new(&file);
    command.arg("--data-dir").arg(folder);
    let output = command.args(["recover", "--force-new-cluster"]).output();
    let output = output.with_context(|| format!("cannot run {}", file.display()))?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        let reason = errors
            .lines()
            .last()
            .map(|line| line.trim_start_matches("error: ").to_owned());
        bail!(reason.unwrap_or_else(|| format!(
            "{} has ended with {}",
            file.display(),
            output.status
        )));
    }
    Ok(())
}
