//! Reports the databases and uploads that tasks store among the files of their image.
use minicloud_core::state::Service;

use super::{Finding, Kind, Situation};

impl Situation {
    pub(super) fn of_unsaved(&self, service: &Service) -> Vec<Finding> {
        let name = &service.spec.name;
        let findings = self.state.unsaved(service.id).into_iter().map(|data| {
            Finding::warning(
                Kind::UnsavedData,
                format!(
                    "{name} stores data in {}, which is on no volume. An update or a restart loses it.",
                    data.path
                ),
                format!(
                    "To keep the data of {name} in future, {}. That is an update too, so first copy what you need, as with 'minicloud compose exec SERVICE cat FILE > COPY'.",
                    data.advice
                ),
            )
        });
        findings.collect()
    }
}
