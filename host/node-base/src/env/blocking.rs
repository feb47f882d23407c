//! Runs work that blocks its thread. In a simulation, other threads would make the order of events
//! depend on the machine.
use std::cell::Cell;

use tokio::task::JoinHandle;

thread_local! {
    static IS_SIMULATED: Cell<bool> = const { Cell::new(false) };
}

/// Makes the control planes on this thread run their blocking work on it too. For simulations.
pub fn block_this_thread() {
    IS_SIMULATED.set(true);
}

/// Like [`tokio::task::spawn_blocking`], except in a simulation.
pub fn spawn_blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    if IS_SIMULATED.get() {
        tokio::spawn(async move { work() })
    } else {
        tokio::task::spawn_blocking(work)
    }
}
