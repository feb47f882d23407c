//! The problems of volumes: missing copies. `backup` has those of their backups.
use minicloud_client::types::Explanation;
use minicloud_core::state::Volume;

use super::copies::{Shortage, available, shortage};
use super::{Finding, Kind, Situation};
use crate::report::VolumeReport;
use crate::text::{count, list, node_name, sentence};

impl Situation {
    pub(super) fn of_volume(&self, volume: &Volume) -> Vec<Finding> {
        match (volume.as_snapshot(), volume.is_filling) {
            _ if volume.removing => return Vec::new(),
            (Some(_), _) => return Vec::from_iter(self.of_set_aside(volume)),
            (None, true) => return Vec::from_iter(self.of_unrestored(volume)),
            (None, false) => {}
        }

        let mut findings = Vec::from_iter(self.of_copies(volume));
        findings.extend(self.of_space(volume));
        findings.extend(self.of_backup(volume));
        findings
    }

    pub(super) fn explain_volume(&self, volume: &Volume) -> Explanation {
        let (name, mut findings) = (&volume.spec.name, self.of_volume(volume));
        let snapshots = self.state.snapshots_of(name);
        findings.extend(snapshots.filter_map(|row| self.of_set_aside(row)));
        let mut sentences = Vec::new();
        let nodes = Vec::from_iter(
            available(&self.state, volume)
                .iter()
                .map(|id| node_name(&self.state, *id)),
        );
        match (volume.node, nodes.len()) {
            _ if volume.awaits_data() || (volume.is_filling && volume.backup.is_some()) => {}
            _ if volume.is_filling => sentences.push(format!("Volume {name} does not have all its data yet, because a clone or a restore runs or was interrupted.")),
            (None, _) => sentences.push(format!("Volume {name} is on no node yet. It gets one with its first task.")),
            _ if shortage(&self.state, volume).is_some() => {}
            (_, 1) => sentences.push(format!("Volume {name} has one copy, on {}. It is missing whenever that node is down.", list(nodes))),
            (_, copies) => sentences.push(format!("Volume {name} has {copies} copies in sync, on {}.", list(nodes))),
        }
        if let Some(successor) = volume.copy_set.as_ref().and_then(|set| set.successor) {
            sentences.push(format!(
                "It is moving to {}.",
                node_name(&self.state, successor)
            ));
        }

        let mut explanation = self.explanation("volume", name, sentences, findings);
        explanation.sentences.extend(self.describe_backup(volume));
        explanation
    }

    pub(super) fn of_copies(&self, volume: &Volume) -> Option<Finding> {
        if let Some(finding) = self.of_unusable_copy(volume) {
            return Some(finding);
        }

        let (name, set) = (&volume.spec.name, volume.roles()?);
        let shortage = shortage(&self.state, volume)?;
        let is_up = |id: &_| self.state.nodes.get(id).is_some_and(|node| node.is_ready());
        let names = |ids: Vec<_>| {
            list(
                ids.into_iter()
                    .map(|id| node_name(&self.state, id))
                    .collect(),
            )
        };

        let down = names(set.holders().filter(|id| !is_up(id)).collect());
        let catching_up = names(set.behind.keys().copied().filter(is_up).collect());
        let start = format!("Run 'minicloud start' on {down}.");
        if shortage == Shortage::NoCopy {
            let were_removed = set.holders().all(|id| !self.state.nodes.contains_key(&id));
            let (summary, advice) = match (down.is_empty(), catching_up.is_empty()) {
                (false, _) if were_removed => (
                    format!("its data is only on {down}, which was removed from the cluster"),
                    format!(
                        "Restore it from a backup, or remove it with 'minicloud volume rm {name}' to start without data."
                    ),
                ),
                (false, true) => (format!("its data is only on {down}, which is down"), start),
                (false, false) => (
                    format!("it is in sync only on {down}, which is down"),
                    format!(
                        "{start} To continue with older data, see 'minicloud volume recover {name}'."
                    ),
                ),
                (true, _) => (
                    "no copy is in sync".to_owned(),
                    format!("See 'minicloud volume recover {name}'."),
                ),
            };
            return Some(Finding::problem(
                Kind::LacksCopies,
                format!("Volume {name} is missing: {summary}."),
                advice,
            ));
        }

        let (copies, wanted) = (
            available(&self.state, volume).len(),
            volume.copies.copies as usize,
        );
        let mut summary = format!(
            "Volume {name} has {copies} of {} in sync.",
            count(wanted, "copy")
        );
        let bad_disk = set.behind.keys().find_map(|id| {
            let node = self.state.nodes.get(id)?;
            Some((&node.hostname, node.description.disk_problem?))
        });
        let advice = if !down.is_empty() {
            summary += &format!(" The copy on {down} is down.");
            format!("{start} If that is not possible, add a node.")
        } else if let Some((node, problem)) = bad_disk {
            summary += &format!(" The disk of {node} {problem}.");
            "Repair the disk, or add a node.".to_owned()
        } else if !catching_up.is_empty() {
            summary += &format!(" The copy on {catching_up} is catching up.");
            format!("Watch the progress with 'minicloud volume inspect --pretty {name}'.")
        } else {
            let nodes = self.state.nodes.values();
            let active = nodes.filter(|node| node.takes_work()).count();
            summary += match active > copies {
                true => " No other active node meets the constraints of its service.",
                false => " No other node is active.",
            };
            format!(
                "Add a node that meets the constraints of its service, or run 'minicloud volume update --copies {copies} {name}'."
            )
        };

        if let Some(problem) = self
            .report_of(volume)
            .and_then(|report| report.problem.as_ref())
        {
            summary += &format!(" {}", sentence(problem));
        }
        Some(match shortage {
            Shortage::Degraded => Finding::warning(Kind::LacksCopies, summary, advice),
            Shortage::BelowMinimum(minimum) => Finding::problem(
                Kind::LacksCopies,
                format!("{summary} Writes wait until there are {minimum}."),
                advice,
            ),
            _ => Finding::problem(
                Kind::LacksCopies,
                format!("{summary} No other copy has taken over yet."),
                advice,
            ),
        })
    }

    pub(super) fn report_of(&self, volume: &Volume) -> Option<&VolumeReport> {
        self.load
            .nodes
            .get(&volume.node?)?
            .report
            .volumes
            .get(&volume.id)
    }
}
