//! `node add`: installs minicloud on a server over SSH, and joins it to the cluster.
//!
//! A node that does not work in its role is removed again. If the command is interrupted, the next one finds the
//! node, and continues with the checks.
mod check;

use std::net::{IpAddr, SocketAddr, ToSocketAddrs};
use std::path::PathBuf;

use anyhow::{anyhow, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::remote::PUBLIC_ADDRESS_LABEL;
use minicloud_client::types::{Info, JoinToken, NodeSummary};
use minicloud_core::command::NodeChange;
use minicloud_core::state::Role;

use crate::remote;
use crate::remote::public_address::{PublicAddress, candidates};
use crate::remote::ssh::{Server, has_met_another_node};
use crate::terminal::output::say;

/// With so many managers, a cluster survives the loss of one.
const MANAGERS_BY_DEFAULT: usize = 3;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud node add root@203.0.113.8
  minicloud node add --role worker --advertise-addr eth1 admin@server4

The server needs systemd, and the user must be root or may run sudo without a password. If the node does not work \
in its role, it is removed again.")]
pub(crate) struct Add {
    /// Role of the node [default: manager until the cluster has three]
    #[arg(long, value_parser = ["manager", "worker"])]
    role: Option<String>,
    /// Address that other nodes use for the node: an IP address or the name of an interface
    #[arg(long, value_name = "ADDR")]
    advertise_addr: Option<String>,
    /// Address at which users reach the node, or 'none' for a manager that they cannot reach [default: the host
    /// to which ssh connects]
    #[arg(long, value_name = "ADDR", value_parser = PublicAddress::parse)]
    public_addr: Option<PublicAddress>,
    /// Hostname of the node in the cluster [default: that of its machine]
    #[arg(long)]
    hostname: Option<String>,
    /// Binary to install, or the folder or URL of a release [default: the package on the server, or else
    /// this program]
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Server, as for ssh
    #[arg(value_name = "USER@HOST")]
    destination: String,
}

impl Add {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let nodes = client.nodes().await?;
        let managers = Vec::from_iter(nodes.iter().filter(|node| node.role == Role::Manager));
        let role = match self.role.as_deref() {
            Some("manager") => Role::Manager,
            None if managers.len() < MANAGERS_BY_DEFAULT => Role::Manager,
            _ => Role::Worker,
        };
        let token = client.join_token(role).await?;
        if token.address.ip().is_loopback() {
            bail!(
                "other machines cannot reach the manager at {}; stop it, and run 'minicloud start --listen-addr 0.0.0.0 --advertise-addr ADDR'",
                token.address
            );
        }

        let mut server = Server::connect(&self.destination, self.binary.as_deref())?;
        if server.has_node() {
            return self.resume(client, &server).await;
        }
        check::predecessors(&nodes, self.hostname(&server), &self.ips(&server))?;
        server.install()?;

        let info = match self.join(client, &server, &token).await {
            Ok(info) => info,
            Err(error) if has_met_another_node(&error) => return Err(error),
            Err(error) => {
                if let Err(failure) = self.take_back(client, &server, &nodes).await {
                    eprintln!("warning: the node may remain: {failure:#}");
                }
                return Err(error);
            }
        };
        say!("{} joined the cluster as a {role}.", self.destination);

        if let Some(lost) = managers.iter().find(|manager| !check::works(manager)) {
            eprintln!(
                "warning: the manager {} does not answer, and still counts for the quorum; if it is gone, run 'minicloud node demote {1}' and 'minicloud node rm {1}'",
                lost.hostname, lost.id
            );
        }
        warn_of_version(client, &info).await
    }

    async fn join(
        &self,
        client: &Client,
        server: &Server,
        token: &JoinToken,
    ) -> anyhow::Result<Info> {
        let mut words = vec!["join".to_owned(), "--token=-".to_owned()];
        let (advertised, hostname) = (self.advertise_addr.iter(), self.hostname.iter());
        words.extend(advertised.map(|address| format!("--advertise-addr={address}")));
        words.extend(hostname.map(|name| format!("--hostname={name}")));
        words.push(token.address.to_string());

        let words = Vec::from_iter(words.iter().map(String::as_str));
        let joined = server.minicloud(&words, &token.token);
        joined.map_err(|error| explain_silence(error, token.address))?;

        let info = server.info()?;
        check::node_works(client, &info).await?;
        self.publish(client, server, &info).await?;
        Ok(info)
    }

    /// Finishes an earlier command. This one has not created the node, so it stays in any case.
    async fn resume(&self, client: &Client, server: &Server) -> anyhow::Result<()> {
        let destination = &self.destination;
        let info = server
            .info()
            .map_err(|error| anyhow!("{destination} already has a node: {error}"))?;
        let is_listed = (client.nodes().await?.iter()).any(|node| node.id == info.node_id);
        if info.cluster_id != client.info().await?.cluster_id || !is_listed {
            bail!(
                "{destination} already has a node, which is not in this cluster; to replace it, run 'minicloud leave' there first"
            );
        }

        let (id, role) = (info.node_id, info.role);
        if self
            .role
            .as_ref()
            .is_some_and(|own| *own != role.to_string())
        {
            let verb = match role {
                Role::Manager => "demote",
                Role::Worker => "promote",
            };
            bail!(
                "{destination} has already joined as a {role}; to change that, run 'minicloud node {verb} {id}'"
            );
        }

        check::node_works(client, &info).await?;
        self.publish(client, server, &info).await?;
        say!(
            "{destination} has already joined the cluster as a {role}: {} at {}.",
            info.hostname,
            info.address
        );
        warn_of_version(client, &info).await
    }

    /// Checks that this machine reaches a manager, and records the address for all users. A worker gets one too,
    /// because it can be promoted.
    async fn publish(&self, client: &Client, server: &Server, info: &Info) -> anyhow::Result<()> {
        let id = format!("id:{}", info.node_id);
        let mut addresses = candidates(self.public_addr.as_ref(), server.host(), info.address);
        let labels = client.node(&id).await?.labels;
        if let (None, Some(earlier)) = (&self.public_addr, labels.get(PUBLIC_ADDRESS_LABEL)) {
            addresses = earlier
                .split(',')
                .map(|own| own.trim().to_owned())
                .collect();
        }

        let is_for_users = !matches!(self.public_addr, Some(PublicAddress::None));
        if let Some(remote) = remote::chosen()
            && info.role == Role::Manager
            && is_for_users
        {
            let mut all = addresses.clone();
            all.extend(self.public_addr.is_none().then(|| info.address.to_string()));
            if !remote.reaches(info.node_id, &all).await? {
                bail!(
                    "this machine cannot reach the manager at {}, so it could not fail over to it; let UDP or TCP through to that port, or use --public-addr with another address or with 'none'",
                    all.join(" or ")
                );
            }
            remote.remember(&addresses);
        }

        let value = addresses.join(",");
        if !value.is_empty() && labels.get(PUBLIC_ADDRESS_LABEL) != Some(&value) {
            let change = NodeChange {
                labels_add: [(PUBLIC_ADDRESS_LABEL.to_owned(), value)].into(),
                ..NodeChange::default()
            };
            client.update_node(&id, &change).await?;
        }
        Ok(())
    }

    /// Removes the new node from the server, and its entry from the cluster. `before` are the earlier entries.
    async fn take_back(
        &self,
        client: &Client,
        server: &Server,
        before: &[NodeSummary],
    ) -> anyhow::Result<()> {
        let own = server.info().ok().map(|info| info.node_id);
        let mut entries = client.nodes().await?;
        entries.retain(|node| match own {
            Some(own) => node.id == own,
            None => {
                let is_new = before.iter().all(|old| old.id != node.id);
                is_new && node.hostname == self.hostname(server) && !check::works(node)
            }
        });

        // A manager may already be needed for the quorum, so it must run until it is demoted.
        for node in entries.iter().filter(|node| node.role == Role::Manager) {
            client.demote_node(&format!("id:{}", node.id)).await?;
        }
        server.remove_node()?;
        for node in entries {
            client.remove_node(&format!("id:{}", node.id), true).await?;
        }
        Ok(())
    }

    fn hostname<'a>(&'a self, server: &'a Server) -> &'a str {
        self.hostname.as_deref().unwrap_or(server.hostname())
    }

    /// The addresses of the server that are known before it has a node.
    fn ips(&self, server: &Server) -> Vec<IpAddr> {
        let resolved = server
            .host()
            .and_then(|host| (host, 0).to_socket_addrs().ok());
        let mut ips = Vec::from_iter(resolved.into_iter().flatten().map(|own| own.ip()));
        ips.extend(
            self.advertise_addr
                .iter()
                .flat_map(|text| text.parse::<IpAddr>()),
        );
        ips
    }
}

/// This machine has just reached the manager, perhaps at another address than the one that it advertises.
fn explain_silence(error: anyhow::Error, manager: SocketAddr) -> anyhow::Error {
    let is_private = match manager.ip() {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    };
    if !is_private
        || !error
            .to_string()
            .contains("cannot join through any manager")
    {
        return error;
    }
    anyhow!(
        "{error}; if the server is not in the private network of that manager, stop the manager and run 'minicloud start --advertise-addr ADDR' there"
    )
}

async fn warn_of_version(client: &Client, info: &Info) -> anyhow::Result<()> {
    let (own, version) = (&info.version, client.version().await?.version);
    if *own != version {
        eprintln!(
            "warning: it runs {own}, and the manager runs {version}; run 'minicloud upgrade FILE' with the newer binary"
        );
    }
    Ok(())
}
