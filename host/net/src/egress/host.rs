//! Connects to a host by its name, for the clients that the node runs on behalf of a task.
use std::net::{IpAddr, SocketAddr};

use futures::StreamExt;
use futures::stream::FuturesUnordered;
use tokio::time::sleep;

use super::look_up::normal_form;
use crate::connect::Opening;
use crate::connection::Connection;
use crate::error::NetError;
use crate::limits::NEXT_ADDRESS_DELAY;
use crate::task_net::TaskNet;

impl TaskNet {
    /// Connects to a service, a route, an address or an outside name. An outside name never leads into
    /// the cluster, whatever it resolves to.
    pub async fn connect_host(&self, host: &str, port: u16) -> Result<Connection, NetError> {
        self.open_host(host, port, Opening::default()).await
    }

    /// The same for `wasi:http`, which measures its requests itself.
    pub async fn connect_http_host(&self, host: &str, port: u16) -> Result<Connection, NetError> {
        let opening = Opening {
            is_http: true,
            ..Opening::default()
        };
        self.open_host(host, port, opening).await
    }

    async fn open_host(
        &self,
        host: &str,
        port: u16,
        opening: Opening<'_>,
    ) -> Result<Connection, NetError> {
        let is_http = opening.is_http;
        if let Some((remote, entry)) = self.route_entry(host, port) {
            return self.enter_routes(remote, entry).await;
        }

        let (switch, task) = self.parts();
        let (addresses, name) = match self.resolve(host) {
            Ok(addresses) => (addresses, None),
            Err(_) => {
                let name = normal_form(host)?;
                (
                    switch.resolve_outside(task, &name, Some(port)).await?,
                    Some(name),
                )
            }
        };

        let connect = |ip| {
            let remote = SocketAddr::new(ip, port);
            let is_outside = name.is_some() || switch.connects_outside(task, remote);
            let opening = Opening {
                outside_names: is_outside.then_some(name.as_slice()),
                is_http,
                ..Opening::default()
            };
            switch.connect_task(task.clone(), None, remote, opening)
        };
        first_to_connect(addresses, connect).await
    }
}

/// Moves an address of the other family to the second place, in case the first family does not work.
fn with_both_families_first(mut addresses: Vec<IpAddr>) -> Vec<IpAddr> {
    let differs = |ip: &IpAddr| ip.is_ipv4() != addresses[0].is_ipv4();
    if let Some(other) = addresses.iter().position(differs) {
        addresses[1..=other].rotate_right(1);
    }
    addresses
}

/// Tries the next address whenever an attempt fails or is slow.
pub(crate) async fn first_to_connect<F>(
    addresses: Vec<IpAddr>,
    connect: impl Fn(IpAddr) -> F,
) -> Result<Connection, NetError>
where
    F: Future<Output = Result<Connection, NetError>>,
{
    let mut untried = with_both_families_first(addresses).into_iter();
    let mut attempts = FuturesUnordered::new();
    let mut failure = NetError::Unreachable;

    loop {
        attempts.extend(untried.next().map(&connect));
        tokio::select! {
            result = attempts.next() => match result {
                Some(Ok(connection)) => return Ok(connection),
                // A machine without IPv6 reports this for half of the addresses. Other errors say more.
                Some(Err(NetError::Unreachable)) => {}
                Some(Err(error)) => failure = error,
                None => return Err(failure),
            },
            () = sleep(NEXT_ADDRESS_DELAY), if untried.len() > 0 => {}
        }
    }
}
