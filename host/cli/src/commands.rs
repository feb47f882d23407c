//! The tree of commands. Each command has its own module, which implements it.
//!
//! No command uses another one. What several of them need is in the other folders of this package.
mod audit;
mod backup;
mod build;
mod certificate;
mod cluster;
mod compose;
mod context;
mod dashboard;
#[cfg(has_node)]
mod demo;
mod deploy;
mod doctor;
mod events;
mod file;
mod forecast;
mod hash_password;
mod images;
mod login;
mod network;
mod new;
mod node;
mod preview;
mod profile;
mod proxy;
mod rebalance;
mod run;
mod service;
mod sql;
mod sso;
mod stack;
mod stats;
#[cfg(has_node)]
mod system;
mod tap;
mod transfer;
mod upgrade;
mod user;
mod volume;
mod why;

use std::path::PathBuf;

use clap::{CommandFactory, Parser, Subcommand};
use clap_complete::Shell;

use crate::local_node::data_dir::Choice;
use crate::local_node::{connect, data_dir};
use crate::remote;
use crate::remote::context::LOCAL;
use crate::runtime::block_on;
use crate::terminal::output;
use backup::Backup;
use build::Build;
use certificate::Cert;
use compose::Compose;
use events::Events;
use file::{Config, Secret};
use images::Image;
pub(crate) use login::REGISTRY_HINT;
use network::Network;
use node::Node;
use proxy::Proxy;
use run::Run;
use service::Service;
use stack::Stack;
use volume::Volume;

#[cfg(not(has_node))]
use crate::local_node::no_node::{NeedsLinux as Demo, NeedsLinux as System};
#[cfg(has_node)]
use {demo::Demo, system::System};

const FIRST_STEPS: &str = "\
First steps:
  minicloud demo                   run an example application on three nodes
  minicloud new                    create a project from a template
  minicloud init                   create a cluster
  minicloud run --rm ./hello.wasm  run a component until it ends
  minicloud service create --name web -p 8000:80 ./web.wasm
                                   run a service, at http://127.0.0.1:8000/
  minicloud service ps web         list its tasks, with the errors
  minicloud service scale web=5    run five tasks of it
  minicloud join-token worker      print the command that adds a node
  minicloud compose up             run a compose.yml; this needs no cluster

Run 'minicloud COMMAND --help' for more information on a command.";

/// The groups in which `minicloud help` and the reference list the commands.
pub(crate) const GROUPS: &[(&str, &[&str])] = &[
    (
        "Cluster",
        &[
            "init",
            "join",
            "join-token",
            "start",
            "stop",
            "leave",
            "update",
            "backup",
            "recover",
            "info",
            "node",
            "rebalance",
            "top",
        ],
    ),
    (
        "Operation",
        &[
            "login", "context", "user", "sso", "audit", "upgrade", "doctor", "system",
        ],
    ),
    (
        "Monitoring",
        &["dashboard", "why", "forecast", "tap", "profile"],
    ),
    (
        "Images",
        &["build", "tag", "push", "pull", "images", "image"],
    ),
    (
        "Workloads",
        &[
            "run", "service", "network", "volume", "sql", "secret", "config", "cert", "stack",
            "stats", "events",
        ],
    ),
    ("Compose files", &["new", "compose", "deploy", "preview"]),
    (
        "Other commands",
        &[
            "proxy",
            "hash-password",
            "demo",
            "completion",
            "version",
            "help",
        ],
    ),
];

/// Width of the column with the names, in characters.
const NAME_WIDTH: usize = 15;
/// What remains of 80 columns for the names of subcommands.
const NAMES_WIDTH: usize = 78 - NAME_WIDTH;

/// The command tree, with the top-level commands in groups.
pub(crate) fn tree() -> clap::Command {
    let command = Cli::command();
    let mut template = String::from("{about-with-newline}\n{usage-heading} {usage}\n");

    for (group, names) in GROUPS {
        template.push_str(&format!("\n{group}:\n"));
        for name in *names {
            template.push_str(&listed(command.find_subcommand(name), name));
        }
    }

    template.push_str("\nOptions:\n{options}{after-help}\n");
    command.help_template(template)
}

/// The lines of a command in the list: its description, and below it the names of its subcommands.
fn listed(command: Option<&clap::Command>, name: &str) -> String {
    let about = command
        .and_then(clap::Command::get_about)
        .map_or_else(|| "Show help for a command".to_owned(), ToString::to_string);
    let mut text = format!("  {name:NAME_WIDTH$}{about}\n");

    let subcommands: Vec<&str> = command
        .into_iter()
        .flat_map(clap::Command::get_subcommands)
        .map(clap::Command::get_name)
        .collect();
    let mut names = subcommands.join(", ");
    while !names.is_empty() {
        let end = match names.get(..=NAMES_WIDTH) {
            Some(start) => start.rfind(' ').unwrap_or(NAMES_WIDTH),
            None => names.len(),
        };
        text.push_str(&format!("  {:NAME_WIDTH$}{}\n", "", &names[..end]));
        names = names[end..].trim_start().to_owned();
    }
    text
}

/// A mini-cloud in one binary: clusters that run WebAssembly components
#[derive(Parser)]
#[command(
    name = "minicloud",
    version,
    max_term_width = 110,
    args_override_self = true,
    after_help = FIRST_STEPS
)]
pub(crate) struct Cli {
    /// Data directory of the node to use or to create [env: MINICLOUD_DATA_DIR]
    #[arg(long, global = true, value_name = "DIR", display_order = 900)]
    data_dir: Option<PathBuf>,
    /// Cluster to use, from 'minicloud context ls' [env: MINICLOUD_CONTEXT]
    #[arg(long, global = true, value_name = "NAME", display_order = 901)]
    context: Option<String>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Create a cluster, with this machine as its first manager
    Init(cluster::Init),
    /// Add this machine to a cluster
    Join(cluster::Join),
    /// Print the command that adds a node to the cluster
    JoinToken(cluster::JoinTokenArgs),
    /// Start a stopped node
    Start(cluster::Start),
    /// Stop the node; other nodes take over its tasks
    Stop,
    /// Leave the cluster
    Leave(cluster::Leave),
    /// Change the settings of the cluster
    Update(cluster::Update),
    /// Continue a cluster that has lost too many managers for good
    Recover(cluster::Recover),
    /// Manage backups of the cluster
    #[command(subcommand)]
    Backup(Backup),
    /// Show the state of the cluster and of this node
    Info(cluster::ShowInfo),
    /// Manage nodes
    #[command(subcommand)]
    Node(Node),
    /// Log in to a cluster on other machines
    Login(login::Login),
    /// Manage contexts: the clusters that you are logged in to
    #[command(subcommand)]
    Context(context::Context),
    /// Manage users: who may use the cluster from other machines
    #[command(subcommand)]
    User(user::User),
    /// Manage single sign-on for the dashboard and for private routes
    #[command(subcommand)]
    Sso(sso::Sso),
    /// Show who has changed what, and which requests were refused
    Audit(audit::Audit),
    /// Move tasks and volumes to even out the load of the nodes
    Rebalance(rebalance::Rebalance),
    /// Replace the binary on all nodes, one after the other
    Upgrade(upgrade::Upgrade),
    /// Check the machines and their network, and say what to fix
    Doctor(doctor::Doctor),
    /// Run the node of this machine as a service of systemd
    #[cfg_attr(has_node, command(subcommand))]
    System(System),
    /// Open the dashboard in a browser
    Dashboard(dashboard::Dashboard),
    /// Explain the state of an object, or list what is wrong
    Why(why::Why),
    /// Predict what the loss of nodes would cause
    Forecast(forecast::Forecast),
    /// Show the requests to a service as they happen
    Tap(tap::Tap),
    /// Sample the tasks of a service, and write a flame graph
    Profile(profile::Profile),
    /// Run a task in the foreground, and exit with its exit code
    Run(Box<Run>),
    /// Manage services
    #[command(subcommand)]
    Service(Service),
    /// Manage networks: services that share one can reach each other
    #[command(subcommand)]
    Network(Network),
    /// Manage volumes: their data outlives the tasks
    #[command(subcommand)]
    Volume(Volume),
    /// Manage secrets: encrypted passwords and keys for tasks
    #[command(subcommand)]
    Secret(Secret),
    /// Manage configs: files with settings for tasks
    #[command(subcommand)]
    Config(Config),
    /// Manage the certificates of routes
    #[command(subcommand)]
    Cert(Cert),
    /// Build an image from source code or from a component file
    Build(Build),
    /// List the images on this node
    Images(images::Ls),
    /// Manage the images on this node
    #[command(subcommand)]
    Image(Image),
    /// Give an image another name
    Tag(images::Tag),
    /// Upload an image to a registry
    Push(transfer::Push),
    /// Download an image from a registry
    Pull(transfer::Pull),
    /// Manage stacks: services of a compose file, deployed together
    #[command(subcommand)]
    Stack(Stack),
    /// Run the services of a compose file on this machine
    Compose(Box<Compose>),
    /// Create a project from a template
    New(new::New),
    /// Build a compose file's services, and run them on the cluster
    Deploy(deploy::Deploy),
    /// Manage previews: copies of a stack for its branches
    #[command(subcommand)]
    Preview(preview::Preview),
    /// Query, import or export the database of a service
    Sql(sql::Sql),
    /// Print the option that puts a password in front of a route
    HashPassword(hash_password::HashPassword),
    /// Show the resource usage of nodes and of the busiest tasks, live
    Top(stats::top::Top),
    /// Show the CPU, memory, requests and traffic of tasks, live
    Stats(stats::Show),
    /// Show the events of the cluster as they happen
    Events(Events),
    /// Let programs on this machine reach a network, through SOCKS5
    Proxy(Proxy),
    /// Run the example application DockerCoins on a local cluster
    Demo(Demo),
    /// Print the completion script for a shell
    Completion {
        /// Shell, for example: source <(minicloud completion bash)
        shell: Shell,
    },
    /// Show the versions of this program and of the node
    Version(cluster::ShowVersion),
}

impl Cli {
    pub(crate) fn run(self) -> anyhow::Result<()> {
        if let Some(name) = self.chosen_context()? {
            remote::choose(&name)?;
        }
        let choice = Choice::new(self.data_dir.or_else(data_dir::from_env));

        match self.command {
            Command::Init(init) => init.run(&choice),
            Command::Join(join) => join.run(&choice),
            Command::JoinToken(token) => token.run(&choice),
            Command::Start(start) => start.run(&choice),
            Command::Stop => cluster::stop(&choice),
            Command::Leave(leave) => leave.run(&choice),
            Command::Update(update) => {
                block_on(async { update.run(&connect::client(&choice).await?).await })
            }
            Command::Recover(recover) => recover.run(&choice),
            Command::Backup(backup) => backup.run(&choice),
            Command::Info(info) => block_on(info.run(&choice)),
            Command::Node(node) => {
                block_on(async { node.run(&connect::client(&choice).await?).await })
            }
            Command::Login(login) => login.run(self.context),
            Command::Context(context) => context.run(self.context),
            Command::User(user) => {
                block_on(async { user.run(&connect::client(&choice).await?).await })
            }
            Command::Sso(sso) => {
                block_on(async { sso.run(&connect::client(&choice).await?).await })
            }
            Command::Preview(preview) => {
                block_on(async { preview.run(&connect::client(&choice).await?).await })
            }
            Command::Audit(audit) => {
                block_on(async { audit.run(&connect::client(&choice).await?).await })
            }
            Command::Rebalance(rebalance) => {
                block_on(async { rebalance.run(&connect::client(&choice).await?).await })
            }
            Command::Upgrade(upgrade) => {
                block_on(async { upgrade.run(&connect::client(&choice).await?).await })
            }
            Command::Doctor(doctor) => block_on(doctor.run(&choice)),
            Command::System(system) => system.run(tree),
            Command::Run(run) => run.run(&choice),
            Command::Service(service) => {
                block_on(async { service.run(&connect::client(&choice).await?).await })
            }
            Command::Network(network) => {
                block_on(async { network.run(&connect::client(&choice).await?).await })
            }
            Command::Volume(volume) => volume.run(&choice),
            Command::Secret(secret) => {
                block_on(async { secret.run(&connect::client(&choice).await?).await })
            }
            Command::Cert(cert) => {
                block_on(async { cert.run(&connect::client(&choice).await?).await })
            }
            Command::Config(config) => {
                block_on(async { config.run(&connect::client(&choice).await?).await })
            }
            Command::Build(build) => block_on(build.run(&choice)),
            Command::Images(ls) => {
                block_on(async { ls.run(&connect::client(&choice).await?).await })
            }
            Command::Image(image) => {
                block_on(async { image.run(&connect::client(&choice).await?).await })
            }
            Command::Tag(tag) => {
                block_on(async { tag.run(&connect::client(&choice).await?).await })
            }
            Command::Push(push) => {
                block_on(async { push.run(&connect::client(&choice).await?).await })
            }
            Command::Pull(pull) => {
                block_on(async { pull.run(&connect::client(&choice).await?).await })
            }
            Command::Stack(stack) => stack.run(&choice),
            Command::Compose(compose) => compose.run(&choice),
            Command::New(new) => new.run(),
            Command::Deploy(deploy) => deploy.run(&choice),
            Command::Sql(sql) => sql.run(&choice),
            Command::HashPassword(hash) => hash.run(),
            Command::Top(top) => {
                block_on(async { top.run(&connect::client(&choice).await?).await })
            }
            Command::Stats(stats) => {
                block_on(async { stats.run(&connect::client(&choice).await?).await })
            }
            Command::Events(events) => {
                block_on(async { events.run(&connect::client(&choice).await?).await })
            }
            Command::Proxy(proxy) => {
                block_on(async { proxy.run(connect::client(&choice).await?).await })
            }
            Command::Dashboard(dashboard) => {
                block_on(async { dashboard.run(&dashboard::client(&choice).await?).await })
            }
            Command::Why(why) => {
                block_on(async { why.run(&connect::client(&choice).await?).await })
            }
            Command::Forecast(forecast) => {
                block_on(async { forecast.run(&connect::client(&choice).await?).await })
            }
            Command::Tap(tap) => {
                block_on(async { tap.run(&connect::client(&choice).await?).await })
            }
            Command::Profile(profile) => {
                block_on(async { profile.run(&connect::client(&choice).await?).await })
            }
            Command::Demo(demo) => demo.run(&choice),
            Command::Completion { shell } => completion(shell),
            Command::Version(version) => version.run(&choice),
        }
    }

    /// Flags come before variables, and these before `context use`. A data directory always means a local node.
    fn chosen_context(&self) -> anyhow::Result<Option<String>> {
        let flag = self.context.clone().filter(|name| name != LOCAL);
        if flag.is_some() && self.data_dir.is_some() {
            anyhow::bail!("--context and --data-dir exclude each other; use one of them");
        }

        let is_for_this_machine = matches!(
            self.command,
            Command::Init(_)
                | Command::Join(_)
                | Command::Start(_)
                | Command::Stop
                | Command::Leave(_)
                | Command::Recover(_)
                | Command::System(_)
                | Command::Demo(_)
        );
        if is_for_this_machine && flag.is_some() {
            anyhow::bail!(
                "this command acts on the machine on which it runs; run it there, without --context"
            );
        }

        match self.command {
            _ if is_for_this_machine => Ok(None),
            Command::Login(_)
            | Command::Context(_)
            | Command::New(_)
            | Command::HashPassword(_)
            | Command::Completion { .. } => Ok(None),
            _ if self.context.is_some() || self.data_dir.is_some() => Ok(flag),
            _ if data_dir::from_env().is_some() => Ok(None),
            _ => remote::context::current(),
        }
    }
}

fn completion(shell: Shell) -> anyhow::Result<()> {
    let mut script = Vec::new();
    clap_complete::generate(shell, &mut tree(), "minicloud", &mut script);
    output::raw(&script)
}
