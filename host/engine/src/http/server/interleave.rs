//! Runs the connections of a WASI 0.3 task and its instance in turns, on one thread.
//!
//! The connections wait until the instance is idle. The head and the body of a response are then both
//! ready, and leave in one write. They never wait for long, so a guest in an endless loop cannot keep its
//! task from refusing requests, timing them out or closing connections. The connections also run at once
//! when the instance has answered its only request.
use std::future::poll_fn;
use std::mem::take;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Instant;

use futures::FutureExt;
use tokio::task::coop;

use crate::cpu::scheduler::{Signal, Turn};
use crate::limits::CONNECTIONS_DELAY_MAX;

/// Returns when `instance` has ended.
pub(super) async fn interleave<T>(
    connections: impl Future<Output = ()>,
    instance: impl Future<Output = T>,
    turn: &Turn,
) -> T {
    let (mut connections, mut instance) = (pin!(connections.fuse()), pin!(instance));
    let signal = Arc::new(Signal::default());
    let waker = Waker::from(signal.clone());
    waker.wake_by_ref();
    let mut delayed_since: Option<Instant> = None;
    let mut is_starved = false;

    poll_fn(|cx| {
        delayed_since.take_if(|since| since.elapsed() >= CONNECTIONS_DELAY_MAX);
        let connections_wait = take(&mut is_starved) || delayed_since.is_some();
        if !connections_wait {
            let _ended = connections.as_mut().poll(cx);
        }

        signal.pass_on_to(cx.waker());
        if !connections_wait && !signal.is_woken() {
            return Poll::Pending;
        }

        // The connections have used up the budget of Tokio for this turn. The instance gets the next one.
        if !coop::has_budget_remaining() {
            is_starved = true;
            cx.waker().wake_by_ref();
            return Poll::Pending;
        }

        signal.begin_poll();
        let polled = instance.as_mut().poll(&mut Context::from_waker(&waker));
        let is_idle = signal.try_to_wait() && coop::has_budget_remaining();
        if turn.take_interruption() || is_idle {
            delayed_since = None;
        } else {
            delayed_since.get_or_insert_with(Instant::now);
        }

        if connections_wait || !is_idle {
            cx.waker().wake_by_ref();
        }
        polled
    })
    .await
}
