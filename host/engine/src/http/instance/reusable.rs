//! The instances of a WASI 0.2 task whose image allows their reuse. Each handles one request at a time.
//!
//! A request waits for an idle instance. `growth` decides when the task gets another one.
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;
use wasmtime::component::ResourceTable;
use wasmtime_wasi_http::WasiHttpView;
use wasmtime_wasi_http::p2::body::HostOutgoingBody;
use wasmtime_wasi_http::p2::types::HostResponseOutparam;

use super::growth::{Backlog, Calls, Growth, IDLE_CHECK_INTERVAL, is_idle};
use super::program::Last;
use super::{Failure, Instance};
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::store::TaskContext;
use crate::limits::{
    HANDLES_MAX, INSTANCE_GROWTH_DELAY, INSTANCE_QUEUE_CHECK_INTERVAL, INSTANCE_SHORTAGE_PATIENCE,
    INSTANCE_WAIT_MAX,
};

pub(super) struct Reusable {
    context: Arc<TaskContext>,
    /// Only `resize` uses this.
    growth: tokio::sync::Mutex<Growth>,
    /// With the time of their last request, the oldest first.
    idle: Mutex<VecDeque<(Instance, Place, Instant)>>,
    /// One permit for each idle instance. Requests get them in the order of their arrival.
    available: Semaphore,
    /// The turns of all instances.
    turns: Arc<Mutex<Vec<Arc<Turn>>>>,
    /// The requests that wait for an instance.
    queue: TaskTracker,
    backlog: Mutex<Backlog>,
    /// Those of them that the statistics report as queued.
    overdue: TaskTracker,
    /// The dropped instances of a server, while they run their exit handlers.
    ending: Mutex<JoinSet<()>>,
    /// The notice that a queue has begun.
    needed: Notify,
    /// The task has no instance, and the attempt to create one has failed.
    failed: Notify,
    /// How often the task had been refused memory at the last request.
    refusals: AtomicU64,
}

/// Counts an instance for as long as it exists.
pub(super) struct Place {
    turns: Arc<Mutex<Vec<Arc<Turn>>>>,
    turn: Arc<Turn>,
}

impl Reusable {
    /// Creates the first instance, unless a program has done so.
    pub(super) async fn new(
        context: Arc<TaskContext>,
        component: Component,
        first: Option<Instance>,
    ) -> Result<Reusable, EngineError> {
        let mut growth = Growth::new(context.clone(), component, Calls::One);
        let first = match first {
            Some(first) => first,
            None => growth.add(0).await.map_err(|(_, error)| error)?,
        };
        growth.measure_first();

        let instances = Reusable {
            context,
            growth: growth.into(),
            idle: Mutex::default(),
            available: Semaphore::new(0),
            turns: Arc::default(),
            queue: TaskTracker::new(),
            backlog: Mutex::new(Backlog::new(Instant::now())),
            overdue: TaskTracker::new(),
            ending: Mutex::default(),
            needed: Notify::new(),
            failed: Notify::new(),
            refusals: AtomicU64::new(0),
        };
        instances.adopt(first);
        Ok(instances)
    }

    pub(super) fn waiting_requests(&self) -> usize {
        self.overdue.len()
    }

    /// Waits for an idle instance.
    pub(super) async fn take(&self) -> Result<(Instance, Place), Failure> {
        // Idle instances must not keep the memory that a working one has lacked.
        let refusals = self.context.memory.refusals();
        if self.refusals.swap(refusals, Ordering::Relaxed) != refusals {
            self.drop_idle(|_| true);
        }

        tokio::select! {
            biased;
            Ok(permit) = self.available.acquire() => permit.forget(),
            failure = self.ask_for_instance() => return Err(failure),
        }
        let newest = self.idle.lock().pop_back();
        let (instance, place, _) = newest.expect("each permit stands for an instance");
        Ok((instance, place))
    }

    /// Keeps an instance for the next request, unless it has left work unfinished.
    pub(super) fn put_back(&self, mut instance: Instance, place: Place) {
        if is_clean(instance.store.data_mut().http().table) {
            let now = Instant::now();
            self.idle.lock().push_back((instance, place, now));
            self.backlog.lock().progressed = now;
            self.available.add_permits(1);
        }
    }

    /// Adds and drops instances. No request owns this work, so a client that leaves does not abort it.
    pub(super) async fn resize(&self) -> Infallible {
        let mut growth = self.growth.lock().await;
        loop {
            timeout(IDLE_CHECK_INTERVAL, self.needed.notified())
                .await
                .ok();
            self.drop_idle(|since| is_idle(since, Instant::now()));

            let mut report_at = Some(Instant::now() + INSTANCE_SHORTAGE_PATIENCE);
            while !self.queue.is_empty() {
                let (is_needed, count) = (self.needs_instance(&growth), self.count());
                if is_needed && growth.has_room(count) {
                    self.add(&mut growth).await;
                    continue;
                }

                let is_short = is_needed && !growth.fits(count);
                if report_at
                    .take_if(|at| is_short && Instant::now() >= *at)
                    .is_some()
                {
                    growth.report_shortage(count, self.queue.len());
                }
                sleep(INSTANCE_QUEUE_CHECK_INTERVAL).await;
            }
        }
    }

    /// Returns only if the request must give up.
    async fn ask_for_instance(&self) -> Failure {
        let _queued = self.join_queue();
        sleep(INSTANCE_GROWTH_DELAY).await;
        let _overdue = self.overdue.token();

        loop {
            match timeout(INSTANCE_WAIT_MAX, self.failed.notified()).await {
                Ok(()) => return Failure::Ended,
                Err(_) if self.count() == 0 => return Failure::NoRoom,
                Err(_) => {}
            }
        }
    }

    fn join_queue(&self) -> TaskTrackerToken {
        let mut backlog = self.backlog.lock();
        let token = self.queue.token();
        if self.queue.len() == 1 {
            *backlog = Backlog::new(Instant::now());
            self.needed.notify_one();
        }
        token
    }

    fn needs_instance(&self, growth: &Growth) -> bool {
        let working = self
            .turns
            .lock()
            .iter()
            .filter(|turn| !turn.is_waiting())
            .count();

        // An idle instance is about to be taken by a request that still counts as waiting.
        self.idle.lock().len() < self.queue.len()
            && growth
                .rule()
                .needs_instance(&mut self.backlog.lock(), working, Instant::now())
    }

    async fn add(&self, growth: &mut Growth) {
        let count = self.count();
        match growth.add(count).await {
            Ok(instance) => self.adopt(instance),
            Err((Failure::NoRoom, _)) => {}
            Err((_, error)) if count == 0 => {
                growth.report(&error);
                self.failed.notify_waiters();
            }
            Err(_) => {}
        }
    }

    fn adopt(&self, instance: Instance) {
        let (turns, turn) = (self.turns.clone(), instance.turn.clone());
        turns.lock().push(turn.clone());
        *self.backlog.lock() = Backlog::new(Instant::now());
        self.put_back(instance, Place { turns, turn });
    }

    /// Keeps the last idle instance.
    fn drop_idle(&self, is_expired: impl Fn(Instant) -> bool) {
        let take_expired = || {
            let mut idle = self.idle.lock();
            let (_, _, since) = idle.front()?;
            if idle.len() == 1 || !is_expired(*since) {
                return None;
            }
            self.available.try_acquire().ok()?.forget();
            idle.pop_front()
        };

        while let Some((instance, ..)) = take_expired() {
            if instance.server.is_some() {
                let mut ending = self.ending.lock();
                while ending.try_join_next().is_some() {}
                ending.spawn(self.end(instance, Last::No));
            }
        }
    }

    /// Ends the idle instances one after the other, because the task stops.
    pub(super) async fn end_all(&self) {
        let mut ending = std::mem::take(&mut *self.ending.lock());
        while ending.join_next().await.is_some() {}

        let mut idle = std::mem::take(&mut *self.idle.lock());
        self.available.forget_permits(idle.len());
        while let Some((instance, ..)) = idle.pop_front() {
            let last = if idle.is_empty() { Last::Yes } else { Last::No };
            self.end(instance, last).await;
        }
    }

    fn end(&self, instance: Instance, last: Last) -> impl Future<Output = ()> + Send + use<> {
        let (context, turn) = (self.context.clone(), instance.turn.clone());
        let ending = async move { instance.end(&context, last).await };
        self.context.scheduler.run(turn, ending)
    }

    fn count(&self) -> usize {
        self.turns.lock().len()
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.turns
            .lock()
            .retain(|turn| !Arc::ptr_eq(turn, &self.turn));
    }
}

/// A client would wait for a response or a body that the guest still holds. And a guest that leaks
/// handles must not reach their limit during a request.
fn is_clean(table: &mut ResourceTable) -> bool {
    table.iter_mut().enumerate().all(|(count, resource)| {
        count < HANDLES_MAX / 16
            && !resource.is::<HostOutgoingBody>()
            && !resource.is::<HostResponseOutparam>()
    })
}
