//! Limits how many new requests a WASI 0.3 instance gets while it has other work.
//!
//! wasmtime continues a guest task that has yielded only when nothing else is ready. If new requests always
//! arrived, the work that follows each answer would never run, and would fill the memory. The instance
//! therefore gets the next batch only when it is idle. If it never is, it gets one after many steps.
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Waker};

use crate::cpu::scheduler::Signal;
use crate::limits::{REQUESTS_BATCH_MAX, REQUESTS_BATCH_STEPS_MAX};

pub(super) struct Intake {
    /// The number of requests that the current batch still has room for.
    room: AtomicUsize,
}

impl Intake {
    pub(super) fn new() -> Intake {
        let room = AtomicUsize::new(REQUESTS_BATCH_MAX);
        Intake { room }
    }

    pub(super) fn has_room(&self) -> bool {
        self.room.load(Ordering::Relaxed) > 0
    }

    pub(super) fn count_request(&self) {
        self.room.fetch_sub(1, Ordering::Relaxed);
    }

    /// Runs the event loop of the store, and starts new batches.
    pub(super) async fn run<T>(&self, event_loop: impl Future<Output = T>) -> T {
        let mut event_loop = pin!(event_loop);
        let signal = Arc::new(Signal::default());
        let waker = Waker::from(signal.clone());
        let mut steps = 0;

        poll_fn(|cx| {
            signal.pass_on_to(cx.waker());
            signal.begin_poll();
            let polled = event_loop.as_mut().poll(&mut Context::from_waker(&waker));
            let is_idle = signal.try_to_wait();
            steps += 1;

            let mut has_more = !is_idle;
            if is_idle || steps >= REQUESTS_BATCH_STEPS_MAX {
                steps = 0;
                has_more |= self.room.swap(REQUESTS_BATCH_MAX, Ordering::Relaxed) == 0;
            }

            if has_more {
                cx.waker().wake_by_ref();
            }
            polled
        })
        .await
    }
}
