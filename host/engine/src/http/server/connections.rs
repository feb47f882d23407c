//! The open connections of an HTTP task. If connections, permits or memory run out, those that wait for
//! their clients are closed, so that slow clients cannot keep others out.
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;

use super::activity::{Activity, Wait};
use super::future_set::FutureSet;
use super::handler::Handler;
use super::run_queue::StepSize;
use super::spawned::Spawned;
use super::timer::Timer;
use crate::http::instance::Instances;
use crate::limits::{
    CONNECTIONS_CLOSED_AT_ONCE, CONNECTIONS_PER_TASK_MAX, CONNECTIONS_PER_TASK_MIN,
    HTTP_LAG_CHECK_INTERVAL, HTTP_WAIT_MIN,
};

pub(super) struct Connections {
    handler: Arc<Handler>,
    open: FutureSet<Connection>,
    lag_check: Timer,
}

struct Connection {
    activity: Activity,
    spawned: Option<Spawned>,
}

impl Connections {
    pub(super) fn new(handler: Arc<Handler>) -> Connections {
        Connections {
            handler,
            open: FutureSet::new(|connection| connection.activity.response().is_some()),
            lag_check: Timer::default(),
        }
    }

    /// The connections of a task with one WASI 0.3 instance stay with it. Others can run on all threads.
    pub(super) fn add(&mut self, activity: Activity, serving: BoxFuture<'static, ()>) {
        let (spawned, serving) = match self.handler.instances {
            Instances::Kept(_) => (None, serving),
            Instances::Pooled(_) | Instances::Fresh(_) => {
                let (spawned, ended) = Spawned::start(serving);
                (Some(spawned), ended)
            }
        };
        self.open.insert(Connection { activity, spawned }, serving);
    }

    /// Runs some of the connections that have work. Ready if none is open.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, size: StepSize) -> Poll<()> {
        while self.open.poll(cx, size).is_pending() {
            ready!(self.lag_check.poll(cx, HTTP_LAG_CHECK_INTERVAL));
            self.close_slowest(self.handler.requests_waiting());
        }
        Poll::Ready(())
    }

    /// Closes some connections if the limit is reached. Returns whether there is room for another one.
    pub(super) fn make_room(&mut self) -> bool {
        if self.has_room() {
            return true;
        }

        // In a fast flood, only idle kept connections have waited long enough to be closed. They stay open
        // if most connections have sent no complete request.
        let spares_kept = self.without_request() > self.open.len() / 2;
        self.close(CONNECTIONS_CLOSED_AT_ONCE, |wait| match wait {
            Wait::NextRequest(_) if spares_kept => false,
            _ => wait.since().elapsed() >= HTTP_WAIT_MIN,
        });
        self.has_room()
    }

    /// Closes up to `count` connections whose clients send a body or read a response too slowly.
    fn close_slowest(&mut self, count: usize) {
        if count > 0 {
            self.close(count, |wait| matches!(wait, Wait::Transfer(_)));
        }
    }

    /// Closes up to `count` connections that `may_close` accepts, in the order of [`Wait`].
    fn close(&mut self, count: usize, may_close: impl Fn(Wait) -> bool) {
        let mut waiting = Vec::new();
        for (slot, connection) in self.open.labels() {
            let has_work = match &connection.spawned {
                Some(spawned) => spawned.has_work(),
                None => self.open.is_woken(slot),
            };

            // A connection with an unread request waits for the task, and not for its client.
            if let Some(wait) = connection.activity.wait()
                && may_close(wait)
                && !(has_work && wait.is_for_request())
            {
                waiting.push((wait, slot));
            }
        }
        waiting.sort_unstable_by_key(|(wait, _)| *wait);

        for (_, slot) in waiting.into_iter().take(count) {
            self.open.remove(slot);
        }
    }

    /// Returns the number of connections that are new or have sent only a part of a head.
    fn without_request(&self) -> usize {
        let mut count = 0;
        for (_, connection) in self.open.labels() {
            if let Some(Wait::FirstRequest(_) | Wait::RestOfHead(_)) = connection.activity.wait() {
                count += 1;
            }
        }
        count
    }

    fn has_room(&self) -> bool {
        match self.open.len() {
            ..CONNECTIONS_PER_TASK_MIN => true,
            CONNECTIONS_PER_TASK_MAX.. => false,
            _ => !self.handler.context.net.is_under_pressure(),
        }
    }
}
