//! Converts the orders of updates that version 0.5 has stored, when the cluster gets version 0.6.
//!
//! That version stopped the old task first whenever it had a volume, and stored `start-first` by itself for a service with
//! a Dockerfile. From 0.6 on, that value would let two tasks use a shared volume at the same time.
use std::sync::Arc;

use crate::spec::{ServiceSpec, UpdateOrder};
use crate::state::row::Row;
use crate::state::writer::Writer;

impl Writer<'_> {
    pub(super) fn drop_ignored_orders(&mut self) {
        for mut service in self.state.services.clone().values().cloned() {
            let row = Arc::make_mut(&mut service);
            let proven = row.proven.as_mut().map(|it| &mut it.spec);
            if drop_from([Some(&mut row.spec), row.previous_spec.as_mut(), proven]) {
                self.put(Row::Service(service));
            }
        }

        for mut deployment in self.state.deployments.clone().values().cloned() {
            let steps = Arc::make_mut(&mut deployment).steps.iter_mut();
            let specs = steps.flat_map(|step| {
                let before = step.before.as_mut().map(|it| &mut it.spec);
                [step.spec.as_mut(), before]
            });
            if drop_from(specs) {
                self.put(Row::Deployment(deployment));
            }
        }
    }
}

/// Returns whether a spec has changed.
fn drop_from<'a>(specs: impl IntoIterator<Item = Option<&'a mut Arc<ServiceSpec>>>) -> bool {
    let (start_first, mut has_changed) = (Some(UpdateOrder::StartFirst), false);
    for spec in specs.into_iter().flatten() {
        let has_order = [spec.update.order, spec.rollback.order].contains(&start_first);
        if !has_order || spec.task.volumes().next().is_none() {
            continue;
        }

        let spec = Arc::make_mut(spec);
        for config in [&mut spec.update, &mut spec.rollback] {
            config.order = config
                .order
                .filter(|order| *order != UpdateOrder::StartFirst);
        }
        has_changed = true;
    }
    has_changed
}
