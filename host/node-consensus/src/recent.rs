//! The states after the latest entries. With them, a new leader can find out what a node has seen.
use std::collections::VecDeque;

use minicloud_core::id::Index;
use minicloud_core::state::ClusterState;

use crate::limits::{RECENT_ROWS_MIN, RECENT_ROWS_PER_NODE};

/// The states share their rows, so each one costs only the rows that its entry has changed.
#[derive(Debug, Default)]
#[non_exhaustive]
pub struct RecentStates {
    /// From the oldest to the newest, each with the number of rows that it costs.
    states: VecDeque<(ClusterState, usize)>,
    rows: usize,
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

    /// Returns the state at this index, or else the nearest one.
    pub fn nearest(&self, index: Index) -> Option<ClusterState> {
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
}
