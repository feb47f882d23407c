//! Turns the progress of repairs into the event `copy_repairing`. The log does not have the progress, so each manager
//! asks the leading copies. It does so only while a copy on a ready node is behind.
use std::collections::BTreeMap;
use std::sync::Arc;

use futures::future::join_all;
use minicloud_core::event::{Event, Subject};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::state::{ClusterState, Volume};
use minicloud_core::time::Timestamp;
use minicloud_core::units::format_size;
use minicloud_node_monitor::text::span;
use minicloud_node_volumes::FollowerStatus;
use tokio::time::sleep;

use super::super::Shared;
use super::super::task::node_name;
use super::copies::status_of_leader;
use crate::limits::{REPAIR_EVENT_PERCENT, REPAIR_POLL_INTERVAL, REPAIR_POLL_VOLUMES_MAX};

/// A copy, and since when it is behind.
type Absence = (VolumeId, NodeId, Timestamp);

/// The last step of [`REPAIR_EVENT_PERCENT`] that had an event. A repair that starts again is silent until it gets
/// further, so that it cannot displace the other events.
#[derive(Default)]
struct Reported(BTreeMap<Absence, u8>);

pub(in crate::api) async fn run(shared: Arc<Shared>) {
    let mut reported = Reported::default();
    loop {
        sleep(REPAIR_POLL_INTERVAL).await;
        let cluster = shared.cluster.filled().await;
        let mut changes = cluster.changes();
        changes.mark_unchanged();

        let volumes = repairable(&cluster.state());
        reported.forget_ended(&cluster.state());
        if volumes.is_empty() {
            tokio::select! {
                _ = changes.changed() => {}
                () = cluster.ended() => {}
            }
        }

        for (number, some) in volumes.chunks(REPAIR_POLL_VOLUMES_MAX).enumerate() {
            if number > 0 {
                sleep(REPAIR_POLL_INTERVAL).await;
            }
            let state = cluster.state();
            let answers = join_all(
                some.iter()
                    .map(|volume| status_of_leader(&shared, &state, volume)),
            )
            .await;

            // A repair that has ended meanwhile has had its last event.
            let (state, now) = (cluster.state(), shared.clock.now());
            for (volume, answer) in some.iter().zip(answers) {
                for (node, status) in answer.followers {
                    if let Some(event) = reported.event(&state, (volume, node), &status, now) {
                        cluster.events().push_after_last(event);
                    }
                }
            }
        }
    }
}

fn repairable(state: &ClusterState) -> Vec<Arc<Volume>> {
    let is_ready = |node| state.nodes.get(node).is_some_and(|row| row.is_ready());
    let mut volumes = Vec::new();
    for volume in state.volumes.values() {
        if let Some(set) = &volume.copy_set
            && set.behind.keys().any(is_ready)
        {
            volumes.push(Arc::clone(volume));
        }
    }
    volumes
}

fn behind_since(state: &ClusterState, volume: VolumeId, node: NodeId) -> Option<Timestamp> {
    let set = state.volumes.get(&volume)?.copy_set.as_ref()?;
    set.behind.get(&node).copied()
}

impl Reported {
    fn event(
        &mut self,
        state: &ClusterState,
        (volume, node): (&Volume, NodeId),
        status: &FollowerStatus,
        now: Timestamp,
    ) -> Option<Event> {
        let since = behind_since(state, volume.id, node)?;
        let ((_, total_bytes), percent) = status.repair.zip(status.repair_percent())?;

        self.advance((volume.id, node, since), percent)
            .then(|| Event {
                index: state.index,
                number: 0,
                at_ms: now,
                subject: Subject::Volume,
                action: "copy_repairing".into(),
                id: volume.id.to_string(),
                name: volume.spec.name.clone(),
                service: None,
                node: node_name(state, Some(node)),
                detail: format!(
                    "{percent} % of {} compared, {} sent; behind for {}",
                    format_size(total_bytes),
                    format_size(status.repair_traffic_bytes),
                    span(now.since(since))
                ),
            })
    }

    /// Returns whether the repair has reached a new step.
    fn advance(&mut self, absence: Absence, percent: u8) -> bool {
        let step = percent / REPAIR_EVENT_PERCENT;
        let is_new = self.0.get(&absence).is_none_or(|last| step > *last);
        if is_new {
            self.0.insert(absence, step);
        }
        is_new
    }

    fn forget_ended(&mut self, state: &ClusterState) {
        self.0
            .retain(|&(volume, node, since), _| behind_since(state, volume, node) == Some(since));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_tenth_has_one_event_even_if_the_repair_starts_again() {
        let (mut reported, absence) = (Reported::default(), (VolumeId(1), NodeId(2), Timestamp(3)));
        let mut percents = vec![3, 9, 10, 47, 0, 45, 52];
        percents.retain(|percent| reported.advance(absence, *percent));
        assert_eq!(percents, [3, 10, 47, 52]);

        reported.forget_ended(&ClusterState::default());
        assert!(reported.advance(absence, 0));
    }
}
