//! Decides who may deploy, change and remove the previews of a stack.
//!
//! The deployers of a stack own its previews. The stack `shop:previews` in the grants of a user means only the
//! previews of `shop` that have none of its data, and `shop:previews+data` all of them.
use crate::access::Grants;
use crate::access::grants::{WITH_DATA, WITHOUT_DATA};
use crate::copies::CopiesCommand;
use crate::id::VolumeId;
use crate::preview::{Preview, PreviewCommand, PreviewState};
use crate::state::ClusterState;

/// Data from outside would reach a preview without its scrub, and users who may have no data.
pub(super) fn check_volume_of_preview(
    state: &ClusterState,
    command: &CopiesCommand,
) -> Result<(), String> {
    let by_name = |name: &str| state.preview_of(name).map(|preview| preview.id);
    let by_id = |id: VolumeId| by_name(&state.volumes.get(&id)?.spec.name);

    let (target, source) = match command {
        CopiesCommand::BeginFill(fill) => (by_name(&fill.name), fill.source.and_then(by_id)),
        CopiesCommand::Undelete(undelete) => (by_name(&undelete.name), None),
        CopiesCommand::Configure { volume, .. } if by_id(*volume).is_some() => {
            return Err(
                "only an administrator can change the copies of a volume of a preview".to_owned(),
            );
        }
        _ => return Ok(()),
    };
    if target.is_some() && target != source {
        return Err(
            "a preview gets data only with 'minicloud deploy --preview NAME --with-data'"
                .to_owned(),
        );
    }
    Ok(())
}

impl Grants {
    /// The error is the message for the user.
    pub fn check_previews(&self, state: &ClusterState, origin: &str) -> Result<(), String> {
        if self.lists(&format!("{origin}{WITHOUT_DATA}")) || self.has_data_of(state, origin) {
            return Ok(());
        }
        Err(format!(
            "stack '{origin:.100}' is not in your stacks; ask an administrator to add it, or {origin:.100}{WITHOUT_DATA}, with 'minicloud user update --stack'"
        ))
    }

    /// Code that runs in a preview can read its data. The error is the message for the user.
    pub fn check_preview(&self, state: &ClusterState, preview: &Preview) -> Result<(), String> {
        let Preview { origin, stack, .. } = preview;
        self.check_previews(state, origin)?;
        if preview.has_data && !self.has_data_of(state, origin) {
            return Err(format!(
                "a preview with the data of {origin}, such as {stack}, needs the stack {origin}{WITH_DATA}; use another name without --with-data, or ask an administrator"
            ));
        }
        Ok(())
    }

    /// Until a preview is open, its data may not be scrubbed, and its services have the settings of the original.
    pub(super) fn owns_preview(&self, state: &ClusterState, preview: &Preview) -> bool {
        let is_open = preview.state == PreviewState::Open;
        self.has_stack(state, &preview.origin)
            || (is_open && self.check_preview(state, preview).is_ok())
    }

    pub(super) fn check_preview_command(
        &self,
        state: &ClusterState,
        command: &PreviewCommand,
    ) -> Result<(), String> {
        let check_current = |id| {
            state
                .preview(id)
                .map_or(Ok(()), |row| self.check_preview(state, row))
        };
        match command {
            PreviewCommand::Deploy(update) => {
                check_current(update.preview.id)?;
                self.check_preview(state, &update.preview)
            }
            PreviewCommand::Change { id, .. } | PreviewCommand::Remove { id } => check_current(*id),
            _ => Err("only an administrator can make this change".to_owned()),
        }
    }

    fn has_data_of(&self, state: &ClusterState, origin: &str) -> bool {
        self.has_stack(state, origin) || self.lists(&format!("{origin}{WITH_DATA}"))
    }
}
