//! Whether the connection of a client is idle. An open request keeps it in use, however silent it is.
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, sleep_until};

/// Clones share the state.
#[derive(Clone)]
pub(super) struct Activity(Arc<Mutex<State>>);

struct State {
    /// The number of [`InUse`] values.
    in_use: usize,
    idle_since: Instant,
    has_had_request: bool,
}

/// Keeps a connection in use until it is dropped.
pub(super) struct InUse(Activity);

impl Activity {
    pub(super) fn new() -> Activity {
        Activity(Arc::new(Mutex::new(State {
            in_use: 0,
            idle_since: Instant::now(),
            has_had_request: false,
        })))
    }

    pub(super) fn begin_request(&self) -> InUse {
        self.0.lock().has_had_request = true;
        self.in_use()
    }

    pub(super) fn in_use(&self) -> InUse {
        self.0.lock().in_use += 1;
        InUse(self.clone())
    }

    pub(super) fn has_had_request(&self) -> bool {
        self.0.lock().has_had_request
    }

    /// Returns when the connection has been idle for this long. Requests do not touch the timer.
    pub(super) async fn has_been_idle(&self, timeout: Duration) {
        loop {
            let deadline = self.last_use() + timeout;
            if deadline <= Instant::now() {
                return;
            }
            sleep_until(deadline).await;
        }
    }

    fn last_use(&self) -> Instant {
        let state = self.0.lock();
        if state.in_use > 0 {
            Instant::now()
        } else {
            state.idle_since
        }
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        let InUse(Activity(state)) = self;
        let mut state = state.lock();
        state.in_use -= 1;
        state.idle_since = Instant::now();
    }
}
