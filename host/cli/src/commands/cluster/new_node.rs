//! `init` and `join`: create a node on this machine.
use std::net::SocketAddr;
use std::path::Path;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_core::state::{Availability, Role};
use minicloud_daemon::DaemonRequest;
use minicloud_node::node::{Addresses, Start as NodeStart};

use super::{AddressArgs, Init, another_node, join_token, joined};
use crate::flags::address::{Flags, Machine};
use crate::flags::parse;
use crate::input::space;
use crate::input::token::read_token;
use crate::local_node::connect::holds_node;
use crate::local_node::data_dir::{self, Choice, program};
use crate::local_node::launch::{Creates, launch_request};
use crate::local_node::{leftovers, service};
use crate::remote::context;
use crate::runtime::block_on;
use crate::terminal::output::{say, warn};

impl AddressArgs {
    /// `manager` is the one through which the node joins.
    pub(super) fn resolve(&self, manager: Option<SocketAddr>) -> anyhow::Result<Addresses> {
        let flags = Flags {
            advertise: self.advertise_addr.as_deref(),
            listen: Some(&self.listen_addr),
            ingress: self.ingress_addr,
            dns: self.dns_addr,
        };
        flags.for_new_node(&Machine::REAL, manager)
    }

    pub(super) fn request(&self, folder: &Path, start: NodeStart) -> DaemonRequest {
        let mut request = DaemonRequest::new(folder, start);
        request.reopen.metrics = self.metrics_addr;
        request
    }
}

impl Init {
    pub(super) fn here(self, choice: &Choice) -> anyhow::Result<()> {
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
pub(crate) struct Join {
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
    pub(crate) fn run(mut self, choice: &Choice) -> anyhow::Result<()> {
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

pub(super) fn print_how_to_join(folder: &Path, client: &Client) -> anyhow::Result<()> {
    let token = block_on(client.join_token(Role::Worker))?;
    say!("{}\n", join_token::instructions(&token, &program(), folder));
    say!(
        "To add a manager, run '{}{} join-token manager' and follow the instructions.",
        program(),
        data_dir::flag(folder)
    );
    Ok(())
}
