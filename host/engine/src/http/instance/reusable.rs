//! The instances of a WASI 0.2 task whose image allows their reuse. Each handles one request at a time.
//!
//! An instance of an interpreter is expensive, and more than one for each core help only while requests wait for
//! something else than the CPU. So a request first waits for an idle instance, and one instance is added at a time.
use std::collections::VecDeque;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};

use parking_lot::Mutex;
use tokio::sync::{Notify, Semaphore};
use tokio::time::{Instant, sleep, timeout};
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;
use wasmtime::component::ResourceTable;
use wasmtime_wasi_http::WasiHttpView;
use wasmtime_wasi_http::p2::body::HostOutgoingBody;
use wasmtime_wasi_http::p2::types::HostResponseOutparam;

use super::room_queue::create;
use super::{Failure, Instance};
use crate::guest::component::Component;
use crate::guest::store::TaskContext;
use crate::limits::{
    HANDLES_MAX, INSTANCE_FAILURE_DELAY, INSTANCE_GROWTH_DELAY, INSTANCE_IDLE_TIMEOUT,
    INSTANCE_RETRY_DELAY, INSTANCE_WAIT_MAX,
};

pub struct Reusable {
    context: Arc<TaskContext>,
    component: Component,
    /// With the time of their last request, the oldest first.
    idle: Mutex<VecDeque<(Instance, Place, Instant)>>,
    /// One permit for each idle instance. Requests get them in the order of their arrival.
    available: Semaphore,
    count: Arc<AtomicUsize>,
    /// The memory of an instance before its first request.
    new_bytes: u64,
    /// The requests that wait for an instance, and since when there have always been some.
    queue: TaskTracker,
    queue_since: Mutex<Instant>,
    /// Those of them that have waited long enough for another instance.
    overdue: TaskTracker,
    /// The notice that the task may need another instance.
    needed: Notify,
    /// The task has no instance, and the attempt to create one has failed.
    failed: Notify,
    /// How often the task had been refused memory at the last request.
    refusals: AtomicU64,
}

/// Counts an instance for as long as it exists.
pub struct Place(Arc<AtomicUsize>);

impl Reusable {
    pub fn new(context: Arc<TaskContext>, component: Component, first: Instance) -> Reusable {
        let instances = Reusable {
            new_bytes: context.memory.used_bytes(),
            context,
            component,
            idle: Mutex::default(),
            available: Semaphore::new(0),
            count: Arc::default(),
            queue: TaskTracker::new(),
            queue_since: Mutex::new(Instant::now()),
            overdue: TaskTracker::new(),
            needed: Notify::new(),
            failed: Notify::new(),
            refusals: AtomicU64::new(0),
        };
        instances.put_back(first, instances.place());
        instances
    }

    pub fn waiting_requests(&self) -> usize {
        self.overdue.len()
    }

    /// Waits for an idle instance.
    pub async fn take(&self) -> Result<(Instance, Place), Failure> {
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
    pub fn put_back(&self, mut instance: Instance, place: Place) {
        if is_clean(instance.store.data_mut().http().table) {
            let idle = (instance, place, Instant::now());
            self.idle.lock().push_back(idle);
            self.available.add_permits(1);
        }
    }

    /// Adds and drops instances. No request owns this work, so a client that leaves does not abort it.
    pub async fn resize(&self) -> Infallible {
        loop {
            timeout(INSTANCE_IDLE_TIMEOUT / 2, self.needed.notified())
                .await
                .ok();
            self.drop_idle(|since| since.elapsed() >= INSTANCE_IDLE_TIMEOUT);

            while !self.overdue.is_empty() || self.needs_another_core() {
                if self.available.available_permits() > 0 || !self.has_room() {
                    sleep(INSTANCE_RETRY_DELAY).await;
                    continue;
                }
                self.add().await;
            }
        }
    }

    /// Returns only if the request must give up.
    async fn ask_for_instance(&self) -> Failure {
        let _queued = self.join_queue();
        if self.needs_another_core() {
            self.needed.notify_one();
        }

        sleep(INSTANCE_GROWTH_DELAY).await;
        let _overdue = self.overdue.token();
        self.needed.notify_one();

        loop {
            match timeout(INSTANCE_WAIT_MAX, self.failed.notified()).await {
                Ok(()) => return Failure::Ended,
                Err(_) if self.count() == 0 => return Failure::NoRoom,
                Err(_) => {}
            }
        }
    }

    fn join_queue(&self) -> TaskTrackerToken {
        let mut since = self.queue_since.lock();
        if self.queue.is_empty() {
            *since = Instant::now();
        }
        self.queue.token()
    }

    /// Short requests can keep all instances busy, although none of these requests becomes overdue.
    fn needs_another_core(&self) -> bool {
        self.count() < self.context.cores
            && !self.queue.is_empty()
            && self.queue_since.lock().elapsed() >= INSTANCE_GROWTH_DELAY
    }

    async fn add(&self) {
        match create(&self.context, &self.component).await {
            Ok(instance) => {
                self.put_back(instance, self.place());
                // The request that gets this instance must stop counting as overdue first.
                tokio::task::yield_now().await;
            }
            Err((Failure::NoRoom, _)) => sleep(INSTANCE_RETRY_DELAY).await,
            Err((_, error)) => {
                self.context
                    .log_error(&format!("minicloud: cannot add an instance: {error}"));
                if self.count() == 0 {
                    self.failed.notify_waiters();
                }
                sleep(INSTANCE_FAILURE_DELAY).await;
            }
        }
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
        while take_expired().is_some() {}
    }

    /// Reports whether a new instance fits, and leaves as much for the growth of the others.
    fn has_room(&self) -> bool {
        let memory = &self.context.memory;
        self.count() == 0 || memory.has_room_for_instance_of(2 * self.new_bytes)
    }

    fn place(&self) -> Place {
        self.count.fetch_add(1, Ordering::Relaxed);
        Place(self.count.clone())
    }

    fn count(&self) -> usize {
        self.count.load(Ordering::Relaxed)
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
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
