//! Admits a deployment of a preview, and creates what its services need.
use crate::access::check_stack;
use crate::access::names::is_named_after;
use crate::command::Rejection;
use crate::limits::PREVIEWS_PER_STACK_MAX;
use crate::preview::{Preview, PreviewState, PreviewUpdate, check_name};
use crate::state::{ClusterState, Writer};

impl Writer<'_> {
    pub(super) fn deploy_preview(&mut self, update: &PreviewUpdate) -> Result<(), Rejection> {
        let wanted = &update.preview;
        let old = self.state.preview_named(&wanted.stack);
        if old.is_some_and(|old| old.deployment == wanted.deployment) {
            return Ok(());
        }
        self.state.check_preview_turn(wanted)?;

        // The rehearsal deploys the branch at once, so that a mistake in it shows before any data is cloned.
        let mut copy = self.state.clone();
        let mut rehearsal = Writer::new(&mut copy, self.index, self.at);
        let row = rehearsal.prepare_preview(update)?;
        if update.resets {
            rehearsal.stop_preview(row.clone(), PreviewState::Clearing);
        }
        rehearsal.open_preview(row)?;

        let row = self.prepare_preview(update)?;
        match update.resets {
            true => self.stop_preview(row, PreviewState::Clearing),
            false => self.open_preview(row)?,
        }
        Ok(())
    }

    fn prepare_preview(&mut self, update: &PreviewUpdate) -> Result<Preview, Rejection> {
        let mut row = update.preview.clone();
        let old = self.state.preview(row.id);
        row.created_at = old.map_or(self.at, |old| old.created_at);
        (row.state, row.failure) = (PreviewState::Open, None);
        self.renew(&mut row)?;
        self.put_preview(row.clone());

        for (id, spec) in &update.networks {
            self.create_network(*id, spec)?;
        }
        for (id, spec) in &update.files {
            self.create_file(*id, spec)?;
        }
        Ok(row)
    }

    pub(super) fn open_preview(&mut self, mut row: Preview) -> Result<(), Rejection> {
        let waiting = row.waiting.take();
        (row.state, row.scrub) = (PreviewState::Open, None);
        self.put_preview(row);
        waiting.map_or(Ok(()), |branch| self.begin_deployment(&branch))
    }
}

impl ClusterState {
    /// Checks that the preview can get a deployment now. The error is stale if it can get one later.
    pub fn check_preview_turn(&self, wanted: &Preview) -> Result<(), Rejection> {
        let stack = &wanted.stack;
        let changed = || Rejection::Stale(format!("the preview {stack} has changed; try again"));
        let Some(old) = self.preview_named(stack) else {
            return match wanted.revision.0 {
                0 => self.check_new_preview(wanted),
                _ => Err(changed()),
            };
        };

        if old.origin != wanted.origin {
            return Err(taken(stack));
        }
        if !old.is_settled() {
            let state = old.state;
            return Err(Rejection::Stale(format!(
                "the preview {stack} is still {state}; try again"
            )));
        }
        if (old.id, old.revision) != (wanted.id, wanted.revision) {
            return Err(changed());
        }
        self.check_not_deploying(stack)
    }

    fn check_new_preview(&self, new: &Preview) -> Result<(), Rejection> {
        let Preview {
            stack,
            origin,
            name,
            ..
        } = new;
        check_name(name).map_err(Rejection::Invalid)?;
        check_stack(origin)
            .and(check_stack(stack))
            .map_err(Rejection::Invalid)?;
        if self
            .preview_named(origin)
            .or(self.preview_of(origin))
            .is_some()
        {
            return Err(Rejection::Invalid(format!(
                "{origin} is a preview itself; use the name of its original"
            )));
        }

        let shares_host =
            |other: &Preview| new.has_label(&other.label()) || other.has_label(&new.label());
        if self.uses_names_of(stack)
            || self.preview(new.id).is_some()
            || self.previews().any(|other| shares_host(other))
        {
            return Err(taken(stack));
        }

        if self.previews().filter(|it| it.origin == *origin).count() >= PREVIEWS_PER_STACK_MAX {
            return Err(Rejection::Conflict(format!(
                "{origin} has the maximum of {PREVIEWS_PER_STACK_MAX} previews; remove some with 'minicloud preview rm'"
            )));
        }
        Ok(())
    }

    /// Volumes whose data is being deleted do not count, because a node that is down can keep them for long.
    fn uses_names_of(&self, stack: &str) -> bool {
        let is_in = |other: &str| other == stack || is_named_after(other, stack);
        let is_purged = |name: &str| {
            let mut rows = self.volumes.values();
            self.volume_named(name).is_none()
                && rows.any(|row| row.removing && row.spec.name == name)
        };

        let mut rows = self.objects().filter(|object| object.key.is_some());
        let mut granted = self.users.values().flat_map(|user| &user.grants.stacks);
        rows.any(|row| {
            (is_named_after(row.name, stack) || row.label().is_some_and(is_in))
                && !is_purged(row.name)
        }) || granted.any(|other| is_in(other))
            || self.deployments().any(|row| is_in(&row.stack))
            || self.previews().any(|other| is_in(&other.stack))
    }
}

fn taken(stack: &str) -> Rejection {
    Rejection::Conflict(format!(
        "another stack or object uses the name {stack}; choose another name for the preview"
    ))
}
