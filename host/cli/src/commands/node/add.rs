//! `node add`: installs minicloud on a server over SSH, and joins it to the cluster.
use std::path::PathBuf;

use clap::Args;
use minicloud_client::Client;
use minicloud_core::state::Role;

use crate::remote::ssh::Server;
use crate::terminal::output::say;

/// With so many managers, a cluster survives the loss of one.
const MANAGERS_BY_DEFAULT: usize = 3;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud node add root@203.0.113.8
  minicloud node add --role worker --advertise-addr eth1 admin@server4

The server needs systemd, and the user must be root or may run sudo without a password.")]
pub struct Add {
    /// Role of the node [default: manager until the cluster has three]
    #[arg(long, value_parser = ["manager", "worker"])]
    role: Option<String>,
    /// Address that other nodes use for the node: an IP address or the name of an interface
    #[arg(long, value_name = "ADDR")]
    advertise_addr: Option<String>,
    /// Hostname of the node in the cluster [default: that of its machine]
    #[arg(long)]
    hostname: Option<String>,
    /// Binary to install [default: the package on the server, or else this program]
    #[arg(long, value_name = "FILE")]
    binary: Option<PathBuf>,
    /// Server, as for ssh
    #[arg(value_name = "USER@HOST")]
    destination: String,
}

impl Add {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let role = match self.role.as_deref() {
            Some("manager") => Role::Manager,
            None if client.info().await?.managers.len() < MANAGERS_BY_DEFAULT => Role::Manager,
            _ => Role::Worker,
        };
        let token = client.join_token(role).await?;
        if token.address.ip().is_loopback() {
            anyhow::bail!(
                "other machines cannot reach the manager at {}; stop it, and run 'minicloud start --listen-addr 0.0.0.0 --advertise-addr ADDR'",
                token.address
            );
        }

        let mut join = vec!["join".to_owned(), "--token=-".to_owned()];
        join.extend(
            self.advertise_addr
                .map(|address| format!("--advertise-addr={address}")),
        );
        join.extend(self.hostname.map(|name| format!("--hostname={name}")));
        join.push(token.address.to_string());

        let server = Server::prepare(&self.destination, self.binary.as_deref())?;
        server.minicloud(
            &Vec::from_iter(join.iter().map(String::as_str)),
            &token.token,
        )?;
        say!("{} joined the cluster as a {role}.", self.destination);

        let (own, version) = (
            server.minicloud(&["--version"], "")?,
            client.version().await?.version,
        );
        let own = own.split_whitespace().last().unwrap_or_default();
        if own != version {
            eprintln!(
                "warning: it runs {own}, and the manager runs {version}; run 'minicloud upgrade FILE' with the newer binary"
            );
        }
        Ok(())
    }
}
