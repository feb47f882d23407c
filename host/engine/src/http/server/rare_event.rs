//! Waits for a rare event beside a future that is polled often.
//!
//! `select!` polls all of its futures at each wake-up, and most of them take a lock to find nothing new.
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

/// The waker of one poll of the event.
struct EventWaker {
    is_woken: AtomicBool,
    owner: Waker,
}

/// Polls `event` again only if it was woken itself, or if its owner has a new waker.
pub(super) fn rare_event<F: Future>(mut event: Pin<&mut F>) -> impl Future<Output = F::Output> {
    let mut last: Option<Arc<EventWaker>> = None;

    poll_fn(move |cx| {
        if let Some(last) = &last
            && !last.is_woken.load(Ordering::Acquire)
            && last.owner.will_wake(cx.waker())
        {
            return Poll::Pending;
        }

        let waker = last.insert(Arc::new(EventWaker {
            is_woken: AtomicBool::new(false),
            owner: cx.waker().clone(),
        }));
        let waker = Waker::from(waker.clone());
        event.as_mut().poll(&mut Context::from_waker(&waker))
    })
}

impl Wake for EventWaker {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.owner.wake_by_ref();
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::pin::pin;

    use super::*;
    use crate::cpu::scheduler::Signal;

    #[test]
    fn the_event_is_polled_only_after_a_wake_up_or_for_a_new_owner() {
        let wakers = RefCell::new(Vec::new());
        let event = pin!(poll_fn(|cx| {
            wakers.borrow_mut().push(cx.waker().clone());
            Poll::<()>::Pending
        }));
        let mut event = pin!(rare_event(event));
        let mut polls_after = |owner: &Arc<Signal>| {
            let waker = Waker::from(owner.clone());
            let _ = event.as_mut().poll(&mut Context::from_waker(&waker));
            wakers.borrow().len()
        };

        let (first, second) = (Arc::default(), Arc::default());
        assert_eq!([&first, &first, &second].map(&mut polls_after), [1, 1, 2]);

        wakers.borrow()[1].wake_by_ref();
        assert!(second.is_woken() && !first.is_woken());
        assert_eq!([&second, &second].map(polls_after), [3, 3]);
    }
}
