//! Turns a timer of openraft off for a while.
use std::sync::{Arc, Weak};

use super::Shared;

/// The timer is off while this value exists. It does not keep consensus alive.
pub(super) struct Pause {
    shared: Weak<Shared>,
    resume: fn(&Shared),
}

impl Pause {
    pub(super) fn of_heartbeats(shared: &Arc<Shared>) -> Pause {
        shared.raft.runtime_config().heartbeat(false);
        Pause {
            shared: Arc::downgrade(shared),
            resume: |shared| shared.raft.runtime_config().heartbeat(true),
        }
    }

    /// Returns `None` if this node may not stand for election anyway.
    pub(super) fn of_elections(shared: &Arc<Shared>) -> Option<Pause> {
        let timers = shared.raft.runtime_config();
        if !timers.is_elect_enabled() {
            return None;
        }

        timers.elect(false);
        Some(Pause {
            shared: Arc::downgrade(shared),
            resume: |shared| shared.raft.runtime_config().elect(true),
        })
    }
}

impl Drop for Pause {
    fn drop(&mut self) {
        if let Some(shared) = self.shared.upgrade() {
            (self.resume)(&shared);
        }
    }
}
