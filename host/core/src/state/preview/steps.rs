//! Moves a preview from state to state. The leader asks for the next step, and `apply` checks it again.
use std::collections::BTreeSet;
use std::sync::Arc;

use crate::access::names::is_named_after;
use crate::command::Rejection;
use crate::deployment::{Deployment, DeploymentFailure, DeploymentState};
use crate::preview::{Preview, PreviewState, PreviewStep};
use crate::state::{ClusterState, RowKey, Service, Volume, Writer};

impl ClusterState {
    pub fn preview_step(&self, row: &Preview) -> PreviewStep {
        let advance_if = |is_done| match is_done {
            true => PreviewStep::Advance,
            false => PreviewStep::Wait,
        };
        let has_stopped = || self.services_of_preview(row).next().is_none();

        match row.state {
            PreviewState::Open | PreviewState::Closed => PreviewStep::Wait,
            PreviewState::Clearing | PreviewState::Opening | PreviewState::Closing => {
                advance_if(has_stopped())
            }
            PreviewState::Cloning => {
                let mut clones = row.clones.iter();
                let missing =
                    clones.find(|it| self.volume_named(&it.target).is_none_or(|it| it.is_filling));
                missing.map_or(PreviewStep::Advance, |it| PreviewStep::Clone(it.clone()))
            }
            PreviewState::Scrubbing => match self.scrub_of_preview(row).map(|scrub| scrub.state) {
                Some(DeploymentState::Running) => PreviewStep::Wait,
                Some(DeploymentState::Succeeded) => PreviewStep::Compact,
                _ => PreviewStep::Advance,
            },
            PreviewState::Removing => advance_if(has_stopped() && !self.is_purging(row)),
        }
    }

    /// Includes those that are being removed.
    pub fn services_of_preview(&self, row: &Preview) -> impl Iterator<Item = &Arc<Service>> {
        let services = self.services.values();
        services.filter(|service| is_named_after(&service.spec.name, &row.stack))
    }

    fn volumes_of_preview(&self, row: &Preview) -> impl Iterator<Item = &Arc<Volume>> {
        let volumes = self.volumes.values();
        volumes.filter(|volume| is_named_after(&volume.spec.name, &row.stack))
    }

    fn scrub_of_preview(&self, row: &Preview) -> Option<&Arc<Deployment>> {
        self.deployment(row.scrub.as_ref()?.id)
    }

    /// A node that is down deletes the data when it returns.
    fn is_purging(&self, row: &Preview) -> bool {
        let volumes = self
            .volumes_of_preview(row)
            .filter(|volume| volume.removing);
        let mut holders = volumes.flat_map(|volume| volume.deleted_on());
        holders.any(|node| self.nodes.get(&node).is_some_and(|node| node.is_ready()))
    }
}

impl Writer<'_> {
    pub(super) fn advance_preview(&mut self, mut row: Preview) -> Result<(), Rejection> {
        let step = self.state.preview_step(&row);
        if !matches!(step, PreviewStep::Advance | PreviewStep::Compact) {
            return Err(Rejection::Stale(
                "the preview cannot advance yet".to_owned(),
            ));
        }

        match row.state {
            PreviewState::Clearing => {
                self.purge_volumes(&row, |_| true);
                row.state = PreviewState::Cloning;
                self.put_preview(row);
            }
            PreviewState::Cloning => self.begin_scrub(row),
            PreviewState::Scrubbing if step == PreviewStep::Compact => {
                row.scrub = None;
                row.is_scrubbed = row.clones.iter().all(|clone| clone.is_scrubbed);
                self.stop_preview(row, PreviewState::Opening);
            }
            PreviewState::Scrubbing => {
                let failure = self
                    .state
                    .scrub_of_preview(&row)
                    .and_then(|it| it.failure.clone());
                let mut failure = failure.unwrap_or_default();
                failure
                    .causes
                    .insert(0, "the job that scrubs the data has failed".to_owned());
                self.close_preview(row, failure);
            }
            PreviewState::Opening => self.begin_branch(row),
            PreviewState::Closing => {
                self.purge_volumes(&row, |_| true);
                row.state = PreviewState::Closed;
                self.put_preview(row);
            }
            PreviewState::Removing => self.end_preview(row),
            PreviewState::Open | PreviewState::Closed => {}
        }
        Ok(())
    }

    /// Removes the services, and the history from which a rollback could bring them back.
    pub(super) fn stop_preview(&mut self, mut row: Preview, next: PreviewState) {
        let services = self
            .state
            .services_of_preview(&row)
            .filter(|it| !it.removing);
        for id in Vec::from_iter(services.map(|service| service.id)) {
            self.remove_service(id).expect("the service exists");
        }
        self.forget_deployments(&row.stack);

        row.state = next;
        self.put_preview(row);
    }

    pub(super) fn close_preview(&mut self, mut row: Preview, failure: DeploymentFailure) {
        (row.scrub, row.waiting, row.failure) = (None, None, Some(failure));
        self.stop_preview(row, PreviewState::Closing);
    }

    fn begin_scrub(&mut self, mut row: Preview) {
        let Some(scrub) = row.scrub.clone() else {
            return self.begin_branch(row);
        };

        row.state = PreviewState::Scrubbing;
        self.put_preview(row.clone());
        if let Err(rejection) = self.begin_deployment(&scrub) {
            let cause = format!("cannot start the job that scrubs the data: {rejection}");
            self.close_preview(row, DeploymentFailure::of(cause));
        }
    }

    /// The branch gets no volume that only the scrub has needed.
    fn begin_branch(&mut self, row: Preview) {
        let specs = row.waiting.iter().flat_map(|branch| branch.needed_specs());
        let mounted = BTreeSet::from_iter(specs.flat_map(|spec| spec.task.volumes()));
        self.purge_volumes(&row, |volume| !mounted.contains(&volume.spec.name));

        if let Err(rejection) = self.open_preview(row.clone()) {
            self.close_preview(row, DeploymentFailure::of(rejection.to_string()));
        }
    }

    /// The row stays until the nodes have deleted the data.
    fn end_preview(&mut self, row: Preview) {
        if self.purge_volumes(&row, |_| true) > 0 {
            return self.put_preview(row);
        }

        let before = self.state.clone();
        let is_own = |name: &str| is_named_after(name, &row.stack);
        for file in before.files.values().filter(|it| is_own(&it.spec.name)) {
            self.remove(RowKey::File(file.id));
        }
        for network in before.networks.values().filter(|it| is_own(&it.spec.name)) {
            self.remove(RowKey::Network(network.id));
        }
        self.forget_deployments(&row.stack);
        self.remove(RowKey::Preview(row.id));
    }

    /// Returns the number of volumes, which includes their snapshots.
    fn purge_volumes(&mut self, row: &Preview, is_chosen: impl Fn(&Volume) -> bool) -> usize {
        let volumes = self.state.volumes_of_preview(row);
        let chosen = Vec::from_iter(volumes.filter(|it| !it.removing && is_chosen(it)).cloned());
        for volume in &chosen {
            self.delete_volume(volume);
        }
        chosen.len()
    }
}
