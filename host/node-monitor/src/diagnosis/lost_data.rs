//! The problems of volumes whose disks have lost data.
use minicloud_core::state::Volume;

use super::copies::{Shortage, shortage};
use super::{Finding, Kind, Situation};
use crate::text::node_name;

impl Situation {
    /// The node of the volume cannot use its copy, and no other one takes over.
    pub(super) fn of_unusable_copy(&self, volume: &Volume) -> Option<Finding> {
        let (name, id) = (&volume.spec.name, volume.node?);
        let report = self.load.nodes.get(&id)?.report.volumes.get(&volume.id)?;
        let problem = report.problem.as_ref()?;
        if !matches!(shortage(&self.state, volume), None | Some(Shortage::NoCopy)) {
            return None;
        }

        let node = node_name(&self.state, id);
        let mut advice = format!(
            "If the disk with volumes/{} is not mounted on {node}, mount it.",
            volume.id
        );
        if volume
            .copy_set
            .as_ref()
            .is_some_and(|set| !set.has_leader())
        {
            advice +=
                &format!(" To continue with what is left, see 'minicloud volume recover {name}'.");
        }
        advice += &match volume.backup {
            Some(_) => format!(
                " To restore its backup, run 'minicloud volume restore --force --from {name} {name}'."
            ),
            None => " Otherwise, restore a backup or a snapshot.".to_owned(),
        };
        Some(Finding::problem(
            Kind::LacksCopies,
            format!("Volume {name} has a problem on {node}: {problem}."),
            advice,
        ))
    }

    pub(super) fn of_set_aside(&self, snapshot: &Volume) -> Option<Finding> {
        let (volume, _) = snapshot
            .as_snapshot()
            .filter(|_| snapshot.was_set_aside())?;
        let (name, age) = (&snapshot.spec.name, self.since(snapshot.created_at));
        let node = node_name(&self.state, snapshot.node?);
        Some(Finding::problem(
            Kind::CopySetAside,
            format!(
                "Volume {volume} may lack changes that its copy on {node} had. That copy became the snapshot {name} {age} ago."
            ),
            format!(
                "Look at it with 'minicloud volume files {name}', or return to it with 'minicloud volume restore --force {name}'. Then remove it with 'minicloud volume snapshot rm {name}'."
            ),
        ))
    }
}
