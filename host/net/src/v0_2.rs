//! The public names of version 0.2 that have since moved or changed. Programs that were written
//! against 0.2 use them. Our own code does not use them.
use std::net::SocketAddr;

use minicloud_core::id::NetworkId;

use crate::{Connection, NetError, Switch};

pub use crate::{PublishedUdpPort as UdpDoor, UdpPortId as DoorId};

pub mod limits {
    pub use crate::limits::{
        BACKENDS_PER_RETRY_MAX as BACKENDS_PER_LOOK_MAX,
        EXTERNAL_CLIENT_IDLE_MAX as OUTSIDE_CLIENT_IDLE,
        EXTERNAL_CLIENTS_MAX as OUTSIDE_CLIENTS_MAX, ROUND_INTERVAL_MIN as LOOK_INTERVAL_MIN,
    };

    pub const TASK_BUFFER_BYTES: usize = 64 << 20;
}

#[doc(hidden)]
impl Switch {
    pub fn open_door(&self) -> UdpDoor {
        self.publish_udp_port()
    }

    pub async fn connect_from_network(
        &self,
        client: SocketAddr,
        network: NetworkId,
        remote: SocketAddr,
    ) -> Result<Connection, NetError> {
        self.connect_on_network(client, network, remote).await
    }
}
