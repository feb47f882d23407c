//! What the connections, the instances and the pool of a task share: the roster behind a lock.
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::Instant;
use wasmtime_wasi_http::handler::{Request, Response};

use super::roster::{Cancellable, MemberId, Roster};
use crate::http::admission::Permit;
use crate::http::instance::Failure;
use crate::http::instance::job::Job;
use crate::http::instance::watchdog::Watchdog;

/// The requests that wait for an instance. They need no limit, because each one has a permit.
pub(crate) struct Queue {
    roster: Mutex<Roster<Queued>>,
    /// Watches the pool as a whole: some instance must take the requests that wait.
    watchdog: Watchdog,
    has_waiting: Notify,
    timeout: Option<Duration>,
}

pub(super) struct Queued {
    pub job: Job,
    /// The watchdog of the instance that has taken the job.
    pub taker: Arc<OnceLock<Arc<Watchdog>>>,
}

/// The place of an instance in the roster, until it is dropped.
pub(super) struct Seat {
    pub queue: Arc<Queue>,
    pub id: MemberId,
}

/// If a client gives up, its instance must show that it is not blocked.
struct Client(Option<Arc<OnceLock<Arc<Watchdog>>>>);

impl Queue {
    pub(super) fn new(timeout: Option<Duration>) -> Queue {
        Queue {
            roster: Mutex::new(Roster::new(Instant::now())),
            watchdog: Watchdog::default(),
            has_waiting: Notify::new(),
            timeout,
        }
    }

    pub(crate) async fn answer(
        &self,
        request: Request,
        permit: Arc<Permit>,
    ) -> Result<Response, Failure> {
        let (job, answered) = Job::new(request, permit, self.timeout);
        let taker = Arc::new(OnceLock::new());
        let mut client = Client(Some(taker.clone()));
        self.change(|roster| roster.push(Queued { job, taker }, Instant::now()));

        let answered = answered.await;
        client.0 = None;
        answered.unwrap_or(Err(Failure::Ended))
    }

    /// Tells the watchdog and the pool what the change has done to the waiting requests.
    pub(super) fn change<T>(&self, change: impl FnOnce(&mut Roster<Queued>) -> T) -> T {
        let mut roster = self.roster.lock();
        let (waited, taken) = (roster.waiting(), roster.taken());
        let result = change(&mut roster);

        let waiting = roster.waiting();
        if roster.taken() != taken || (waited > 0 && waiting == 0) {
            self.watchdog.record_progress(waiting);
        }
        if waited == 0 && waiting > 0 {
            self.watchdog.need();
            self.has_waiting.notify_one();
        }
        result
    }

    pub(super) fn seat(self: &Arc<Self>) -> Seat {
        Seat {
            id: self.change(|roster| roster.join(Instant::now())),
            queue: self.clone(),
        }
    }

    pub(super) fn watchdog(&self) -> &Watchdog {
        &self.watchdog
    }

    /// Returns when a request has begun to wait.
    pub(super) async fn has_waiting(&self) {
        self.has_waiting.notified().await;
    }
}

impl Cancellable for Queued {
    fn is_cancelled(&self) -> bool {
        self.job.is_cancelled()
    }
}

impl Drop for Seat {
    fn drop(&mut self) {
        self.queue
            .change(|roster| roster.leave(self.id, Instant::now()));
    }
}

impl Drop for Client {
    fn drop(&mut self) {
        if let Some(watchdog) = self.0.as_ref().and_then(|taker| taker.get()) {
            watchdog.need();
        }
    }
}
