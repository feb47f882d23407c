//! Timers for guests, as precise as the kernel allows.
//!
//! tokio rounds every timer up to the next millisecond, which adds up in a loop of short waits.
//! `Engine` owns one timer thread for all its tasks; `guest/capability/clocks.rs` passes the waits
//! of guests to it.
use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, Waker};
use std::thread::Thread;
use std::time::Instant;

use parking_lot::Mutex;

use crate::error::EngineError;

/// The thread that wakes waiting guests. Dropping this value ends the thread.
pub(crate) struct Alarms {
    queue: Arc<Queue>,
}

/// The pending alarms. Every store holds a clone of its `Arc`.
#[derive(Default)]
pub struct Queue {
    waiting: Mutex<Waiting>,
    thread: OnceLock<Thread>,
}

#[derive(Default)]
struct Waiting {
    /// Sorted by time. The number distinguishes alarms of the same instant.
    alarms: BTreeMap<(Instant, u64), Waker>,
    last_number: u64,
    closed: bool,
}

impl Alarms {
    pub(crate) fn start() -> Result<Alarms, EngineError> {
        let queue = Arc::new(Queue::default());
        let thread_queue = queue.clone();
        let thread = std::thread::Builder::new()
            .name("guest-alarms".to_owned())
            .spawn(move || run(&thread_queue))
            .map_err(|error| EngineError::Setup {
                reason: format!("cannot start the timer thread for guests: {error}"),
            })?;
        queue.thread.get_or_init(|| thread.thread().clone());
        Ok(Alarms { queue })
    }

    pub(crate) fn queue(&self) -> &Arc<Queue> {
        &self.queue
    }
}

impl Drop for Alarms {
    fn drop(&mut self) {
        self.queue.waiting.lock().closed = true;
        self.queue.wake_thread();
    }
}

impl Queue {
    /// Returns a future that resolves at `at`, never earlier.
    pub fn at(self: &Arc<Self>, at: Instant) -> Alarm {
        Alarm {
            queue: self.clone(),
            at,
            number: None,
        }
    }

    /// Adds an alarm and returns its number. If the alarm already has a number, replaces its waker.
    fn set(&self, at: Instant, number: Option<u64>, waker: &Waker) -> u64 {
        let mut waiting = self.waiting.lock();
        let number = number.unwrap_or_else(|| {
            waiting.last_number += 1;
            waiting.last_number
        });
        waiting.alarms.insert((at, number), waker.clone());
        let first = waiting.alarms.first_key_value().map(|(key, _)| *key);
        drop(waiting);

        if first == Some((at, number)) {
            self.wake_thread();
        }
        number
    }

    fn wake_thread(&self) {
        if let Some(thread) = self.thread.get() {
            thread.unpark();
        }
    }
}

impl Waiting {
    /// Removes the alarms that are due and returns their wakers.
    fn take_due(&mut self, now: Instant) -> Vec<Waker> {
        let later = self.alarms.split_off(&(now, u64::MAX));
        let due = std::mem::replace(&mut self.alarms, later);
        due.into_values().collect()
    }
}

/// The timer thread.
fn run(queue: &Queue) {
    // Asks the kernel for exact wake-ups. If it refuses, waits are a little longer.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::set_current_timer_slack(std::num::NonZeroU64::new(1));

    loop {
        let mut waiting = queue.waiting.lock();
        if waiting.closed {
            return;
        }
        let due = waiting.take_due(Instant::now());
        let next = waiting.alarms.first_key_value().map(|((at, _), _)| *at);
        drop(waiting);

        for waker in due {
            waker.wake();
        }

        // If an alarm has become the first one since then, it has unparked this thread, and parking
        // returns at once.
        match next {
            Some(at) => std::thread::park_timeout(at.saturating_duration_since(Instant::now())),
            None => std::thread::park(),
        }
    }
}

/// One wait of a guest. Dropping it removes it from the queue.
pub struct Alarm {
    queue: Arc<Queue>,
    at: Instant,
    /// `None` until the alarm is in the queue.
    number: Option<u64>,
}

impl Future for Alarm {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if Instant::now() >= self.at {
            return Poll::Ready(());
        }
        let number = self.queue.set(self.at, self.number, cx.waker());
        self.number = Some(number);
        Poll::Pending
    }
}

impl Drop for Alarm {
    fn drop(&mut self) {
        if let Some(number) = self.number {
            self.queue.waiting.lock().alarms.remove(&(self.at, number));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::FutureExt;
    use futures::future::{join_all, select};

    use super::*;

    #[tokio::test]
    async fn every_alarm_resolves_and_none_resolves_early() {
        let alarms = Alarms::start().unwrap();
        let start = Instant::now();

        let mut waits = Vec::new();
        for millis in [30, 10, 20, 10] {
            let delay = Duration::from_millis(millis);
            let alarm = alarms.queue().at(start + delay);
            waits.push(async move {
                alarm.await;
                assert!(start.elapsed() >= delay);
            });
        }
        join_all(waits).await;
    }

    #[test]
    fn only_alarms_that_are_due_are_taken() {
        let queue = Arc::new(Queue::default());
        let start = Instant::now();
        let second = |number| start + Duration::from_secs(number);
        for number in [30, 10, 20, 10] {
            queue.set(second(number), None, Waker::noop());
        }

        let mut waiting = queue.waiting.lock();
        assert_eq!(waiting.take_due(second(9)).len(), 0);
        assert_eq!(waiting.take_due(second(10)).len(), 2);
        assert_eq!(waiting.take_due(second(30)).len(), 2);
        assert!(waiting.alarms.is_empty());
    }

    #[tokio::test]
    async fn a_dropped_alarm_leaves_the_queue() {
        let alarms = Alarms::start().unwrap();
        let far = alarms
            .queue()
            .at(Instant::now() + Duration::from_secs(3600));
        let near = alarms.queue().at(Instant::now() + Duration::from_millis(5));
        drop(select(far, near).await);
        assert!(alarms.queue().waiting.lock().alarms.is_empty());
    }

    #[test]
    fn an_alarm_in_the_past_resolves_without_the_thread() {
        let queue = Arc::new(Queue::default());
        assert_eq!(queue.at(Instant::now()).now_or_never(), Some(()));

        let mut later = Box::pin(queue.at(Instant::now() + Duration::from_secs(3600)));
        assert_eq!((&mut later).now_or_never(), None);
        assert_eq!((&mut later).now_or_never(), None);
        assert_eq!(
            queue.waiting.lock().alarms.len(),
            1,
            "an alarm that is polled twice is queued once"
        );
    }
}
