//! `proxy`: a SOCKS5 proxy that connects programs on this machine to a network of the cluster.
//!
//! This process accepts the connections. The node forwards each of them, as if a task had opened
//! it.
mod socks;

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use minicloud_client::types::ErrorKind;
use minicloud_client::{Client, ClientError};
use minicloud_node_transport::accept::accept;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Semaphore;

use crate::flags::address;
use crate::terminal::output::say;
use socks::Reply;

/// Maximum number of open connections. More connections wait to be accepted.
const CONNECTIONS_MAX: usize = 1_024;
/// Longest wait for the request of a client.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(10);

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud network create --attachable back
  minicloud service create --name rng --network back rng
  minicloud proxy --network back &
  curl --socks5-hostname 127.0.0.1:1080 http://rng/32")]
pub(super) struct Proxy {
    /// Address to listen on
    #[arg(long, value_name = "ADDR", value_parser = address::local::<1080>, default_value = "127.0.0.1:1080")]
    listen: SocketAddr,
    /// Network to connect to; it must be attachable
    #[arg(long)]
    network: String,
}

impl Proxy {
    pub(super) async fn run(self, client: Client) -> anyhow::Result<()> {
        self.check(&client).await?;
        let listener = TcpListener::bind(self.listen)
            .await
            .with_context(|| format!("cannot listen on {}", self.listen))?;
        let address = listener.local_addr()?;

        say!(
            "SOCKS5 proxy for network {} at {address}; press Ctrl-C to stop it. Example:",
            self.network
        );
        say!("  curl --socks5-hostname {address} http://SERVICE/");
        if !address.ip().is_loopback() {
            eprintln!(
                "warning: everyone who can reach {address} can also reach network {}",
                self.network
            );
        }

        serve(listener, Arc::new(client), self.network.into()).await
    }

    /// Fails if the network is not attachable, because every connection would fail. A worker cannot
    /// check this, so it accepts any network.
    async fn check(&self, client: &Client) -> anyhow::Result<()> {
        let name = &self.network;
        match client.network(name).await {
            Ok(network) if !network.summary.attachable => {
                bail!(
                    "network '{name}' is not attachable: create it with 'minicloud network create --attachable {name}'"
                )
            }
            Err(ClientError::Api {
                kind: ErrorKind::Unavailable,
                ..
            })
            | Ok(_) => Ok(()),
            Err(error) => Err(error.into()),
        }
    }
}

async fn serve(
    listener: TcpListener,
    client: Arc<Client>,
    network: Arc<str>,
) -> anyhow::Result<()> {
    let slots = Arc::new(Semaphore::new(CONNECTIONS_MAX));
    loop {
        let slot = Arc::clone(&slots)
            .acquire_owned()
            .await
            .context("the semaphore is closed")?;
        let (stream, _) = accept("to the proxy", || listener.accept()).await;

        let client = Arc::clone(&client);
        let network = Arc::clone(&network);
        tokio::spawn(async move {
            // An error affects only this client.
            let _ = forward(stream, &client, &network).await;
            drop(slot);
        });
    }
}

async fn forward(mut stream: TcpStream, client: &Client, network: &str) -> anyhow::Result<()> {
    stream.set_nodelay(true)?;
    let target = tokio::time::timeout(HANDSHAKE_TIMEOUT, socks::accept(&mut stream)).await??;

    match client
        .connect_on_network(network, &target.host, target.port)
        .await
    {
        Ok(mut remote) => {
            socks::reply(&mut stream, Reply::Succeeded).await?;
            tokio::io::copy_bidirectional(&mut stream, &mut remote).await?;
        }
        Err(error) => {
            eprintln!("{}:{}: {error}", target.host, target.port);
            socks::reply(&mut stream, reply_to(&error)).await?;
        }
    }
    Ok(())
}

fn reply_to(error: &ClientError) -> Reply {
    match error.kind() {
        Some(ErrorKind::NotFound) => Reply::HostUnreachable,
        Some(ErrorKind::Invalid | ErrorKind::Conflict) => Reply::NotAllowed,
        Some(ErrorKind::Unavailable) => Reply::ConnectionRefused,
        _ => Reply::GeneralFailure,
    }
}
