//! Futures that run inside another future, in the order in which they were woken.
//!
//! Unlike `FuturesUnordered`, this set can drop any of its futures, and limits the work of one poll.
use std::collections::VecDeque;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures::future::BoxFuture;
use tokio::task::coop;

use super::run_queue::{Lane, RunQueue, SlotWaker, StepSize};

/// Each future has a label of the type `T`.
pub(super) struct FutureSet<T> {
    slots: Vec<Option<Member<T>>>,
    free_slots: Vec<usize>,
    queue: Arc<RunQueue>,
    /// The slots of the current step that are not polled yet.
    step: VecDeque<usize>,
    /// Reports whether a future is in the middle of some work.
    is_active: fn(&T) -> bool,
}

struct Member<T> {
    label: T,
    future: BoxFuture<'static, ()>,
    waker: Arc<SlotWaker>,
}

impl<T> FutureSet<T> {
    pub(super) fn new(is_active: fn(&T) -> bool) -> FutureSet<T> {
        FutureSet {
            slots: Vec::new(),
            free_slots: Vec::new(),
            queue: Arc::default(),
            step: VecDeque::new(),
            is_active,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.slots.len() - self.free_slots.len()
    }

    /// Adds a future. The caller must poll the set afterwards.
    pub(super) fn insert(&mut self, label: T, future: BoxFuture<'static, ()>) {
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });

        let waker = self.queue.add(slot);
        self.slots[slot] = Some(Member {
            label,
            future,
            waker,
        });
    }

    /// Returns the slot and the label of each future.
    pub(super) fn labels(&self) -> impl Iterator<Item = (usize, &T)> {
        let slots = self.slots.iter().enumerate();
        slots.filter_map(|(slot, member)| Some((slot, &member.as_ref()?.label)))
    }

    /// Reports whether a future waits for its turn.
    pub(super) fn is_woken(&self, slot: usize) -> bool {
        let member = self.slots[slot].as_ref();
        member.is_some_and(|member| member.waker.is_woken())
    }

    pub(super) fn remove(&mut self, slot: usize) {
        if self.slots[slot].take().is_some() {
            self.free_slots.push(slot);
        }
    }

    /// Runs one step, or the rest of the last one. Ready if the set is empty.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, size: StepSize) -> Poll<()> {
        if self.step.is_empty() {
            self.queue.take_step(size, &mut self.step);
        }

        // Without a budget, Tokio would refuse the operations of all further futures.
        while coop::has_budget_remaining()
            && let Some(slot) = self.step.pop_front()
        {
            self.poll_slot(slot);
        }

        if self.len() == 0 {
            return Poll::Ready(());
        }
        if self.queue.poll_ready(cx).is_ready() || !self.step.is_empty() {
            cx.waker().wake_by_ref();
        }
        Poll::Pending
    }

    fn poll_slot(&mut self, slot: usize) {
        let Some(member) = &mut self.slots[slot] else {
            return;
        };
        member.waker.begin_poll();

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
            return;
        }

        match (self.is_active)(&member.label) {
            true => member.waker.end_poll(Lane::Active),
            false => member.waker.end_poll(Lane::Idle),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, poll_fn};

    use parking_lot::Mutex;

    use super::*;

    fn poll<T>(set: &mut FutureSet<T>, count: usize) -> Poll<()> {
        let (active, idle) = (count, count);
        set.poll(
            &mut Context::from_waker(Waker::noop()),
            StepSize { active, idle },
        )
    }

    /// Returns the order in which futures run that are always ready. Those with capital letters are active.
    fn order_of_steps(names: &str, counts: &[usize]) -> String {
        let order = Arc::new(Mutex::new(String::new()));
        let mut set = FutureSet::new(char::is_ascii_uppercase);
        for name in names.chars() {
            let order = order.clone();
            let restless = poll_fn(move |cx| {
                order.lock().push(name);
                cx.waker().wake_by_ref();
                cx.waker().wake_by_ref();
                Poll::Pending
            });
            set.insert(name, Box::pin(restless));
        }

        for count in counts {
            assert!(poll(&mut set, *count).is_pending());
            order.lock().push(' ');
        }
        order.lock().trim().to_owned()
    }

    #[test]
    fn futures_that_are_always_ready_take_turns() {
        assert_eq!(order_of_steps("abc", &[2, 2, 9]), "ab ca bca");
    }

    #[test]
    fn active_futures_come_first_but_leave_room_for_the_others() {
        let order = order_of_steps("abcXY", &[5, 1, 1, 1]);
        assert_eq!(order, "abcXY Xa Yb Xc");
    }

    #[test]
    fn futures_leave_when_they_end_panic_or_are_removed() {
        let mut set = FutureSet::new(|_| false);
        set.insert("ends", Box::pin(async {}));
        set.insert("panics", Box::pin(async { panic!("a test") }));
        set.insert("waits", Box::pin(pending()));

        assert!(set.is_woken(2));
        assert!(poll(&mut set, 9).is_pending());
        assert!(!set.is_woken(2));
        assert_eq!(set.labels().collect::<Vec<_>>(), [(2, &"waits")]);

        set.remove(2);
        assert!(poll(&mut set, 9).is_ready());
    }
}
