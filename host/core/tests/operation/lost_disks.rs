//! The decisions about copies whose disks were put back, for orders of events that the simulation rarely reaches.
use minicloud_core::copies::protocol::{CopyState, Data, Greeting, Leader, Loss, Origin};
use minicloud_core::copies::{CopySet, CopyStep, Mark, Source};
use minicloud_core::id::NodeId;
use minicloud_core::time::Timestamp;

const NODES: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];

fn after(roles: &CopySet, steps: &[CopyStep]) -> CopySet {
    let take = |roles: CopySet, step: &CopyStep| roles.after(*step, 1, Timestamp(0)).unwrap();
    steps.iter().fold(roles.clone(), take)
}

/// The first node leads.
fn three_copies() -> CopySet {
    let mut roles = CopySet::new(NODES[0], 1);
    roles.history.is_kept = true;
    roles = after(&roles, &[CopyStep::Begin(Source::folder(Mark::default()))]);

    for node in &NODES[1..] {
        roles = after(&roles, &[CopyStep::Add(*node), CopyStep::Admit(*node)]);
    }
    roles
}

fn follower(epoch: u64, position: u64) -> CopyState {
    let data = Data::Complete {
        committed: 0,
        position,
    };
    CopyState::new(epoch, data)
}

#[test]
fn an_old_image_does_not_become_newer_by_greeting_a_new_leader() {
    let [_, second, third] = NODES;
    let start = Mark::new(1, 9);
    let roles = after(
        &three_copies(),
        &[
            CopyStep::Promote(second),
            CopyStep::Begin(Source::proven(start)),
            CopyStep::Promote(third),
        ],
    );
    let mut fallback = CopyState::new(2, Data::Folder);
    fallback.noted = Some(start);

    for (position, is_worse) in [(4, true), (9, false)] {
        let copy = follower(2, position);
        assert_eq!(copy.is_worse_than((second, fallback), &roles), is_worse);

        // If the fallback was unreachable, it is set aside.
        let begin = CopyStep::Begin(Source::unproven(Mark::new(2, position)));
        let roles = after(&roles, &[begin]);
        assert_eq!(fallback.may_be_better(&roles), is_worse);
        assert!(!copy.may_be_better(&roles));
    }
}

#[test]
fn an_image_from_before_the_first_note_does_not_lead() {
    let roles = after(&three_copies(), &[CopyStep::Confirm(9)]);
    let image = CopyState::new(1, Data::Folder);
    assert_eq!(image.loss(NODES[0], &roles), Some(Loss::Outdated));
}

/// It would count as proven, and lead without a look at the other copies.
#[test]
fn a_reserve_that_has_lost_changes_neither_follows_nor_is_overwritten() {
    let [_, second, third] = NODES;
    let roles = after(&three_copies(), &[CopyStep::Evict(third)]);
    let mut leader = Leader::new(roles.clone().into(), Origin::of_folder(&roles));
    for node in [second, third] {
        assert_eq!(leader.greet(node, follower(1, 0)), Greeting::Resume(0));
    }
    leader.append();
    leader.stored(second, 1);

    leader.set_roles(&after(&roles, &[CopyStep::Evict(second)]).into());
    assert_eq!((leader.durable(), leader.acknowledged()), (None, Some(1)));
    assert_eq!(leader.greet(second, follower(1, 0)), Greeting::Repair);
    assert!(!leader.begin_repair(second));
}

#[test]
fn the_last_follower_is_discarded_only_after_a_word_from_the_leader() {
    let [first, second, third] = NODES;
    let promoted = after(&three_copies(), &[CopyStep::Promote(second)]);
    assert_eq!(promoted.step_to_discard(first), None);

    let mut roles = three_copies();
    for node in [third, second] {
        roles = after(&roles, &[roles.step_to_discard(node).unwrap()]);
    }
    assert_eq!(roles.discarded, [third].into());
    assert_eq!(roles.step_to_discard(second), None);

    let confirmed = after(&roles, &[CopyStep::Confirm(9)]);
    assert_eq!(confirmed.discarded, [second, third].into());
    for failure in [
        CopyStep::Resign,
        CopyStep::Promote(second),
        CopyStep::Discard(first),
    ] {
        assert_eq!(after(&roles, &[failure]).in_sync, [second].into());
    }
}
