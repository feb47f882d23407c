//! The open connections of an HTTP task. If connections, permits or memory run out, those that wait for
//! their clients are closed, so that slow clients cannot keep others out.
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use futures::future::BoxFuture;

use super::activity::{Activity, Wait};
use super::future_set::FutureSet;
use super::handler::Handler;
use super::run_queue::StepSize;
use super::timer::Timer;
use crate::limits::{
    CONNECTIONS_CLOSED_AT_ONCE, CONNECTIONS_PER_TASK_MAX, CONNECTIONS_PER_TASK_MIN,
    HTTP_LAG_CHECK_INTERVAL, HTTP_WAIT_MIN,
};

pub struct Connections {
    handler: Arc<Handler>,
    open: FutureSet<Activity>,
    lag_check: Timer,
}

impl Connections {
    pub fn new(handler: Arc<Handler>) -> Connections {
        Connections {
            handler,
            open: FutureSet::new(|activity| activity.response().is_some()),
            lag_check: Timer::default(),
        }
    }

    pub fn add(&mut self, activity: Activity, serving: BoxFuture<'static, ()>) {
        self.open.insert(activity, serving);
    }

    /// Runs some of the connections that have work. Ready if none is open.
    pub fn poll(&mut self, cx: &mut Context<'_>, size: StepSize) -> Poll<()> {
        while self.open.poll(cx, size).is_pending() {
            ready!(self.lag_check.poll(cx, HTTP_LAG_CHECK_INTERVAL));
            self.close_slowest(self.handler.requests_waiting());
        }
        Poll::Ready(())
    }

    /// Closes some connections if the limit is reached. Returns whether there is room for another one.
    pub fn make_room(&mut self) -> bool {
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
        for (slot, activity) in self.open.labels() {
            if let Some(wait) = activity.wait()
                && may_close(wait)
                && !self.has_unread_request(slot, wait)
            {
                waiting.push((wait, slot));
            }
        }
        waiting.sort_unstable_by_key(|(wait, _)| *wait);

        for (_, slot) in waiting.into_iter().take(count) {
            self.open.remove(slot);
        }
    }

    /// Such a connection waits for the task, and not for its client.
    fn has_unread_request(&self, slot: usize, wait: Wait) -> bool {
        matches!(wait, Wait::FirstRequest(_) | Wait::NextRequest(_)) && self.open.is_woken(slot)
    }

    /// Returns the number of connections that are new or have sent only a part of a head.
    fn without_request(&self) -> usize {
        let mut count = 0;
        for (_, activity) in self.open.labels() {
            if let Some(Wait::FirstRequest(_) | Wait::RestOfHead(_)) = activity.wait() {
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
