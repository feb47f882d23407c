//! Reports a follower that the task waits for, so that the cluster adds a copy in its place.
//!
//! The cluster sees for itself that a node is down, but not that its disk is full or that only this node cannot reach
//! it. Safety does not depend on this.
use std::time::Duration;

use minicloud_core::copies::CopyStep;
use minicloud_core::copies::protocol::Leader;
use minicloud_core::id::NodeId;

use crate::limits::COPY_PROBATION;

#[derive(Default)]
pub(super) struct Missed {
    current: Option<Absence>,
    /// The last follower that has returned, and when.
    returned: Option<(NodeId, Duration)>,
}

struct Absence {
    node: NodeId,
    /// It must confirm this position. A new connection is not enough, because the same entries may fail again.
    position: u64,
    /// If it fails repeatedly, it must also work until this time. Each return would discard its replacement.
    probation_end: Option<Duration>,
}

impl Missed {
    /// Call this only if the protocol requests no step. It would evict the follower if it could.
    pub(super) fn step(&mut self, protocol: &Leader, now: Duration) -> Option<CopyStep> {
        if let Some(over) = self
            .current
            .take_if(|absence| absence.is_over(protocol, now))
        {
            self.returned = Some((over.node, now));
        }

        if let Some(node) = protocol.lost_follower() {
            let is_repeated = self
                .returned
                .is_some_and(|(last, at)| last == node && now < at + COPY_PROBATION);
            let absence = self.current.get_or_insert(Absence {
                node,
                position: protocol.end(),
                probation_end: is_repeated.then_some(now),
            });
            if let Some(end) = &mut absence.probation_end {
                *end = now + COPY_PROBATION;
            }
        }

        let node = self.current.as_ref().map(|absence| absence.node);
        (protocol.is_leading() && node != protocol.roles().missed).then_some(CopyStep::Miss(node))
    }
}

impl Absence {
    fn is_over(&self, protocol: &Leader, now: Duration) -> bool {
        let has_returned = protocol.position_of(self.node) >= Some(self.position);
        let has_passed = self.probation_end.is_none_or(|end| end <= now);
        (has_returned && has_passed) || !protocol.roles().in_sync.contains(&self.node)
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::copies::CopySet;
    use minicloud_core::copies::protocol::{CopyState, Data, Origin};
    use minicloud_core::time::Timestamp;

    use super::*;

    #[test]
    fn a_follower_that_fails_repeatedly_stays_missed_while_it_is_replaced() {
        let (node, mut roles) = (NodeId(2), CopySet::new(NodeId(1), 1));
        for step in [CopyStep::Add(node), CopyStep::Admit(node)] {
            roles = roles.after(step, 2, Timestamp(0)).unwrap();
        }
        let (mut leader, mut missed) = (
            Leader::new(roles.into(), Origin::new(1, 0, 0)),
            Missed::default(),
        );
        let copy = CopyState::new(
            1,
            Data::Complete {
                committed: 0,
                position: 0,
            },
        );

        for (second, is_lost, is_missed) in [
            (0, true, true),
            (1, false, false),
            (2, true, true),
            (3, false, true),
            (20, true, true),
            (40, false, true),
            (50, false, false),
        ] {
            match is_lost {
                true => leader.lose(node),
                false => _ = leader.greet(node, copy),
            }
            let step = missed.step(&leader, Duration::from_secs(second));
            assert_eq!(step.is_some(), is_missed, "after {second} s");
        }
    }
}
