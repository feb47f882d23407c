//! The command that records the progress of an upgrade, and drains the node of its step.
use std::sync::Arc;

use super::cluster::no_cluster;
use super::{Availability, ClusterState, Row, Writer};
use crate::command::Rejection;
use crate::upgrade::Upgrade;

impl ClusterState {
    /// The latest upgrade, even if it has ended.
    pub fn upgrade(&self) -> Option<&Arc<Upgrade>> {
        self.cluster.as_ref()?.upgrade.as_ref()
    }

    pub fn running_upgrade(&self) -> Option<&Arc<Upgrade>> {
        self.upgrade().filter(|upgrade| !upgrade.phase.has_ended())
    }
}

impl Writer<'_> {
    pub(super) fn set_upgrade(&mut self, new: &Upgrade) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let old = self.state.running_upgrade();
        if let Some(old) = old.filter(|old| old.id != new.id) {
            return Err(Rejection::Conflict(format!(
                "the upgrade to {} is still running; watch it with 'minicloud upgrade'",
                old.version
            )));
        }
        if old.map(|old| old.revision).unwrap_or_default() != new.revision {
            return Err(Rejection::Stale(
                "the upgrade has continued meanwhile; try again".to_owned(),
            ));
        }

        let drained = |upgrade: &Upgrade| {
            let step = upgrade.step?;
            Some((step.node, step.restores?))
        };
        let (before, after) = (old.and_then(|old| drained(old)), drained(new));
        if let Some((node, availability)) = before.filter(|_| before != after) {
            // A user may have chosen another availability meanwhile.
            self.edit_node(node, |node| {
                if node.availability == Availability::Drain {
                    node.availability = availability;
                }
            });
        }
        if let Some((node, _)) = after.filter(|_| before != after) {
            self.edit_node(node, |node| node.availability = Availability::Drain);
        }

        let mut new = new.clone();
        (new.changed_at, new.revision) = (self.at, self.index);
        Arc::make_mut(&mut row).upgrade = Some(Arc::new(new));
        self.put(Row::Cluster(row));
        Ok(())
    }
}
