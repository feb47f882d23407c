//! Futures that run inside another future, in the order in which they were woken.
//!
//! Unlike `FuturesUnordered`, this set can drop any of its futures, and limits the work of one poll.
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

use futures::future::BoxFuture;
use futures::task::AtomicWaker;
use parking_lot::Mutex;
use tokio::task::coop;

/// Each future has a label of the type `T`.
pub struct FutureSet<T> {
    slots: Vec<Option<Member<T>>>,
    free_slots: Vec<usize>,
    woken: Arc<Woken>,
}

struct Member<T> {
    label: T,
    future: BoxFuture<'static, ()>,
    waker: Arc<SlotWaker>,
}

/// The slots that want to be polled. Some of them may have another future by now, or none.
#[derive(Default)]
struct Woken {
    slots: Mutex<VecDeque<usize>>,
    owner: AtomicWaker,
}

struct SlotWaker {
    slot: usize,
    is_queued: AtomicBool,
    woken: Arc<Woken>,
}

impl<T> FutureSet<T> {
    pub fn new() -> FutureSet<T> {
        FutureSet {
            slots: Vec::new(),
            free_slots: Vec::new(),
            woken: Arc::default(),
        }
    }

    pub fn len(&self) -> usize {
        self.slots.len() - self.free_slots.len()
    }

    /// Adds a future. The caller must poll the set afterwards.
    pub fn insert(&mut self, label: T, future: BoxFuture<'static, ()>) {
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });

        let waker = Arc::new(SlotWaker {
            slot,
            is_queued: AtomicBool::new(true),
            woken: self.woken.clone(),
        });
        self.slots[slot] = Some(Member {
            label,
            future,
            waker,
        });
        self.woken.slots.lock().push_back(slot);
    }

    /// Returns the slot and the label of each future.
    pub fn labels(&self) -> impl Iterator<Item = (usize, &T)> {
        let slots = self.slots.iter().enumerate();
        slots.filter_map(|(slot, member)| Some((slot, &member.as_ref()?.label)))
    }

    pub fn remove(&mut self, slot: usize) {
        if self.slots[slot].take().is_some() {
            self.free_slots.push(slot);
        }
    }

    /// Polls at most `count_max` futures. Ready if the set is empty.
    pub fn poll(&mut self, cx: &mut Context<'_>, count_max: usize) -> Poll<()> {
        for _ in 0..count_max {
            // Without a budget, Tokio would refuse the operations of all further futures.
            if !coop::has_budget_remaining() {
                break;
            }
            let Some(slot) = self.woken.slots.lock().pop_front() else {
                break;
            };
            self.poll_slot(slot);
        }

        if self.len() == 0 {
            return Poll::Ready(());
        }
        self.woken.owner.register(cx.waker());
        if !self.woken.slots.lock().is_empty() {
            cx.waker().wake_by_ref();
        }
        Poll::Pending
    }

    fn poll_slot(&mut self, slot: usize) {
        let Some(member) = &mut self.slots[slot] else {
            return;
        };
        member.waker.is_queued.swap(false, Ordering::AcqRel);

        // A panic ends only this future, as it would in a Tokio task of its own.
        let waker = Waker::from(member.waker.clone());
        let poll = || {
            member
                .future
                .as_mut()
                .poll(&mut Context::from_waker(&waker))
        };
        if !matches!(catch_unwind(AssertUnwindSafe(poll)), Ok(Poll::Pending)) {
            self.remove(slot);
        }
    }
}

impl Wake for SlotWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.is_queued.swap(true, Ordering::AcqRel) {
            self.woken.slots.lock().push_back(self.slot);
            self.woken.owner.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, poll_fn};

    use super::*;

    fn poll<T>(set: &mut FutureSet<T>, count_max: usize) -> Poll<()> {
        set.poll(&mut Context::from_waker(Waker::noop()), count_max)
    }

    #[test]
    fn futures_that_are_always_ready_take_turns() {
        let order = Arc::new(Mutex::new(String::new()));
        let mut set = FutureSet::new();
        for name in ['a', 'b', 'c'] {
            let order = order.clone();
            let restless = poll_fn(move |cx| {
                order.lock().push(name);
                cx.waker().wake_by_ref();
                cx.waker().wake_by_ref();
                Poll::Pending
            });
            set.insert((), Box::pin(restless));
        }

        assert!(poll(&mut set, 2).is_pending() && poll(&mut set, 5).is_pending());
        assert_eq!(*order.lock(), "abcabca");
    }

    #[test]
    fn futures_leave_when_they_end_panic_or_are_removed() {
        let mut set = FutureSet::new();
        set.insert("ends", Box::pin(async {}));
        set.insert("panics", Box::pin(async { panic!("a test") }));
        set.insert("waits", Box::pin(pending()));

        assert!(poll(&mut set, 9).is_pending());
        assert_eq!(set.labels().collect::<Vec<_>>(), [(2, &"waits")]);

        set.remove(2);
        assert!(poll(&mut set, 9).is_ready());
    }
}
