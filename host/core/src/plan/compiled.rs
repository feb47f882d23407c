//! Delays a planned move until the new node has compiled the images of the tasks. They stop before their
//! replacements start, so their clients would wait for the compiler.
//!
//! What a node has compiled is not in the state. The leader asks the nodes, and tells its `Planner`.
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use crate::id::NodeId;
use crate::spec::{Digest, Image};
use crate::state::Service;

use super::draft::Draft;

/// The end of a compilation changes no row, so the leader plans again after this time.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

#[derive(Debug, Default)]
pub(super) struct Compiled {
    /// `None` if moves do not wait.
    pub(super) ended: Option<BTreeSet<(NodeId, Digest)>>,
    pub(super) needed: BTreeMap<(NodeId, Digest), Image>,
}

/// Whether the running tasks of these services must continue, because `target` still compiles.
pub(super) fn awaits_compiler<'a>(
    draft: &mut Draft,
    services: impl Iterator<Item = &'a Arc<Service>>,
    target: NodeId,
) -> bool {
    let Some(ended) = &draft.compiled.ended else {
        return false;
    };

    let mut must_wait = false;
    for service in services {
        let mut tasks = draft.state.tasks_of_service(service.id);
        if tasks.any(|task| task.is_live() && task.is_running()) {
            let image = &service.spec.task.image;
            let key = (target, image.digest);
            must_wait |= !ended.contains(&key);
            draft.compiled.needed.insert(key, image.clone());
        }
    }

    if must_wait {
        draft.wake(draft.now + POLL_INTERVAL);
    }
    must_wait
}
