//! `start`: starts a stopped node, with other addresses if the user gives some.
use std::net::IpAddr;
use std::path::Path;

use anyhow::bail;
use clap::Args;
use minicloud_daemon::DaemonRequest;
use minicloud_node::node::{DnsListen, MetricsListen, Reopen, Settings, Start as NodeStart};

use super::info;
use crate::flags::address::{self, Flags, Machine};
use crate::local_node::connect::{self, holds_node};
use crate::local_node::data_dir::Choice;
use crate::local_node::launch::{Creates, launch_request};
use crate::local_node::not_running;
use crate::local_node::not_running::refused_as_copy;
use crate::local_node::stop::is_running;
use crate::runtime::block_on;
use crate::terminal::output::say;

#[derive(Args)]
#[command(after_help = "\
The node keeps the addresses that you set here. If its machine gets a new address, the node follows \
by itself.")]
pub(crate) struct Start {
    /// New address that other nodes use for this node: an IP address or the name of an interface,
    /// with or without a port
    #[arg(long, value_name = "ADDR")]
    advertise_addr: Option<String>,
    /// New address on which this node listens for other nodes (UDP), in the same form
    #[arg(long, value_name = "ADDR")]
    listen_addr: Option<String>,
    /// New IP address on which published ports listen
    #[arg(long, value_name = "IP", value_parser = address::local_ip)]
    ingress_addr: Option<IpAddr>,
    /// New address of the DNS server that resolves service names, or 'off'
    #[arg(long, value_name = "ADDR", value_parser = address::dns)]
    dns_addr: Option<DnsListen>,
    /// New address on which this node serves /metrics, or 'off'
    #[arg(long, value_name = "ADDR", value_parser = address::metrics)]
    metrics_addr: Option<MetricsListen>,
    /// Address of a manager, if this node and all managers have new addresses
    #[arg(long, value_name = "ADDR")]
    manager: Option<String>,
    /// Start a node that was refused as a copy, after the original has stopped for good
    #[arg(long)]
    force: bool,
    /// Run the node in the foreground, and log to the terminal
    #[arg(long)]
    foreground: bool,
}

impl Start {
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let folder = choice.for_new()?;
        if is_running(&folder) {
            if let Some(message) = connect::still_starting(&folder) {
                bail!(message);
            }
            bail!("the node in {} is already running", folder.display());
        }
        if !holds_node(&folder) {
            bail!(not_running(&folder));
        }

        let mut request = DaemonRequest::new(&folder, NodeStart::Open);
        request.reopen = self.reopen(&folder)?;
        let launched = launch_request(request, self.foreground, Creates::Nothing);

        // The node does not know how the user calls this program, so its commands may lack flags.
        let launched = launched.map_err(|error| match refused_as_copy(&folder) {
            Some(message) if error.to_string().contains("start --force") => {
                anyhow::anyhow!(message)
            }
            _ => error,
        });
        if let Some(client) = launched? {
            let info = block_on(client.info())?;
            say!("Node {} is running.", info.node_id);
            info::warn_of_problems(&info);
        }
        Ok(())
    }

    fn reopen(&self, folder: &Path) -> anyhow::Result<Reopen> {
        let flags = Flags {
            advertise: self.advertise_addr.as_deref(),
            listen: self.listen_addr.as_deref(),
            ingress: self.ingress_addr,
            dns: self.dns_addr,
        };

        let mut reopen = Reopen::default();
        if flags != Flags::default() {
            let old = Settings::read(folder)?.addresses;
            reopen.addresses = Some(flags.for_existing_node(&Machine::REAL, old)?);
        }
        if let Some(manager) = &self.manager {
            reopen.manager = Some(Machine::REAL.remote(manager)?);
        }
        reopen.is_advertise_chosen = flags.advertise.is_some();
        reopen.metrics = self.metrics_addr;
        reopen.forget_refusal = self.force;
        Ok(reopen)
    }
}
