//! Lets the driver of the endpoint empty its socket, even if many other tasks are ready.
//!
//! quinn reads packets for 50 µs, wakes its own task, and returns. With hundreds of busy connections,
//! the task then waits so long for its next turn that packets arrive faster than it reads them.
//! Heartbeats and handshakes would wait in the socket for seconds, and their senders would repeat them.
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use futures::task::AtomicWaker;

use super::yielding_runtime::Driver;
use crate::limits::SOCKET_READS_PER_TURN_MAX;

/// Polls a driver again at once while it has more work.
pub(super) struct DrainingDriver {
    driver: Driver,
    signal: Arc<Signal>,
    /// Sets `signal`.
    waker: Waker,
}

#[derive(Default)]
struct Signal {
    is_woken: AtomicBool,
    task: AtomicWaker,
}

impl DrainingDriver {
    pub(super) fn new(driver: Driver) -> DrainingDriver {
        let signal = Arc::new(Signal::default());
        let waker = signal.clone().into();
        DrainingDriver {
            driver,
            signal,
            waker,
        }
    }
}

impl Future for DrainingDriver {
    type Output = ();

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let this = self.get_mut();
        this.signal.task.register(cx.waker());

        for _ in 0..SOCKET_READS_PER_TURN_MAX {
            // Every wake-up also reaches the task, so this loses none.
            this.signal.is_woken.store(false, Ordering::Relaxed);
            let polled = this
                .driver
                .as_mut()
                .poll(&mut Context::from_waker(&this.waker));
            if polled.is_ready() || !this.signal.is_woken.load(Ordering::Relaxed) {
                return polled;
            }
        }
        Poll::Pending
    }
}

impl Wake for Signal {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Relaxed);
        self.task.wake();
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::atomic::AtomicUsize;

    use super::*;

    #[tokio::test]
    async fn a_turn_ends_with_the_work_or_at_its_limit() {
        for (work, expected) in [(1, 1), (5, 5), (usize::MAX, SOCKET_READS_PER_TURN_MAX)] {
            let polls = Arc::new(AtomicUsize::new(0));
            let counted = polls.clone();
            let driver = poll_fn(move |cx| {
                if counted.fetch_add(1, Ordering::Relaxed) + 1 < work {
                    cx.waker().wake_by_ref();
                }
                Poll::Pending
            });

            assert!(futures::poll!(DrainingDriver::new(Box::pin(driver))).is_pending());
            assert_eq!(polls.load(Ordering::Relaxed), expected);
        }
    }
}
