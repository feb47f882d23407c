//! Runs the operations that were started, and waits for their results or for a time.
use std::future::poll_fn;
use std::task::Poll;

use futures::future::LocalBoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use wasip3::clocks::monotonic_clock;

use crate::operations::{self, Completion, Operation};

#[derive(Default)]
pub struct Events {
    running: FuturesUnordered<Operation>,
    alarm: Option<Alarm>,
}

/// A timer of the host. It is kept while it is not too late, because a new one costs more than a needless turn.
struct Alarm {
    time_ms: f64,
    ringing: LocalBoxFuture<'static, ()>,
}

impl Events {
    /// `due_ms` is a time of the monotonic clock, or 0 to take only the results that exist.
    pub async fn next(&mut self, due_ms: Option<f64>) -> Vec<Completion> {
        let is_due = due_ms == Some(0.0);
        let alarm = &mut self.alarm;
        let is_earlier = |due: &f64| !is_due && alarm.as_ref().is_none_or(|it| it.time_ms > *due);
        if let Some(time_ms) = due_ms.filter(is_earlier) {
            let ringing = monotonic_clock::wait_until((time_ms * 1e6).ceil() as u64).boxed_local();
            *alarm = Some(Alarm { time_ms, ringing });
        }

        self.running.extend(operations::take_started());
        gather(&mut self.running, alarm, is_due).await
    }
}

/// Waits for a result or the alarm, unless something is due. Then takes all results that the host has.
///
/// The host reports one at a time, and always prefers the same operations. If a script started new ones after each
/// result, a busy server would never get to the others.
async fn gather(
    running: &mut FuturesUnordered<Operation>,
    alarm: &mut Option<Alarm>,
    is_due: bool,
) -> Vec<Completion> {
    let (mut completions, mut has_reason) = (Vec::new(), is_due);
    let mut has_asked = false;
    poll_fn(|task| {
        let mut has_news = alarm
            .take_if(|it| it.ringing.poll_unpin(task).is_ready())
            .is_some();
        while let Poll::Ready(Some(completion)) = running.poll_next_unpin(task) {
            completions.extend(completion);
            has_news = true;
        }
        if has_asked && !has_news {
            return Poll::Ready(());
        }

        has_reason |= has_news;
        if has_reason {
            // A task that wakes itself asks the host for the next result, without waiting.
            task.waker().wake_by_ref();
            has_asked = true;
        }
        Poll::Pending
    })
    .await;
    completions
}
