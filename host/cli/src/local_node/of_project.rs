//! Creates the node of a compose project.
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::os::unix::fs::DirBuilderExt;
use std::path::Path;

use anyhow::Context;
use minicloud_client::Client;
use minicloud_core::state::Availability;
use minicloud_node::node::{Addresses, Start};

use super::data_dir::PROJECT_MARKER;
use super::launch::{Creates, launch};
use super::leftovers;
use crate::flags::address;

/// Creates and starts a node for a project, whose published ports listen on `ip`.
pub(crate) fn create_for_project(folder: &Path, ip: IpAddr) -> anyhow::Result<Client> {
    let existed = folder.is_dir();
    let start = new_cluster(ip)?;
    create_directory(folder)?;

    launch(folder, start, Creates::Cluster).inspect_err(|_| {
        // `launch` has removed the files of the failed node.
        if !existed {
            let _ = std::fs::remove_dir(folder);
        }
    })
}

/// Creates the data directory with the marker file. The marker exists before the node, so that
/// the node belongs to the project even if this command is interrupted.
fn create_directory(folder: &Path) -> anyhow::Result<()> {
    leftovers::remove(folder)?;
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
        .and_then(|()| std::fs::write(folder.join(PROJECT_MARKER), ""))
        .with_context(|| {
            format!(
                "cannot create the directory {} (choose another one with --data-dir)",
                folder.display()
            )
        })
}

/// Settings for a cluster of one node, whose published ports listen on `ip`.
fn new_cluster(ip: IpAddr) -> anyhow::Result<Start> {
    let node_ip = if ip.is_unspecified() {
        Ipv4Addr::LOCALHOST.into()
    } else {
        ip
    };
    // No other node joins the cluster, so any free port works.
    let socket = std::net::UdpSocket::bind((node_ip, 0))
        .with_context(|| format!("{node_ip} is not an address of this machine"))?;
    let listen = SocketAddr::new(node_ip, socket.local_addr()?.port());

    Ok(Start::CreateCluster {
        addresses: Addresses {
            listen,
            advertise: listen,
            ingress: ip,
            dns: address::default_dns(listen),
            port_offset: 0,
        },
        availability: Availability::Active,
        address_pool: ipnet::Ipv4Net::new_assert(Ipv4Addr::new(10, 0, 0, 0), 8),
        hostname: None,
    })
}
