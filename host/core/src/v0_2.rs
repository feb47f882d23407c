//! The public names of version 0.2 that have since moved or changed. Programs that were written
//! against 0.2 use them. Our own code does not use them.
use crate::id::{NodeId, VolumeId};
use crate::spec::{HealthCheck, PublishedPort};
use crate::state::{ClusterState, EGRESS, Network, Service};

pub use crate::plan::allows_restart as is_followed;

#[doc(hidden)]
impl HealthCheck {
    pub fn patience_ms(&self) -> u64 {
        self.startup_timeout_ms()
    }
}

#[doc(hidden)]
impl ClusterState {
    pub fn volumes_leaving(&self, node: NodeId) -> Vec<VolumeId> {
        self.volumes_to_delete(node)
    }
}

#[doc(hidden)]
impl Network {
    pub fn is_egress(&self) -> bool {
        self.spec.name == EGRESS
    }
}

#[doc(hidden)]
impl Service {
    pub fn ports_wanted(&self) -> &[PublishedPort] {
        self.effective_ports()
    }
}
