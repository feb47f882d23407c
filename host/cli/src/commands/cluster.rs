//! `init`, `join`, `start`, `stop` and `leave`: the process of a node, and its cluster membership.
mod another_node;
mod info;
mod join_token;
mod joined;
mod leave;
mod over_ssh;
mod recover;
mod restore;
mod start;
mod update;
mod version;

use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_core::state::{Availability, Role};
use minicloud_daemon::DaemonRequest;
use minicloud_node::node::{Addresses, DnsListen, MetricsListen, Start as NodeStart};

use crate::flags::address::{self, Flags, Machine};
use crate::flags::parse;
use crate::input::space;
use crate::input::token::read_token;
use crate::local_node::connect::{self, holds_node};
use crate::local_node::data_dir::{self, Choice, process_id, program};
use crate::local_node::launch::{Creates, launch_request};
use crate::local_node::leftovers;
use crate::local_node::service;
use crate::local_node::stop::stop_node;
use crate::remote::context;
use crate::remote::public_address::PublicAddress;
use crate::runtime::block_on;
use crate::terminal::output::{say, warn};

pub use info::ShowInfo;
pub use join_token::JoinTokenArgs;
pub use leave::Leave;
pub use recover::Recover;
use restore::RestoreArgs;
pub use start::Start;
pub use update::Update;
pub use version::ShowVersion;

#[derive(Args)]
pub struct AddressArgs {
    /// Address that other nodes use for this node: an IP address or the name of an interface, with
    /// or without a port
    #[arg(long, value_name = "ADDR")]
    advertise_addr: Option<String>,
    /// Address on which this node listens for other nodes (UDP): an IP address or the name of an
    /// interface, with or without a port; 0.0.0.0 includes IPv6 if the node advertises it
    #[arg(long, value_name = "ADDR", default_value = "0.0.0.0:2377")]
    listen_addr: String,
    /// IP address on which published ports listen [default: the IP address of --listen-addr]
    #[arg(long, value_name = "IP", value_parser = address::local_ip)]
    ingress_addr: Option<IpAddr>,
    /// Address of the DNS server that resolves service names, or 'off' [default: port 5300 on a
    /// loopback address]
    #[arg(long, value_name = "ADDR", value_parser = address::dns)]
    dns_addr: Option<DnsListen>,
    /// Address on which this node serves /metrics, or 'off' [default: port 9323 on a loopback address]
    #[arg(long, value_name = "ADDR", value_parser = address::metrics)]
    metrics_addr: Option<MetricsListen>,
}

impl AddressArgs {
    /// `manager` is the one through which the node joins.
    fn resolve(&self, manager: Option<SocketAddr>) -> anyhow::Result<Addresses> {
        let flags = Flags {
            advertise: self.advertise_addr.as_deref(),
            listen: Some(&self.listen_addr),
            ingress: self.ingress_addr,
            dns: self.dns_addr,
        };
        flags.for_new_node(&Machine::REAL, manager)
    }

    fn request(&self, folder: &Path, start: NodeStart) -> DaemonRequest {
        let mut request = DaemonRequest::new(folder, start);
        request.reopen.metrics = self.metrics_addr;
        request
    }
}

#[derive(Args)]
pub struct Init {
    #[command(flatten)]
    addresses: AddressArgs,
    /// Availability of the node: only an active node gets new tasks
    #[arg(long, value_name = "STATE", value_parser = parse::availability(), default_value = "active")]
    availability: Availability,
    /// Address pool for the subnets of networks
    #[arg(long, value_name = "CIDR", value_parser = parse::subnet, default_value = "10.0.0.0/8")]
    default_addr_pool: ipnet::Ipv4Net,
    /// Hostname of the node in the cluster [default: that of this machine]
    #[arg(long)]
    hostname: Option<String>,
    /// Run the node in the foreground, and log to the terminal
    #[arg(long)]
    foreground: bool,
    /// Create the cluster on this server instead, and log in to it; the server needs systemd
    #[arg(long, value_name = "USER@HOST", conflicts_with_all = ["foreground", "dns_addr", "metrics_addr", "from_backup"])]
    ssh: Option<String>,
    /// Binary to install with --ssh [default: the package on the server, or else this program]
    #[arg(long, value_name = "FILE", requires = "ssh")]
    binary: Option<PathBuf>,
    /// Address at which users reach the server, with --ssh [default: the host to which ssh connects]
    #[arg(long, value_name = "ADDR", requires = "ssh", value_parser = PublicAddress::parse)]
    public_addr: Option<PublicAddress>,
    #[command(flatten)]
    restore: RestoreArgs,
}

impl Init {
    pub fn run(self, choice: &Choice) -> anyhow::Result<()> {
        if let Some(destination) = &self.ssh {
            return self.over_ssh(destination);
        }

        let folder = choice.for_new()?;
        refuse_existing(&folder, || another_node::init(&program(), &folder))?;
        if !self.foreground {
            service::offer_new_node(choice, &folder)?;
        }
        if self.restore.from_backup.is_some() {
            return self.restore(&folder);
        }
        self.restore.check_without_backup()?;

        let start = NodeStart::CreateCluster {
            addresses: self.addresses.resolve(None)?,
            availability: self.availability,
            address_pool: self.default_addr_pool,
            hostname: self.hostname,
        };

        if let Some(client) = launch_request(
            self.addresses.request(&folder, start),
            self.foreground,
            Creates::Cluster,
        )? {
            let info = block_on(client.info())?;
            say!(
                "Cluster {} initialized: this node ({}) is now a manager.\n",
                info.cluster_id,
                info.node_id
            );
            print_how_to_join(&folder, &client)?;
            warn_of_context(choice);
        }
        Ok(())
    }
}

#[derive(Args)]
pub struct Join {
    #[command(flatten)]
    addresses: AddressArgs,
    /// Join token, which also sets the role of the node; 'minicloud join-token' prints it, and '-' reads it
    /// from standard input
    #[arg(long, value_parser = parse::token())]
    token: String,
    /// Availability of the node: only an active node gets new tasks
    #[arg(long, value_name = "STATE", value_parser = parse::availability(), default_value = "active")]
    availability: Availability,
    /// Hostname of the node in the cluster [default: that of this machine]
    #[arg(long)]
    hostname: Option<String>,
    /// Run the node in the foreground, and log to the terminal
    #[arg(long)]
    foreground: bool,
    /// Address of a manager: an IP address or a host name, with or without a port
    #[arg(value_name = "ADDR")]
    manager: String,
}

impl Join {
    pub fn run(mut self, choice: &Choice) -> anyhow::Result<()> {
        self.token = read_token(self.token)?;
        let folder = choice.for_new()?;
        let manager = Machine::REAL.remote(&self.manager)?;
        refuse_existing(&folder, || {
            another_node::join(&program(), &folder, &self.token, manager)
        })?;
        let start = NodeStart::Join {
            addresses: self.addresses.resolve(Some(manager))?,
            availability: self.availability,
            manager,
            token: self.token,
            hostname: self.hostname,
        };

        if !self.foreground {
            service::offer_new_node(choice, &folder)?;
        }
        if let Some(client) = launch_request(
            self.addresses.request(&folder, start),
            self.foreground,
            Creates::Member,
        )? {
            let info = block_on(joined::wait_until_it_works(&client))?;
            say!(
                "This node ({}) joined the cluster as a {}.",
                info.node_id,
                info.role
            );
            warn(&info.connection_problems);
            warn(&joined::predecessor_warnings(&info));
            warn_of_context(choice);
        }
        Ok(())
    }
}

/// The next commands would otherwise go to another cluster than the user expects.
fn warn_of_context(choice: &Choice) {
    if let Some(name) = context::current()
        .ok()
        .flatten()
        .filter(|_| !choice.is_given())
    {
        eprintln!(
            "warning: other commands use the context {name}; for this node, run 'minicloud context use default'"
        );
    }
}

/// Runs `minicloud stop`.
pub fn stop(choice: &Choice) -> anyhow::Result<()> {
    let folder = choice.for_running()?;
    let pid = process_id(&folder).filter(|_| data_dir::process_lives(&folder));
    let Some(pid) = pid else {
        bail!(connect::not_running(&folder))
    };

    stop_node(&folder, pid)?;
    say!(
        "The node in {} is stopped; start it again with '{}{} start'.",
        folder.display(),
        program(),
        data_dir::flag(&folder)
    );
    Ok(())
}

/// Fails if `folder` already has a node. The error contains `another`, the command that adds
/// another node on this machine. Also fails if the disk has no space for a node.
fn refuse_existing(folder: &Path, another: impl Fn() -> String) -> anyhow::Result<()> {
    let shown = folder.display();
    if data_dir::process_lives(folder) {
        bail!(
            "a node is already running in {shown}; to add another node on this machine, run: {}",
            another()
        );
    }
    if holds_node(folder) {
        let start = format!("{}{} start", program(), data_dir::flag(folder));
        bail!(
            "a node already exists in {shown}; start it with '{start}'; to add another node on this machine, run: {}",
            another()
        );
    }
    leftovers::remove(folder)?;
    space::check(folder)
}

fn print_how_to_join(folder: &Path, client: &Client) -> anyhow::Result<()> {
    let token = block_on(client.join_token(Role::Worker))?;
    say!("{}\n", join_token::instructions(&token, &program(), folder));
    say!(
        "To add a manager, run '{}{} join-token manager' and follow the instructions.",
        program(),
        data_dir::flag(folder)
    );
    Ok(())
}
