//! The timeouts that depend on the activity of a connection.
//!
//! A new timer for each request would lock the timers of Tokio twice. Instead, a timer keeps running across
//! requests. When it expires, the activity shows whether the timeout is really over.
use std::future::poll_fn;
use std::task::{Poll, ready};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use super::{Activity, State};

impl Activity {
    /// Returns when the connection has been without a request for this long.
    pub(crate) async fn has_been_idle(&self, timeout: Duration) {
        loop {
            let deadline = self.0.lock().last_use() + timeout;
            if deadline <= Instant::now() {
                return;
            }
            sleep_until(deadline).await;
        }
    }

    /// Returns when the guest has for this long neither read the request's body nor waited for it. An upload
    /// can therefore take any time. All requests of a connection must have the same timeout.
    pub(crate) async fn guest_has_stalled(&self, timeout: Duration) {
        let began = Instant::now();

        poll_fn(|cx| {
            let mut state = self.0.lock();
            loop {
                let deadline = state.last_read_since(began) + timeout;
                let new_timer = || Box::pin(sleep_until(deadline));
                let timer = state.stall_timer.get_or_insert_with(new_timer);

                ready!(timer.as_mut().poll(cx));
                if timer.deadline() >= deadline {
                    return Poll::Ready(());
                }
                timer.as_mut().reset(deadline);
            }
        })
        .await;
    }
}

impl State {
    fn last_use(&self) -> Instant {
        if self.response.is_some() || self.download.while_waiting().is_some() {
            return Instant::now();
        }
        self.last_read_since(self.wait.since())
    }

    /// Returns when the guest last read a body or waited for it, but no time before `start`.
    fn last_read_since(&self, start: Instant) -> Instant {
        if self.upload.while_waiting().is_some() {
            return Instant::now();
        }
        self.body_read_at.map_or(start, |time| time.max(start))
    }
}

#[cfg(test)]
mod tests {
    use std::pin::{Pin, pin};

    use tokio::time::timeout;

    use super::*;

    const TIMEOUT: Duration = Duration::from_secs(10);

    async fn keeps_waiting(seconds: u64, wait: Pin<&mut impl Future>) {
        let waited = timeout(Duration::from_secs(seconds), wait).await;
        assert!(waited.is_err(), "the timeout has expired too early");
    }

    async fn takes_the_whole_timeout(wait: impl Future) {
        let began = Instant::now();
        timeout(2 * TIMEOUT, wait).await.unwrap();
        assert_eq!(began.elapsed(), TIMEOUT);
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_idle_from_the_end_of_its_last_response() {
        let activity = Activity::new();
        let mut idle = pin!(activity.has_been_idle(TIMEOUT));
        keeps_waiting(7, idle.as_mut()).await;

        let request = activity.begin_request();
        keeps_waiting(25, idle.as_mut()).await;
        request.end_response();
        drop(request);

        takes_the_whole_timeout(idle).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_connection_is_not_idle_while_its_client_reads_the_last_bytes() {
        let activity = Activity::new();
        let mut idle = pin!(activity.has_been_idle(TIMEOUT));

        activity.sent(Poll::Pending);
        keeps_waiting(25, idle.as_mut()).await;
        activity.sent(Poll::Ready(1));

        takes_the_whole_timeout(idle).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_guest_cannot_keep_a_connection_with_a_body_that_it_does_not_read() {
        let activity = Activity::new();
        let _body = activity.in_use();
        takes_the_whole_timeout(activity.has_been_idle(TIMEOUT)).await;
    }

    #[tokio::test(start_paused = true)]
    async fn each_request_of_a_connection_gets_the_whole_timeout() {
        let activity = Activity::new();
        keeps_waiting(7, pin!(activity.guest_has_stalled(TIMEOUT))).await;

        takes_the_whole_timeout(activity.guest_has_stalled(TIMEOUT)).await;
        takes_the_whole_timeout(activity.guest_has_stalled(TIMEOUT)).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_guest_stalls_only_after_its_upload() {
        let activity = Activity::new();
        let mut stalled = pin!(activity.guest_has_stalled(TIMEOUT));

        activity.start_waiting_for_body();
        keeps_waiting(25, stalled.as_mut()).await;
        activity.stop_waiting_for_body();

        takes_the_whole_timeout(stalled).await;
    }
}
