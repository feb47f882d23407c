//! Removes the built-in network `egress` from a cluster that an older version has created.
//!
//! The network carried no traffic, so its services and tasks continue without a restart.
use std::sync::Arc;

use crate::id::NetworkId;
use crate::spec::ServiceSpec;
use crate::state::{ClusterState, Row, RowKey, Service, Skip, Writer};

impl ClusterState {
    pub fn egress_network(&self) -> Option<NetworkId> {
        self.cluster.as_ref()?.settings.egress_network
    }
}

impl Writer<'_> {
    pub(in crate::state) fn remove_egress_network(&mut self) -> Result<(), Skip> {
        let before = self.state.clone();
        let (Some(network), Some(mut row)) = (before.egress_network(), before.cluster) else {
            return Err(Skip("the network was removed"));
        };

        for id in before.services.keys() {
            self.edit_service(*id, |service| detach(service, network));
        }
        for task in before.tasks.values() {
            if task.addresses.contains_key(&network) {
                self.edit_task(task.id, |task| {
                    task.addresses.retain(|id, _| *id != network)
                });
            }
        }
        self.remove(RowKey::Network(network));

        let cluster = Arc::make_mut(&mut row);
        cluster.settings.egress_network = None;
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }
}

/// Changes the earlier specs too, so that a rollback remains possible.
fn detach(service: &mut Service, network: NetworkId) {
    let detach_spec = |spec: &mut Arc<ServiceSpec>| {
        let networks = &mut Arc::make_mut(spec).networks;
        networks.retain(|attachment| attachment.network != network);
    };

    service.vips.remove(&network);
    detach_spec(&mut service.spec);
    if let Some(previous) = &mut service.previous_spec {
        detach_spec(previous);
    }
    if let Some(proven) = &mut service.proven {
        detach_spec(&mut proven.spec);
    }
}
