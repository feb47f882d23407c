//! Properties of `apply` and `plan` that must hold for random events in any order.
use std::collections::BTreeMap;

use minicloud_core::id::NodeId;
use minicloud_core::state::ClusterState;
use minicloud_core::view::{self, NodeView, Views};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

#[path = "properties/convergence.rs"]
mod convergence;
#[path = "properties/events.rs"]
mod events;
#[path = "properties/shape.rs"]
mod shape;
#[path = "properties/trial.rs"]
mod trial;
#[expect(dead_code, reason = "only the scenarios use the whole module")]
mod world;

use events::{Event, event};
use trial::Trial;

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 256,
        max_shrink_iters: 2_000,
        ..ProptestConfig::default()
    })]

    /// `apply` never panics, and after every event:
    /// - a replica that applies the same requests has the same state
    /// - a storage that writes only the touched rows has the same rows
    /// - the invariants of the state hold
    /// - views that are updated with deltas, or with patches, are the same as new ones.
    #[test]
    fn replicas_rows_and_views_stay_consistent(
        nodes in 1..5usize,
        events in vec(event(), 0..70),
    ) {
        let mut trial = Trial::new(nodes);
        let mut views: BTreeMap<NodeId, NodeView> = BTreeMap::new();
        for event in events {
            trial.run(event);

            let state = &trial.world.state;
            for node in state.nodes.keys() {
                let view = views.entry(*node).or_default();
                let next = view::node_view_from(view, state, *node);
                prop_assert_eq!(&next, &view::node_view(state, *node));

                let delta = view::delta(view, &next);
                let (mut patched, mut rest) = (view.clone(), delta.clone());
                for patch in rest.take_patches(view) {
                    let bytes = rmp_serde::to_vec_named(&patch).expect("a patch can be encoded");
                    let patch = rmp_serde::from_slice(&bytes).expect("a patch can be decoded");
                    patched.patch(patch).expect("the patch belongs to this view");
                }
                patched.apply(rest).expect("the delta belongs to this view");
                prop_assert_eq!(&patched, &next);

                view.apply(delta).expect("the delta belongs to this view");
                prop_assert_eq!(&*view, &next);
            }
        }

        let mut loaded = ClusterState::default();
        for (_, row) in trial.world.state.rows() {
            let bytes = rmp_serde::to_vec_named(&row).expect("a row can be encoded");
            loaded.put_row(rmp_serde::from_slice(&bytes).expect("a row can be decoded"));
        }
        let rows: Vec<_> = trial.world.state.rows().collect();
        prop_assert_eq!(loaded.rows().collect::<Vec<_>>(), rows);
    }

    /// Views can be updated from any state to any other one, also backwards.
    #[test]
    fn views_follow_states_in_any_order(
        nodes in 1..5usize,
        events in vec(event(), 1..70),
        order in vec(any::<Index>(), 1..20),
    ) {
        let mut trial = Trial::new(nodes);
        let mut states = Vec::new();
        for event in events {
            trial.run(event);
            states.push(trial.world.state.clone());
        }

        let mut views = Views::default();
        for state in order.iter().map(|at| at.get(&states)) {
            views.update(state);
            for node in state.nodes.keys() {
                prop_assert_eq!(views.of(*node), view::node_view(state, *node));
            }
        }
    }

    /// A planner that visits only the changed services has the same result as a full plan, whether
    /// its plans are applied or lost. `World::plan` compares them.
    #[test]
    fn partial_plans_agree_with_full_ones(
        nodes in 1..5usize,
        events in vec((event(), 0..4u8), 0..90),
    ) {
        let mut trial = Trial::new(nodes);
        for (event, plans) in events {
            trial.run(event);
            trial.world.plan();
            for _ in 0..plans {
                trial.run(Event::Plan);
            }
        }
    }

    /// When all nodes are ready and their agents work, every service reaches its number of tasks,
    /// whatever happened before. Then the plan is empty.
    #[test]
    fn every_service_converges(
        nodes in 1..5usize,
        events in vec(event(), 0..60),
    ) {
        let mut trial = Trial::new(nodes);
        for event in events {
            trial.run(event);
        }
        convergence::heal(&mut trial);
        convergence::check(&trial.world.state);
    }
}
