//! `minicloud recover`: continues a cluster that has lost too many managers for good.
use anyhow::{Context, bail};
use clap::Args;
use minicloud_node::env::Env;
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::member;

use crate::local_node::connect::{self, holds_node};
use crate::local_node::data_dir::{self, Choice, program};
use crate::local_node::service::become_owner;
use crate::local_node::stop::is_running;
use crate::runtime::block_on;
use crate::terminal::output::say;

#[derive(Args)]
#[command(after_help = "\
Stop the node first. It keeps every change that it has received, and the workers follow it with their \
tasks. The other managers must never run again with their old data: remove their data directories, \
and join them as new nodes.")]
pub struct Recover {
    /// Make this manager the only one; the others must be lost for good
    #[arg(long, required = true)]
    force_new_cluster: bool,
}

impl Recover {
    pub fn run(self, choice: &Choice) -> anyhow::Result<()> {
        if !self.force_new_cluster {
            bail!("'minicloud recover' does nothing without --force-new-cluster");
        }
        let folder = choice.for_new()?;
        let command = format!("{}{}", program(), data_dir::flag(&folder));
        if is_running(&folder) {
            bail!("the node is running; stop it first with '{command} stop'");
        }
        if !holds_node(&folder) {
            bail!(connect::not_running(&folder));
        }

        become_owner(&folder)?;
        let dir = DataDir::lock(&folder)?;
        let node = block_on(member::force_new_cluster(&Env::real(), &dir))
            .context("cannot recover the cluster")?
            .node;
        say!("Node {node} is now the only manager. Start it with '{command} start'.");
        Ok(())
    }
}
