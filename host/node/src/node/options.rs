//! The options of a node.
use std::fs::File;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;

use ipnet::Ipv4Net;
use minicloud_core::state::Availability;
use serde::{Deserialize, Serialize};

use crate::addresses::{Addresses, MetricsListen};
use crate::api::Page;
use crate::worker::executor::Executor;
use crate::worker::images::BundledImage;

/// How a node starts.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Start {
    /// Creates a cluster with this node as its first manager.
    CreateCluster {
        addresses: Addresses,
        availability: Availability,
        /// The cluster takes the subnets of networks from this range.
        address_pool: Ipv4Net,
        /// The default is the hostname of the machine.
        hostname: Option<String>,
    },
    /// Joins an existing cluster. The token determines the cluster and the role of the node.
    Join {
        addresses: Addresses,
        availability: Availability,
        manager: SocketAddr,
        token: String,
        hostname: Option<String>,
    },
    /// Starts the node that the data directory contains.
    Open,
}

/// What the user changes when an existing node starts. The default changes nothing.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Reopen {
    /// Replaces the stored addresses.
    pub addresses: Option<Addresses>,
    /// Whether the user has named the advertised address. It then stays even if the machine lacks it.
    pub is_advertise_chosen: bool,
    /// The address of a manager, for a node that knows only outdated ones.
    pub manager: Option<SocketAddr>,
    /// Whether to start a node that was refused as a copy. It is refused again if the original runs.
    pub forget_refusal: bool,
    /// Replaces the stored address for metrics. It also applies to a new node.
    #[serde(default)]
    pub metrics: Option<MetricsListen>,
}

/// What the binary passes to a node.
pub struct NodeOptions {
    pub data_dir: PathBuf,
    pub executor: Arc<dyn Executor>,
    pub bundled: Vec<BundledImage>,
    /// The files of the dashboard.
    pub page: Page,
    /// Whether tasks may write more data to the disk of this file.
    pub has_space: fn(&File) -> bool,
}
