//! The events about the copies of a volume: `updated`, `filled`, `moving`, `promoted`, `copy_added`,
//! `copy_in_sync`, `copy_behind`, `copy_missed` and `copy_discarded`.
use crate::copies::CopySet;
use crate::id::NodeId;
use crate::state::Volume;

use super::{Event, Recorder, Subject};

impl Recorder<'_> {
    pub(super) fn copies(&mut self, old: &Volume, new: &Volume) {
        if old.is_filling && !new.is_filling {
            self.add_for_copy("filled", new, new.node);
        } else if old.copies != new.copies || old.backup != new.backup {
            self.add_for_copy("updated", new, new.node);
        }
        let Some(after) = new.copy_set.as_ref().filter(|_| !new.removing) else {
            return;
        };
        let before = old.roles();
        let before = before.unwrap_or_else(|| CopySet::new(after.leader, 1).into());

        if before.leader != after.leader || (after.has_leader() && !before.has_leader()) {
            self.add_for_copy("promoted", new, Some(after.leader));
        }
        for node in after.holders() {
            let action = match (
                before.in_sync.contains(&node),
                after.in_sync.contains(&node),
            ) {
                _ if !before.holds(node) => "copy_added",
                (false, true) => "copy_in_sync",
                (true, false) => "copy_behind",
                _ => continue,
            };
            let behind = before.behind.get(&node).map(|since| self.at.since(*since));
            let event = self.add_for_copy(action, new, Some(node));
            if let Some(behind) = behind {
                event.detail += &format!("; it was behind for {:.1} s", behind.as_secs_f64());
            }
        }
        for node in before.holders().filter(|node| !after.holds(*node)) {
            self.add_for_copy("copy_discarded", new, Some(node));
        }
        if after.missed.is_some() && after.missed != before.missed {
            self.add_for_copy("copy_missed", new, after.missed);
        }
        if after.successor.is_some() && after.successor != before.successor {
            self.add_for_copy("moving", new, after.successor);
        }
    }

    fn add_for_copy(
        &mut self,
        action: &'static str,
        volume: &Volume,
        node: Option<NodeId>,
    ) -> &mut Event {
        let in_sync = volume.roles().map_or(0, |set| set.usable().count());
        let node = self.hostname(node);

        let event = self.add(Subject::Volume, action, volume.id, &volume.spec.name);
        event.node = node;
        event.detail = format!("{in_sync} of {} copies in sync", volume.copies.copies);
        event
    }
}
