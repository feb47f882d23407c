//! Starts the DNS server of a node, and moves it when its address changes.
use std::net::SocketAddr;

use anyhow::Context;
use minicloud_net::Switch;
use minicloud_node_network::dns::Dns;
use minicloud_node_network::limits::INGRESS_RETRY_DELAY;
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::addresses::{CurrentAddresses, DnsListen};

/// Starts the DNS server. Returns its address, or `None` if DNS is turned off. If only the default
/// address is not available, the inner result contains the reason, and the node starts without DNS.
pub(super) async fn serve_dns(
    addresses: watch::Receiver<CurrentAddresses>,
    switch: &Switch,
    stop_serving: &CancellationToken,
) -> anyhow::Result<Result<Option<SocketAddr>, String>> {
    let option = addresses.borrow().addresses.dns;
    let Some(address) = option.address() else {
        return Ok(Ok(None));
    };

    match Dns::bind(address, switch.clone()).await {
        Ok(dns) => {
            let address = dns.address();
            let serving = serve(dns, addresses, switch.clone(), stop_serving.clone());
            crate::spawn(stop_serving.clone().run_until_cancelled_owned(serving));
            Ok(Ok(Some(address)))
        }
        Err(error) if option == DnsListen::IfFree(address) => {
            warn!(%address, %error, "cannot start the DNS server; the node starts without it");
            Ok(Err(format!("{address}: {error}")))
        }
        Err(error) => Err(error).with_context(|| {
            format!(
                "cannot start the DNS server on {address}; choose another address with --dns-addr"
            )
        }),
    }
}

async fn serve(
    mut dns: Dns,
    mut addresses: watch::Receiver<CurrentAddresses>,
    switch: Switch,
    stop_serving: CancellationToken,
) {
    loop {
        let mut address = dns.address();
        let wanted = |now: &CurrentAddresses| now.addresses.dns.address().map(|at| at.ip());
        let closed = stop_serving.child_token();
        crate::spawn(dns.run(closed.clone()));

        let moved = addresses.wait_for(|now| wanted(now) != Some(address.ip()));
        if moved.await.is_err() {
            return;
        }
        closed.cancel();

        dns = loop {
            address.set_ip(wanted(&addresses.borrow()).unwrap_or(address.ip()));
            match Dns::bind(address, switch.clone()).await {
                Ok(dns) => break dns,
                Err(error) => warn!(%address, %error, "cannot move the DNS server; trying again"),
            }
            sleep(INGRESS_RETRY_DELAY).await;
        };
    }
}
