//! The public names of version 0.2 that have since moved or changed. Programs that were written
//! against 0.2 use them. Our own code does not use them.
use std::net::UdpSocket;

use minicloud_client::image::Reference;
use minicloud_core::id::{NodeId, TaskId, VolumeId};
use minicloud_core::task::TaskStatus;
use minicloud_node_base::disk::FileError;
use minicloud_node_base::env::{Env, Random};
use minicloud_node_consensus::bootstrap::ClusterOptions;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::identity::Fingerprint;
use minicloud_node_transport::peers::Peers;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::manager::liveness::{Liveness, LivenessHandle};
use crate::manager::seal::{SealKey, SealKeyError, SealKeys};
use crate::node::data_dir::{DataDir, NodeFile};
use crate::node::member::{MemberError, create_cluster, local_address};
use crate::testing::FakeExecutor;
use crate::worker::images::{ImageError, Images, Named};
use crate::worker::logs::{Cursor, LogRecord};
use crate::worker::session::SessionHandle;

/// The modules at the root of the package.
pub mod root {
    pub use crate::manager::{dispatcher, leader, liveness};
    pub use crate::worker::{agent, executor, session};
    pub use minicloud_node_consensus::{cluster, events, replicated, token};
    pub use minicloud_node_network::{dns, ingress};
    pub use minicloud_node_transport::{frame, identity, peers, router};

    pub mod client {
        pub use minicloud_client::{Client, ClientError, Lines, NetworkStream};
    }

    pub mod data_dir {
        pub use crate::node::data_dir::{DataDir, DataDirError, NODE, NodeFile};
        pub use minicloud_node_base::disk::write_atomic;
    }

    pub mod files {
        pub use crate::manager::files::{
            Content, Denied, FileHandler as FileDesk, FileRequest as Wanted, FileService,
        };
        pub use crate::worker::files::{ClusterFiles, FileCache as Held, FileSource};
    }

    pub mod founding {
        pub use minicloud_node_consensus::bootstrap::{
            ClusterOptions as Founding, FIRST_NODE as FOUNDER, prepare, write_log,
        };
    }

    pub mod hello {
        pub use minicloud_node_transport::hello::{send_hello as introduce, *};
    }

    pub mod images {
        pub use crate::worker::images::{ImageReconciler as ImageKeeper, *};
        pub use minicloud_client::image::{ImageDefaults, ParseReferenceError, Reference};
    }

    pub mod join {
        pub use crate::manager::join::{JoinHandler as JoinDesk, *};
    }

    pub mod logs {
        pub use crate::worker::logs::{Cursor as Told, *};
    }

    pub mod member {
        pub use crate::node::member::*;
        pub use crate::v0_2::found;
    }

    pub mod oci {
        pub use minicloud_client::types::Login;
        pub use minicloud_node_registry::*;
    }

    pub mod overlay {
        pub use minicloud_node_network::overlay::{NodeTransport as Carrier, *};
    }

    pub mod quic {
        pub use minicloud_node_transport::quic::{
            JoinConnection as Newcomer, connect_joining_node as connect_newcomer, *,
        };
    }

    pub mod raft {
        pub use minicloud_node_consensus::raft::*;

        pub mod log {
            pub use minicloud_node_consensus::raft::log::{create as found, *};
        }
    }

    pub mod seal {
        pub use crate::manager::seal::{get_or_fetch_key as have_key, *};
    }

    pub mod usage {
        pub use crate::api::usage::*;
        pub use minicloud_node_network::ingress::UnboundPort;
    }

    pub mod volumes {
        pub use crate::worker::volumes::{remove_requested_volumes as remove_leaving, *};
    }
}

pub mod api {
    pub use minicloud_client::{socket, types};
}

pub mod limits {
    pub use crate::limits::{
        DATA_DIR_LOCK_POLL_INTERVAL as DYING_PROCESS_LOOK,
        DATA_DIR_LOCK_TIMEOUT as DYING_PROCESS_WAIT, DATAGRAM_BYTES_SAFE as DATAGRAM_BYTES_SURE,
        FETCHES_MAX as PREPARES_MAX, IMAGE_READ_TIMEOUT as IMAGE_SILENCE_MAX,
        REGISTRY_READ_TIMEOUT as REGISTRY_SILENCE_MAX, ROUND_PAUSE_MAX as REST_MAX,
        ROUND_PAUSE_MIN as REST_WORTH, SESSION_CONNECT_TIMEOUT as SESSION_DIAL_MAX,
        SESSION_IDLE_TIMEOUT as SESSION_SILENCE_MAX, STATUS_DEBOUNCE as STATUS_SETTLE,
    };

    pub const DNS_TCP_ANSWERS_MAX: usize = 32;
}

pub use crate::addresses::DnsListen as DnsDoor;

pub fn found(
    env: &Env,
    dir: &DataDir,
    socket: &UdpSocket,
    options: ClusterOptions,
) -> Result<NodeFile, MemberError> {
    create_cluster(env, dir, local_address(socket)?, options)
}

#[doc(hidden)]
impl Cursor {
    pub fn count(&mut self, record: &LogRecord) {
        self.advance(record);
    }
}

#[doc(hidden)]
impl FakeExecutor {
    pub fn preparing_most(&self) -> usize {
        self.preparing_max()
    }
}

#[doc(hidden)]
impl Images {
    pub fn unname(&self, reference: &Reference) -> Result<Option<Named>, ImageError> {
        self.remove_name(reference)
    }
}

#[doc(hidden)]
impl Liveness {
    pub fn beat(&mut self, node: NodeId, now: Instant) -> bool {
        self.record_heartbeat(node, now)
    }
}

#[doc(hidden)]
impl LivenessHandle {
    pub fn beat(&self, term: u64, node: NodeId) {
        self.record_heartbeat(term, node);
    }
}

#[doc(hidden)]
impl SealKeys {
    pub fn forget_but(&self, chosen: Option<&Fingerprint>) -> Result<(), FileError> {
        self.remove_all_except(chosen)
    }

    pub async fn to_seal(
        &self,
        peers: &Peers,
        cluster: &Cluster,
        random: &dyn Random,
    ) -> Result<SealKey, SealKeyError> {
        self.get_or_create_key(peers, cluster, random).await
    }
}

#[doc(hidden)]
impl SessionHandle {
    pub fn volumes_leaving(&self) -> watch::Receiver<Vec<VolumeId>> {
        self.volumes_to_delete()
    }

    pub fn volumes_gone(&self, volumes: Vec<VolumeId>) {
        self.report_removed_volumes(volumes);
    }

    pub fn last_word(&self, task: TaskId) -> Option<TaskStatus> {
        self.latest_status(task)
    }
}
