//! `compose`: runs the services of a compose file on one node. If no node runs, it starts one.
//!
//! The module `project` loads the file and creates the services. `stack` uses it too.
mod build;
mod check;
mod config;
mod down;
mod external;
mod labels;
mod lifecycle;
mod logs;
mod node;
mod ps;
mod remaining;
mod run;
mod top;
mod up;
mod urls;
mod watch;

use clap::{Args, Subcommand};

use crate::local_node::data_dir::Choice;
use crate::project::load::ProjectArgs;

const EXAMPLES: &str = "\
Examples:
  minicloud compose up           run the compose.yml here; Ctrl-C stops it
  minicloud compose up -d --scale worker=10
  minicloud compose logs -f worker
  minicloud compose down -v

If no node runs, 'up' starts one for this project, and 'down' stops it again.";

#[derive(Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct Compose {
    #[command(flatten)]
    project: ProjectArgs,
    #[command(subcommand)]
    command: Subcommands,
}

#[derive(Subcommand)]
enum Subcommands {
    /// Build or rebuild services
    Build(build::Build),
    /// List everything that stands in the way of the project; this needs no node
    Check(check::Check),
    /// Print the final compose file, after merging and interpolation
    Config(config::Config),
    /// Stop and remove services and networks, and the node that was started for them
    Down(down::Down),
    /// Run a command beside a running task, with its files and variables
    Exec(run::Exec),
    /// View output from services
    Logs(logs::Logs),
    /// List tasks
    Ps(ps::Ps),
    /// Pull service images
    Pull(build::Pull),
    /// Restart services
    Restart(lifecycle::Restart),
    /// Run a command once, in a new task of a service
    Run(run::Run),
    /// Start stopped services
    Start(lifecycle::Start),
    /// Stop services without removing them
    Stop(lifecycle::Stop),
    /// Show the resource usage of tasks
    Top(top::Top),
    /// Create and start services
    Up(Box<up::Up>),
    /// Start services, and rebuild and update them when their files change
    Watch(watch::Watch),
}

impl Compose {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let outer = self.project;
        match self.command {
            Subcommands::Build(build) => build.run(choice, &outer),
            Subcommands::Check(check) => check.run(choice, &outer),
            Subcommands::Config(config) => config.run(&outer),
            Subcommands::Down(down) => down.run(choice, &outer),
            Subcommands::Exec(exec) => exec.run(choice, &outer),
            Subcommands::Logs(logs) => logs.run(choice, &outer),
            Subcommands::Ps(ps) => ps.run(choice, &outer),
            Subcommands::Pull(pull) => pull.run(choice, &outer),
            Subcommands::Restart(restart) => restart.run(choice, &outer),
            Subcommands::Run(run) => run.run(choice, &outer),
            Subcommands::Start(start) => start.run(choice, &outer),
            Subcommands::Stop(stop) => stop.run(choice, &outer),
            Subcommands::Top(top) => top.run(choice, &outer),
            Subcommands::Up(up) => up.run(choice, &outer),
            Subcommands::Watch(watch) => watch.run(choice, &outer),
        }
    }
}
