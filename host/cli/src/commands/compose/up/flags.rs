//! The flags of `compose up`.
use std::net::IpAddr;

use clap::{Args, ValueEnum};
use minicloud_compose::Pull;

use crate::flags::{address, parse};
use crate::project::load::ProjectArgs;

#[derive(Args, Debug, Default)]
#[command(after_help = "Examples:
  minicloud compose up
  minicloud compose up --watch
  minicloud compose up -d --build --scale worker=10
  minicloud compose up -f compose.yml -f production.yml -p shop web")]
pub(crate) struct Up {
    /// Detached mode: run the services in the background
    #[arg(short, long)]
    pub detach: bool,
    /// Build images before starting the services, even if they exist
    #[arg(long, conflicts_with = "no_build")]
    pub build: bool,
    /// Don't build images, even if they are missing
    #[arg(long)]
    pub no_build: bool,
    /// Pull policy; overrides the one in the file
    #[arg(long, value_name = "POLICY", value_enum)]
    pub pull: Option<PullPolicy>,
    /// Scale SVC to N tasks; overrides the number in the file
    #[arg(long, value_name = "SVC=N", value_parser = parse::scale)]
    pub scale: Vec<(String, u32)>,
    /// Recreate all tasks, even if nothing has changed
    #[arg(long)]
    pub force_recreate: bool,
    /// Remove services that are not in the file
    #[arg(long)]
    pub remove_orphans: bool,
    /// Wait until the services are running, then exit like --detach
    #[arg(long, hide = true)]
    pub wait: bool,
    /// Rebuild and update services when their files change
    #[arg(short, long, conflicts_with_all = ["detach", "wait", "no_build"])]
    pub watch: bool,
    /// Show timestamps
    #[arg(long)]
    pub timestamps: bool,
    /// Produce monochrome output
    #[arg(long)]
    pub no_color: bool,
    /// Don't print the names of the tasks in front of their output
    #[arg(long)]
    pub no_log_prefix: bool,
    /// IP address of the node that is started for the project, and of its published ports [default:
    /// 127.0.0.1]
    #[arg(long, value_name = "IP", value_parser = address::local_ip)]
    pub address: Option<IpAddr>,
    /// Services to start, with their dependencies [default: all]
    #[arg(value_name = "SVC")]
    pub services: Vec<String>,
    #[command(flatten)]
    pub project: ProjectArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum PullPolicy {
    /// Pull images every time
    Always,
    /// Pull images that the node does not have
    Missing,
    /// Never pull images
    Never,
}

impl From<PullPolicy> for Pull {
    fn from(policy: PullPolicy) -> Self {
        match policy {
            PullPolicy::Always => Pull::Always,
            PullPolicy::Missing => Pull::Missing,
            PullPolicy::Never => Pull::Never,
        }
    }
}
