//! Converts the rows that older versions have written, once, when the cluster version rises.
mod egress_network;
mod inferred;
mod orders;
mod owners;

use super::{ClusterState, Rule, Writer};

impl Writer<'_> {
    /// `before` is the state just before the version was raised. The planner removes the network `egress` afterwards.
    pub(super) fn migrate(&mut self, before: &ClusterState) {
        for service in before.services.keys() {
            self.keep_template(*service);
        }
        self.update_histories();

        let after = self.state.cluster_version();
        let begins = |rule: Rule| rule.holds_in(after) && !before.follows(rule);
        if begins(Rule::StartFirstWithVolumes) {
            self.drop_ignored_orders();
        }
        if begins(Rule::Ownership) {
            self.record_all_owners(before);
        }
    }
}
