//! A connection that runs as a Tokio task. Its owner can see whether it waits for a thread.
use std::future::poll_fn;
use std::sync::Arc;
use std::task::{Context, Waker};

use futures::FutureExt;
use futures::future::BoxFuture;
use tokio::task::unconstrained;
use tokio_util::task::AbortOnDropHandle;

use crate::cpu::scheduler::Signal;

pub(super) struct Spawned(Arc<Signal>);

impl Spawned {
    /// Also returns a future that ends with the task. Dropping that future aborts the task.
    pub(super) fn start(mut serving: BoxFuture<'static, ()>) -> (Spawned, BoxFuture<'static, ()>) {
        let signal = Arc::new(Signal::default());
        let spawned = Spawned(signal.clone());
        let waker = Waker::from(signal.clone());
        waker.wake_by_ref();

        let task = tokio::spawn(poll_fn(move |cx| {
            signal.pass_on_to(cx.waker());
            signal.begin_poll();
            let polled = serving.poll_unpin(&mut Context::from_waker(&waker));

            if !signal.try_to_wait() {
                cx.waker().wake_by_ref();
            }
            polled
        }));

        let ended = unconstrained(AbortOnDropHandle::new(task)).map(drop);
        (spawned, Box::pin(ended))
    }

    /// Reports whether the task runs or waits for a thread.
    pub(super) fn has_work(&self) -> bool {
        !self.0.is_waiting()
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::oneshot;

    use super::*;

    /// The runtime of this test has one thread, so the task runs only while the test waits.
    #[tokio::test]
    async fn a_task_has_work_from_its_wake_up_until_it_has_run() {
        let (started, has_started) = oneshot::channel();
        let (request, requested) = oneshot::channel();
        let (spawned, ended) = Spawned::start(Box::pin(async {
            started.send(()).unwrap();
            requested.await.unwrap()
        }));
        assert!(spawned.has_work());

        has_started.await.unwrap();
        assert!(!spawned.has_work());

        request.send(()).unwrap();
        assert!(spawned.has_work());
        ended.await;
    }
}
