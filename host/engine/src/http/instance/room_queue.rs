//! The requests of a WASI 0.2 task that wait for room for their instances, in the order of their arrival.
//!
//! Only the first one tries to create its instance. A new request must not try before it, because under load
//! it would take the room of each instance that ends.
use std::sync::Arc;

use tokio::sync::{Mutex, Notify};
use tokio::time::{Instant, timeout, timeout_at};
use tokio_util::task::TaskTracker;

use super::{Failure, Instance};
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::store::TaskContext;
use crate::limits::{INSTANCE_RETRY_DELAY, INSTANCE_WAIT_MAX, START_TIMEOUT};

/// An instance, or the failure for the client and the error for the log.
pub(super) type Attempt = Result<Instance, (Failure, EngineError)>;

#[derive(Default)]
pub(super) struct RoomQueue {
    waiting: TaskTracker,
    /// The first request holds this lock, which is fair.
    first: Mutex<()>,
    instance_ended: Notify,
}

impl RoomQueue {
    /// Creates an instance as soon as there is room. Each request gets a last attempt at its deadline.
    pub(super) async fn instance(
        &self,
        context: &Arc<TaskContext>,
        component: &Component,
        turn: &Arc<Turn>,
    ) -> Attempt {
        if self.waiting.is_empty() {
            match attempt(context, component, turn).await {
                Err((Failure::NoRoom, _)) => {}
                result => return result,
            }
        }

        let deadline = Instant::now() + INSTANCE_WAIT_MAX;
        let _waiting = self.waiting.token();
        let _first = timeout_at(deadline, self.first.lock()).await;

        loop {
            match attempt(context, component, turn).await {
                Err((Failure::NoRoom, _)) if Instant::now() < deadline => {}
                result => return result,
            }

            // Other tasks and cancelled requests release their room without a notice.
            let notice = self.instance_ended.notified();
            timeout(INSTANCE_RETRY_DELAY, notice).await.ok();
        }
    }

    pub(super) fn instance_has_ended(&self) {
        self.instance_ended.notify_one();
    }

    pub(super) fn len(&self) -> usize {
        self.waiting.len()
    }
}

/// Makes one attempt outside any request, within the CPU limit of the task.
pub(super) async fn create(context: &Arc<TaskContext>, component: &Component) -> Attempt {
    let (owned, component, turn) = (context.clone(), component.clone(), Turn::new());
    let creating = context.scheduler.run(turn.clone(), async move {
        attempt(&owned, &component, &turn).await
    });

    let seconds = START_TIMEOUT.as_secs();
    let too_slow = |_| Err((Failure::Ended, EngineError::StartTimeout { seconds }));
    timeout(START_TIMEOUT, creating)
        .await
        .unwrap_or_else(too_slow)
}

async fn attempt(context: &Arc<TaskContext>, component: &Component, turn: &Arc<Turn>) -> Attempt {
    let refusals = context.memory.refusals();
    match Instance::new(context, component, turn).await {
        Ok(instance) => Ok(instance),
        Err(error @ EngineError::Full { .. }) => Err((Failure::NoRoom, error)),
        Err(error) if context.memory.refusals() != refusals => Err((Failure::NoRoom, error)),
        Err(error) => Err((Failure::Ended, error)),
    }
}
