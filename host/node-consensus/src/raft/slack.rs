//! How much longer the managers of a large cluster wait for each other.
use std::time::Duration;

use super::machine::WeakMachine;
use crate::limits::{ELECTION_SLACK_FREE_NODES, ELECTION_SLACK_MAX, ELECTION_SLACK_PER_NODE};

/// Follows the number of nodes in the state. The default is always zero.
#[derive(Clone, Default)]
pub(crate) struct Slack(Option<WeakMachine>);

impl Slack {
    pub(crate) fn new(machine: WeakMachine) -> Slack {
        Slack(Some(machine))
    }

    pub(crate) fn get(&self) -> Duration {
        let state = self.0.as_ref().and_then(WeakMachine::state);
        let nodes = state.map_or(0, |state| state.nodes.len());

        let further = nodes.saturating_sub(ELECTION_SLACK_FREE_NODES) as u32;
        (ELECTION_SLACK_PER_NODE * further).min(ELECTION_SLACK_MAX)
    }
}
