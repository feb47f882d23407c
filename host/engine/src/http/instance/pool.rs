//! The instances of a WASI 0.3 task that may have several. This file adds them, `member` runs one, and `queue`
//! connects them with the requests. See `host/decisions/0045-a-pool-of-instances-takes-requests-from-a-queue.md`.
mod member;
mod queue;
mod roster;

use std::convert::Infallible;
use std::panic::resume_unwind;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use minicloud_core::task::Exit;
use tokio::task::{JoinError, JoinSet};
use tokio::time::{Instant, sleep, sleep_until};

use super::growth::{Calls, Growth, IDLE_CHECK_INTERVAL};
use super::{Instance, Serving, without_replacement};
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::store::TaskContext;
use crate::limits::INSTANCE_QUEUE_CHECK_INTERVAL;
pub(crate) use queue::Queue;
use roster::{Demand, Room};

pub(crate) struct Pool {
    context: Arc<TaskContext>,
    growth: Growth,
    count_max: usize,
    queue: Arc<Queue>,
    members: JoinSet<()>,
}

impl Pool {
    /// Creates the first instance, unless a program has done so.
    pub(crate) async fn new(
        context: Arc<TaskContext>,
        component: Component,
        count_max: usize,
        first: Option<Box<Serving>>,
    ) -> Result<Pool, EngineError> {
        context.never_block_threads();
        let mut pool = Pool {
            queue: Arc::new(Queue::new(context.spec.request_timeout)),
            growth: Growth::new(context.clone(), component, Calls::Many),
            context,
            count_max,
            members: JoinSet::new(),
        };
        match first {
            Some(first) => pool.adopt(first.instance),
            None => pool.add().await?,
        }
        Ok(pool)
    }

    pub(crate) fn queue(&self) -> Arc<Queue> {
        self.queue.clone()
    }

    /// Returns when `connections` and the guests have finished, or when the last instance cannot be replaced.
    pub(crate) async fn run(mut self, connections: impl Future<Output = ()>) -> Exit {
        let (context, queue) = (self.context.clone(), self.queue.clone());
        tokio::select! {
            () = connections => {}
            error = self.resize() => return without_replacement(&error),
            never = evict_blocked(&context, &queue) => match never {},
        }

        queue.change(|roster| roster.close());
        while let Some(ended) = self.members.join_next().await {
            self.count_out(ended);
        }
        Exit::Stopped
    }

    async fn resize(&mut self) -> EngineError {
        let mut idle_check_at = Instant::now();
        loop {
            let (rule, room) = (self.growth.rule(), self.room());
            let demand = self
                .queue
                .change(|roster| roster.demand(Instant::now(), rule, room));
            if demand == Demand::Instance || self.members.is_empty() {
                match self.add().await {
                    Err(error) if self.members.is_empty() => return error,
                    Ok(()) | Err(_) => continue,
                }
            }

            let is_idle = demand == Demand::None;
            tokio::select! {
                () = self.queue.has_waiting(), if is_idle => {}
                () = sleep(INSTANCE_QUEUE_CHECK_INTERVAL), if !is_idle => {}
                () = sleep_until(idle_check_at), if self.members.len() > 1 => {
                    self.queue.change(|roster| roster.wake_idle(Instant::now()));
                    idle_check_at = Instant::now() + IDLE_CHECK_INTERVAL;
                }
                Some(ended) = self.members.join_next() => self.count_out(ended),
            }
        }
    }

    fn room(&self) -> Room {
        let count = self.members.len();
        match count < self.count_max && self.growth.has_room(count) {
            true => Room::Available,
            false => Room::Full,
        }
    }

    async fn add(&mut self) -> Result<(), EngineError> {
        let added = self.growth.add(self.members.len()).await;
        self.adopt(added.map_err(|(_, error)| error)?);
        Ok(())
    }

    fn adopt(&mut self, instance: Instance) {
        let (context, turn) = (self.context.clone(), instance.turn.clone());
        let running = member::run(context, instance, self.queue.seat());

        // On another thread, the instance can answer a request before `spawn` returns.
        self.context.instances.fetch_add(1, Ordering::Relaxed);
        self.members
            .spawn(self.context.scheduler.run(turn, running));
    }

    /// A panic of the host ends the whole task.
    fn count_out(&self, ended: Result<(), JoinError>) {
        self.context.instances.fetch_sub(1, Ordering::Relaxed);
        if let Err(Ok(panic)) = ended.map_err(JoinError::try_into_panic) {
            resume_unwind(panic);
        }
    }
}

/// Makes room for a new instance whenever requests have waited too long, because all instances are blocked.
async fn evict_blocked(context: &TaskContext, queue: &Queue) -> Infallible {
    loop {
        queue.watchdog().report_blocked(context).await;
        queue.change(|roster| roster.evict_oldest());
    }
}
