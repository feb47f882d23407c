//! `external HOST PORT OWN_PORT…`: passes each TCP connection on to a server outside the cluster.
//!
//! It listens on the status port only while that server is reachable. It asks the server at its start, and after a
//! connection has failed. Regular checks would be failed logins, after which MySQL blocks a host.
#![cfg(target_family = "wasm")]

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use futures::future::{join, join_all};
use guest_common::{clock, log, tcp};
use wasip3::cli::environment;
use wasip3::sockets::ip_name_lookup::resolve_addresses;
use wasip3::sockets::types::{
    ErrorCode, IpAddress, IpAddressFamily, IpSocketAddress, Ipv4SocketAddress, TcpSocket,
};
use wasip3::wit_bindgen::StreamReader;

/// `minicloud_core::external` has the same number.
const STATUS_PORT: u16 = 1;
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const ANY: (u8, u8, u8, u8) = (0, 0, 0, 0);

struct Server {
    host: String,
    port: u16,
    has_failed: Cell<bool>,
}

struct Command;
wasip3::cli::command::export!(Command);

impl wasip3::exports::cli::run::Guest for Command {
    async fn run() -> Result<(), ()> {
        run().await.map_err(log::line)
    }
}

async fn run() -> Result<(), String> {
    let args = environment::get_arguments();
    let ports: Result<Vec<u16>, _> = args.iter().skip(2).map(|port| port.parse()).collect();
    let (Some(host), Ok([port, own @ ..])) = (args.get(1), ports.as_deref()) else {
        return Err("invalid arguments: use HOST PORT OWN_PORT...".to_owned());
    };
    let server = Rc::new(Server {
        host: host.clone(),
        port: *port,
        has_failed: Cell::new(false),
    });

    let mut accepting = Vec::new();
    for own in own {
        let addresses = match own == port {
            true => own_addresses(host).await,
            false => vec![ANY],
        };
        for address in addresses {
            let listener =
                listen(address, *own).map_err(|code| format!("cannot listen: {code:?}"))?;
            accepting.push(accept(listener, server.clone()));
        }
    }
    join(join_all(accepting), server.report_status()).await.1
}

/// A loopback address means the node only if the task does not listen there itself.
async fn own_addresses(host: &str) -> Vec<(u8, u8, u8, u8)> {
    if host != "localhost"
        && !host
            .parse()
            .is_ok_and(|ip: std::net::IpAddr| ip.is_loopback())
    {
        return vec![ANY];
    }

    let mut variables = environment::get_environment().into_iter();
    let name = variables
        .find(|(name, _)| name == "HOSTNAME")
        .unwrap_or_default()
        .1;
    let addresses = resolve_addresses(name)
        .await
        .unwrap_or_default()
        .into_iter();
    let own = addresses.filter_map(|address| match address {
        IpAddress::Ipv4(address) if address.0 != 127 => Some(address),
        _ => None,
    });
    own.collect()
}

fn listen(
    address: (u8, u8, u8, u8),
    port: u16,
) -> Result<(TcpSocket, StreamReader<TcpSocket>), ErrorCode> {
    let socket = TcpSocket::create(IpAddressFamily::Ipv4)?;
    socket.bind(IpSocketAddress::Ipv4(Ipv4SocketAddress { port, address }))?;
    let clients = socket.listen()?;
    Ok((socket, clients))
}

async fn accept((_socket, mut clients): (TcpSocket, StreamReader<TcpSocket>), server: Rc<Server>) {
    while let Some(client) = clients.next().await {
        let server = server.clone();
        wasip3::spawn_local(async move {
            let Ok(upstream) = server.connect().await else {
                return server.has_failed.set(true);
            };
            // The host moves the data between the streams, without this guest.
            let ((requests, _read), (answers, _answered)) = (client.receive(), upstream.receive());
            let (sending, answering) = (upstream.send(requests), client.send(answers));
            let _ended = join(sending.into_future(), answering.into_future()).await;
        });
    }
}

impl Server {
    async fn connect(&self) -> Result<TcpSocket, tcp::TcpError> {
        clock::timeout(CONNECT_TIMEOUT, tcp::connect(&self.host, self.port)).await?
    }

    async fn report_status(&self) -> Result<(), String> {
        let Server { host, port, .. } = self;
        loop {
            let mut is_reported = false;
            while let Err(error) = self.connect().await {
                if !std::mem::replace(&mut is_reported, true) {
                    log::line(format_args!("cannot reach {host}:{port}: {error}"));
                }
                clock::sleep(CHECK_INTERVAL).await;
            }
            log::line(format_args!("passing connections on to {host}:{port}"));

            self.has_failed.set(false);
            let (_socket, mut checks) =
                listen(ANY, STATUS_PORT).map_err(|code| format!("cannot listen: {code:?}"))?;
            while checks.next().await.is_some() && !self.has_failed.get() {}
        }
    }
}
