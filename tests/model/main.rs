//! Checks the protocol for the copies of volumes with a model checker: every order of writes, lost
//! answers, outdated roles, crashes and promotions on three nodes, within small bounds.
//!
//! The roles and the decisions are those of `minicloud_core::copies`. The model has no clock, so the cluster
//! can promote a follower at any time. The simulation in `host/node-volumes` checks the leases.
mod world;

use std::num::NonZero;

use stateright::{Checker, HasDiscoveries, Model, Property};

use world::{Action, Fence, World};

const NO_LOSS: &str = "every copy in sync has all acknowledged writes";

struct Copies {
    min_copies: u32,
    fence: Fence,
}

impl Model for Copies {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(self.min_copies, self.fence)]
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
        vec![
            Property::always(NO_LOSS, |_, world: &World| world.has_lost_nothing()),
            Property::sometimes("two leaders write", |_, world: &World| {
                world.has_two_writers()
            }),
            Property::sometimes("the first leader follows", |_, world: &World| {
                world.has_rejoined()
            }),
        ]
    }
}

fn check(min_copies: u32, fence: Fence) -> impl Checker<Copies> {
    let threads = std::thread::available_parallelism().map_or(1, NonZero::get);
    let checker = Copies { min_copies, fence }.checker().threads(threads);
    checker
        .finish_when(HasDiscoveries::AnyFailures)
        .spawn_dfs()
        .join()
}

#[test]
fn no_acknowledged_write_is_lost() {
    for min_copies in [1, 2] {
        let checker = check(min_copies, Fence::Kept);
        eprintln!(
            "at least {min_copies}: {} states",
            checker.unique_state_count()
        );
        checker.assert_properties();
    }
}

#[test]
fn without_the_fence_a_write_is_lost() {
    let path = check(2, Fence::Removed).assert_any_discovery(NO_LOSS);
    eprintln!("{:?}", path.into_actions());
}
