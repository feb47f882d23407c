//! `init`, `join`, `start`, `stop` and `leave`: the process of a node, and its cluster membership.
mod another_node;
mod info;
mod join_token;
mod over_ssh;
mod update;
mod version;

#[cfg(has_node)]
mod joined;
#[cfg(has_node)]
mod leave;
#[cfg(has_node)]
mod new_node;
#[cfg(has_node)]
mod recover;
#[cfg(has_node)]
mod restore;
#[cfg(has_node)]
mod start;

use std::net::IpAddr;
use std::path::PathBuf;

use anyhow::bail;
use clap::Args;
use minicloud_core::state::Availability;
use minicloud_node_base::addresses::{DnsListen, MetricsListen};

use crate::backup::{PassphraseArgs, Place};
use crate::flags::{address, parse};
use crate::local_node::data_dir::{self, Choice, process_id, program};
use crate::local_node::not_running;
use crate::local_node::stop::stop_node;
use crate::remote::public_address::PublicAddress;
use crate::terminal::output::say;

pub(super) use info::ShowInfo;
pub(super) use join_token::JoinTokenArgs;
pub(super) use update::Update;
pub(super) use version::ShowVersion;

#[cfg(not(has_node))]
pub(super) use crate::local_node::no_node::{
    NeedsLinux as Join, NeedsLinux as Leave, NeedsLinux as Recover, NeedsLinux as Start,
};
#[cfg(has_node)]
pub(super) use {leave::Leave, new_node::Join, recover::Recover, start::Start};

#[derive(Args)]
pub(super) struct AddressArgs {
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

#[derive(Args)]
pub(super) struct Init {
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
    /// Binary to install with --ssh, or the folder or URL of a release [default: the package on the server,
    /// or else this program]
    #[arg(long, value_name = "FILE", requires = "ssh")]
    binary: Option<PathBuf>,
    /// Address at which users reach the server, with --ssh [default: the host to which ssh connects]
    #[arg(long, value_name = "ADDR", requires = "ssh", value_parser = PublicAddress::parse)]
    public_addr: Option<PublicAddress>,
    #[command(flatten)]
    restore: RestoreArgs,
}

#[derive(Args)]
pub(super) struct RestoreArgs {
    /// Continue the cluster in this backup: a file, s3://BUCKET/PATH, or '-' for standard input
    #[arg(long, value_name = "FILE", conflicts_with = "default_addr_pool")]
    pub from_backup: Option<Place>,
    /// Remove the workers in the backup from the cluster, and restore their volumes on this node
    #[arg(long, requires = "from_backup")]
    without_workers: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
}

impl Init {
    #[cfg_attr(
        not(has_node),
        expect(unused_variables, reason = "there is no node to choose")
    )]
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        if let Some(destination) = &self.ssh {
            return self.over_ssh(destination);
        }

        #[cfg(has_node)]
        return self.here(choice);
        #[cfg(not(has_node))]
        return crate::local_node::no_node::refuse();
    }
}

/// Runs `minicloud stop`.
pub(super) fn stop(choice: &Choice) -> anyhow::Result<()> {
    let folder = choice.for_running()?;
    let pid = process_id(&folder).filter(|_| data_dir::process_lives(&folder));
    let Some(pid) = pid else {
        bail!(not_running(&folder))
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
