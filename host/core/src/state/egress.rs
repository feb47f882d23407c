//! The egress settings of the cluster, and the checks that keep egress rules and subnets apart.
use std::sync::Arc;

use ipnet::Ipv4Net;

use crate::command::Rejection;
use crate::egress::Policy;
use crate::spec::{Egress, EgressChange, EgressRule, ServiceSpec};

use super::cluster::no_cluster;
use super::{ClusterState, Row, Writer, validate};

impl Writer<'_> {
    pub(super) fn update_egress(&mut self, change: &EgressChange) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let egress = change.applied_to(Egress::clone(&row.egress));

        validate::egress(&egress)?;
        if egress.rules.contains(&EgressRule::Default) {
            return Err(Rejection::Invalid(
                "the egress rule 'default' is only for services; a new cluster has the rule 'public'"
                    .to_owned(),
            ));
        }
        for service in self.state.services.values() {
            if !service.removing {
                self.state.check_egress(&service.spec, &egress)?;
            }
        }

        let cluster = Arc::make_mut(&mut row);
        cluster.egress = Arc::new(egress);
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }
}

impl ClusterState {
    /// Returns the egress settings of the cluster.
    pub fn egress(&self) -> Arc<Egress> {
        let cluster = self.cluster.as_ref();
        cluster.map_or_else(Arc::default, |cluster| Arc::clone(&cluster.egress))
    }

    /// Checks that no address is both on a network of the service and outside the cluster.
    pub(super) fn check_egress(
        &self,
        spec: &ServiceSpec,
        cluster: &Egress,
    ) -> Result<(), Rejection> {
        let attachments = spec.networks.iter();
        let networks = attachments.filter_map(|attachment| self.networks.get(&attachment.network));
        let are_internal = networks.clone().map(|network| network.spec.internal);
        let policy = Policy::new(&spec.task.egress, cluster, are_internal);

        for network in networks {
            if let Some(subnet) = network.subnet
                && let Some(rule) = policy.rules().find(|rule| rule.overlaps(subnet))
            {
                return Err(Rejection::Conflict(format!(
                    "egress rule {rule} overlaps network '{}' ({subnet}) of service '{}'; narrow the rule, or use a network with another --subnet",
                    network.spec.name, spec.name
                )));
            }
        }
        Ok(())
    }

    /// Returns a rule of the cluster or of any service that names addresses of `subnet`.
    pub(crate) fn rule_overlapping(&self, subnet: Ipv4Net) -> Option<&EgressRule> {
        let of_cluster = self
            .cluster
            .iter()
            .flat_map(|cluster| &cluster.egress.rules);
        let services = self.services.values();
        let of_services = services.flat_map(|service| &service.spec.task.egress.rules);
        of_cluster
            .chain(of_services)
            .find(|rule| rule.overlaps(subnet))
    }
}
