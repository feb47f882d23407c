//! Checks the protocol for the copies of volumes with a model checker: every order of writes, lost
//! answers, outdated roles, crashes, promotions and disks that lose data on three nodes, within small bounds.
//!
//! The roles and the decisions are those of `minicloud_core::copies`. The model has no clock, so the cluster
//! can promote a follower at any time. The simulation in `host/node-volumes` checks the leases.
mod world;

use std::num::NonZero;

use stateright::{Checker, HasDiscoveries, Model, Property};

use world::{Action, Disks, Fence, Setup, World};

const NO_LOSS: &str = "every copy in sync has all acknowledged writes";

const HONEST: Setup = Setup {
    copies: 3,
    min_copies: 2,
    steps_max: 3,
    writes_max: 2,
    faults_max: 1,
    fence: Fence::Kept,
    disks: Disks::Honest,
};
/// It has enough steps for the return of the first leader.
const FAULTY: Setup = Setup {
    copies: 2,
    min_copies: 1,
    steps_max: 5,
    disks: Disks::Faulty,
    ..HONEST
};
/// It has enough steps to leave the leader alone. The loss of the disk is the only crash.
const FAULTY_OF_THREE: Setup = Setup {
    copies: 3,
    steps_max: 3,
    writes_max: 1,
    faults_max: 0,
    ..FAULTY
};

struct Copies(Setup);

impl Model for Copies {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.0)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        actions.extend(world.actions());
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut next = world.clone();
        next.take(action)?;
        (next != *world).then_some(next)
    }

    fn properties(&self) -> Vec<Property<Copies>> {
        let mut properties = vec![
            Property::always(NO_LOSS, |_, world: &World| world.has_lost_nothing()),
            Property::sometimes("the first leader follows", |_, world: &World| {
                world.has_rejoined()
            }),
        ];
        if self.0.writes_max > 1 {
            let has_two_writers = |_: &Copies, world: &World| world.has_two_writers();
            properties.push(Property::sometimes("two leaders write", has_two_writers));
        }
        properties
    }
}

fn check(setup: Setup) -> impl Checker<Copies> {
    let threads = std::thread::available_parallelism().map_or(1, NonZero::get);
    let checker = Copies(setup).checker().threads(threads);
    checker
        .finish_when(HasDiscoveries::AnyFailures)
        .spawn_dfs()
        .join()
}

fn assert_safe(setup: Setup) {
    let checker = check(setup);
    eprintln!("{setup:?}: {} states", checker.unique_state_count());
    checker.assert_properties();
}

/// A control: the same bounds must reach a loss if a part of the protocol is missing.
fn assert_loss(setup: Setup) {
    let path = check(setup).assert_any_discovery(NO_LOSS);
    eprintln!("{setup:?}: {:?}", path.into_actions());
}

#[test]
fn no_acknowledged_write_is_lost() {
    for min_copies in [1, 2] {
        assert_safe(Setup {
            min_copies,
            ..HONEST
        });
    }
}

#[test]
fn no_write_is_lost_with_the_disk_of_one_of_two_copies() {
    assert_safe(FAULTY);
}

#[test]
fn no_write_is_lost_with_the_disk_of_one_of_three_copies() {
    assert_safe(FAULTY_OF_THREE);
}

#[test]
fn without_the_fence_a_write_is_lost() {
    assert_loss(Setup {
        fence: Fence::Removed,
        ..HONEST
    });
}

#[test]
fn without_the_reserve_an_old_image_leads_alone() {
    for setup in [FAULTY, FAULTY_OF_THREE] {
        let disks = Disks::Unreserved;
        assert_loss(Setup { disks, ..setup });
    }
}

#[test]
fn without_the_history_a_disk_takes_a_write_with_it() {
    for setup in [FAULTY, FAULTY_OF_THREE] {
        let disks = Disks::Trusted;
        assert_loss(Setup { disks, ..setup });
    }
}
