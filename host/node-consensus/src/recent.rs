//! The states after the latest entries. With them, a new leader can find out what a node has seen.
use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, Weak};

use minicloud_core::id::Index;
use minicloud_core::state::ClusterState;

use crate::limits::{KEPT_STATE_LIFETIME, KEPT_STATES_MAX, RECENT_ROWS_MIN, RECENT_ROWS_PER_NODE};

/// The states share their rows, so each one costs only the rows that its entry has changed.
#[derive(Debug, Default)]
pub struct RecentStates {
    /// From the oldest to the newest, each with the number of rows that it costs.
    states: VecDeque<(ClusterState, usize)>,
    rows: usize,
    /// Timers own these, so that they also expire in an idle cluster.
    kept: BTreeMap<Index, Weak<ClusterState>>,
}

impl RecentStates {
    /// Adds the state after an entry that has changed this many rows, and forgets old states.
    pub fn push(&mut self, state: &ClusterState, changed_rows: usize) {
        let rows = changed_rows + 1;
        self.states.push_back((state.without_history(), rows));
        self.rows += rows;

        let rows_max = RECENT_ROWS_MIN + RECENT_ROWS_PER_NODE * state.nodes.len();
        while self.rows > rows_max
            && let Some((_, rows)) = self.states.pop_front()
        {
            self.rows -= rows;
        }
    }

    /// Keeps the state at this index for a limited time. Another call extends that time.
    pub fn keep(&mut self, index: Index) {
        self.kept.retain(|_, state| state.strong_count() > 0);
        let has_room = self.kept.len() < KEPT_STATES_MAX || self.kept.contains_key(&index);
        let Some(state) = self.nearest(index).filter(|_| has_room).map(Arc::new) else {
            return;
        };

        self.kept.insert(index, Arc::downgrade(&state));
        tokio::spawn(async move {
            tokio::time::sleep(KEPT_STATE_LIFETIME).await;
            drop(state);
        });
    }

    /// Returns the state at this index, or else the nearest one.
    pub fn nearest(&self, index: Index) -> Option<ClusterState> {
        if let Some(state) = self.kept.get(&index).and_then(Weak::upgrade) {
            return Some(ClusterState::clone(&state));
        }

        let later = self
            .states
            .partition_point(|(state, _)| state.index <= index);
        let (state, _) = self.states.get(later.saturating_sub(1))?;
        Some(state.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_latest_states_are_kept() {
        let (mut recent, mut state) = (RecentStates::default(), ClusterState::default());
        for index in 1..=1_000 {
            state.set_index(Index(index));
            recent.push(&state, 1);
        }

        let oldest = 1_001 - RECENT_ROWS_MIN as u64 / 2;
        let found = [1, 990, 2_000].map(|index| recent.nearest(Index(index)).unwrap().index);
        assert_eq!(found, [oldest, 990, 1_000].map(Index));

        recent.push(&state, RECENT_ROWS_MIN);
        assert_eq!(recent.nearest(Index(1_000)), None);
    }

    #[tokio::test(start_paused = true)]
    async fn kept_states_are_limited_and_expire_unless_they_are_renewed() {
        let (mut recent, mut state) = (RecentStates::default(), ClusterState::default());
        let indexes = || (1..=1_000).map(Index);
        for index in indexes() {
            state.set_index(index);
            recent.push(&state, 1);
            recent.keep(index);
        }
        recent.push(&state, RECENT_ROWS_MIN);
        let kept = |recent: &RecentStates| {
            Vec::from_iter(indexes().filter_map(|index| Some(recent.nearest(index)?.index)))
        };
        assert_eq!(kept(&recent).len(), KEPT_STATES_MAX);

        tokio::time::sleep(KEPT_STATE_LIFETIME * 2 / 3).await;
        recent.keep(Index(7));
        tokio::time::sleep(KEPT_STATE_LIFETIME * 2 / 3).await;
        assert_eq!(kept(&recent), [Index(7)]);
    }
}
