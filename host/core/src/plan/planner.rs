//! Plans only for the services that have changed since the last plan, or that are not finished.
//!
//! A service is finished if the last plan neither changed it, nor reported it, nor asked for a later
//! plan on its behalf. With the same rows, the next plan would do nothing for it either. A change of
//! a node or of the cluster concerns all services.
//!
//! A stage that lets the time or the rows of other services decide must therefore call
//! `Draft::revisit`. The tests of the core compare each of their plans with a full one.
use std::collections::{BTreeMap, BTreeSet};

use crate::id::{IdSource, NodeId};
use crate::spec::{Digest, Image};
use crate::state::ClusterState;
use crate::time::LeaderClock;

use super::compiled::Compiled;
use super::draft::Draft;
use super::scheduler::Loads;
use super::scope::{Scope, VolumeUsers};
use super::{Plan, copies, plan_services, rebalance};

/// Returns the same changes as [`super::plan`], but remembers its last plan to save time. The first
/// plan visits every row.
#[derive(Debug)]
pub struct Planner {
    /// The state for which the last plan was made.
    planned: ClusterState,
    unfinished: Scope,
    volume_users: VolumeUsers,
    loads: Loads,
    compiled: Compiled,
}

impl Default for Planner {
    fn default() -> Planner {
        Planner {
            planned: ClusterState::default(),
            unfinished: Scope::everything(),
            volume_users: VolumeUsers::default(),
            loads: Loads::default(),
            compiled: Compiled::default(),
        }
    }
}

impl Planner {
    /// Plans the next changes. The earlier plans need not have been applied.
    pub fn plan(
        &mut self,
        state: &ClusterState,
        clock: LeaderClock,
        ids: &mut dyn IdSource,
    ) -> Plan {
        let mut draft = Draft::new(state, clock, ids);
        draft.compiled.ended = self.compiled.ended.take();
        draft.scope = std::mem::take(&mut self.unfinished);
        draft
            .scope
            .add_changes(&self.planned, state, &self.volume_users);

        // These two stages can change services outside the scope.
        rebalance::run(&mut draft);
        self.widen(&mut draft, state);
        if self.volume_users.update(&draft.state, &draft.scope) || draft.scope.has_copies {
            draft.scope.has_copies = true;
            copies::run(&mut draft);
            self.widen(&mut draft, state);
        }
        plan_services(&mut draft, &mut self.loads);

        self.planned = state.clone();
        self.unfinished = draft.unfinished();
        self.unfinished
            .add_changes(state, &draft.state, &self.volume_users);
        self.compiled = std::mem::take(&mut draft.compiled);
        draft.finish()
    }

    /// From now on, a task with a volume stops for a move only when the new node has compiled its image. `ended`
    /// has the compilations that need no more waiting.
    pub fn await_compilations(&mut self, ended: BTreeSet<(NodeId, Digest)>) {
        self.compiled.ended = Some(ended);
    }

    /// The compilations on which the moves of the last plan depend, including those that have ended.
    pub fn needed_compilations(&self) -> &BTreeMap<(NodeId, Digest), Image> {
        &self.compiled.needed
    }

    /// Adds the services that the plan has changed so far to its scope.
    fn widen(&self, draft: &mut Draft, before: &ClusterState) {
        draft
            .scope
            .add_changes(before, &draft.state, &self.volume_users);
    }
}
