//! Names the task that keeps others from a SQLite database.
use std::collections::BTreeSet;
use std::time::Duration;

use minicloud_core::state::Service;

use super::{Finding, Kind, Situation};
use crate::text::span;

impl Situation {
    pub(super) fn of_lock(&self, service: &Service) -> Option<Finding> {
        let reports = self
            .load
            .nodes
            .values()
            .filter_map(|node| node.report.services.get(&service.id));
        let (micros, task) = reports.filter_map(|report| report.blocking).max()?;
        let (name, task) = (&service.spec.name, self.state.tasks.get(&task)?);

        let end = match service.spec.mode.is_job() {
            true => format!("minicloud service rm {name}"),
            false => format!("minicloud service update --force {name}"),
        };
        Some(Finding::problem(
            Kind::Lock,
            format!(
                "Task {} has held the lock of a SQLite database for {}, so others get 'database is locked'.",
                self.state.task_name(task),
                span(Duration::from_micros(micros))
            ),
            format!("Keep transactions and reads short. To end this one, run '{end}'."),
        ))
    }

    /// The locks of other services that mount one of its volumes or folders.
    pub(super) fn of_locks_beside(&self, service: &Service) -> Vec<Finding> {
        let own = BTreeSet::from_iter(sources(service));
        let others = self
            .state
            .services
            .values()
            .filter(|other| other.id != service.id);
        let sharing = others.filter(|other| sources(other).any(|source| own.contains(&source)));
        sharing.filter_map(|other| self.of_lock(other)).collect()
    }
}

fn sources(service: &Service) -> impl Iterator<Item = &String> {
    service.spec.task.mounts.iter().map(|mount| &mount.source)
}
