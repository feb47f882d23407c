//! The waker of a guest's future. It records a wake-up during a poll, and passes on only those that
//! come between polls.
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Poll, Wake, Waker};
use std::time::Instant;

use futures::task::AtomicWaker;
use parking_lot::Mutex;

const WAITING: u8 = 0;
const POLLING: u8 = 1;
const WOKEN: u8 = 2;

#[derive(Default)]
pub(crate) struct Signal {
    state: AtomicU8,
    waiter: AtomicWaker,
    woken_at: Mutex<Option<Instant>>,
}

impl Signal {
    /// Sets the waker for the next wake-up between polls.
    pub(crate) fn pass_on_to(&self, waker: &Waker) {
        self.waiter.register(waker);
    }

    pub(crate) fn is_woken(&self) -> bool {
        self.state.load(Ordering::Acquire) == WOKEN
    }

    pub(crate) fn is_waiting(&self) -> bool {
        self.state.load(Ordering::Acquire) == WAITING
    }

    pub(crate) fn begin_poll(&self) {
        // Unlike a store, this makes the poll see the reasons for earlier wake-ups.
        self.state.swap(POLLING, Ordering::AcqRel);
    }

    /// Ends a poll. Returns false if the future was woken during the poll.
    pub(crate) fn try_to_wait(&self) -> bool {
        self.state
            .compare_exchange(POLLING, WAITING, Ordering::AcqRel, Ordering::Acquire)
            .is_ok()
    }

    /// Waits for a wake-up, and returns its time.
    pub(crate) async fn woken(&self) -> Instant {
        poll_fn(|cx| {
            self.pass_on_to(cx.waker());
            match self.state.load(Ordering::Acquire) {
                WOKEN => Poll::Ready(()),
                _ => Poll::Pending,
            }
        })
        .await;

        self.woken_at.lock().take().unwrap_or_else(Instant::now)
    }
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        // Most wake-ups come during a poll, and need no lock.
        let unless_waiting = |state| (state != WAITING).then_some(WOKEN);
        let marked = self
            .state
            .fetch_update(Ordering::AcqRel, Ordering::Acquire, unless_waiting);
        if marked.is_ok() {
            return;
        }

        let mut woken_at = self.woken_at.lock();
        if self.state.swap(WOKEN, Ordering::AcqRel) == WAITING {
            *woken_at = Some(Instant::now());
            drop(woken_at);
            self.waiter.wake();
        }
    }
}
