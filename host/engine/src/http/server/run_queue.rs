//! The slots of a `FutureSet` that want to be polled. Some of them may have another future by now, or none.
//!
//! Futures in the middle of some work have their own lane, so that they finish it before many others begin.
use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::{Context, Poll, Wake};

use futures::task::AtomicWaker;
use parking_lot::Mutex;

const ACTIVE: u8 = Lane::Active as u8;
const IDLE: u8 = Lane::Idle as u8;
const POLLING: u8 = 2;
const WOKEN: u8 = 3;

#[derive(Default)]
pub(super) struct RunQueue {
    lanes: Mutex<[VecDeque<usize>; 2]>,
    owner: AtomicWaker,
}

#[derive(Clone, Copy)]
pub(super) enum Lane {
    Active,
    Idle,
}

/// How many futures one step takes from each lane.
#[derive(Clone, Copy)]
pub(super) struct StepSize {
    pub active: usize,
    pub idle: usize,
}

pub(super) struct SlotWaker {
    slot: usize,
    state: AtomicU8,
    queue: Arc<RunQueue>,
}

impl RunQueue {
    /// Queues a new future, and returns its waker.
    pub(super) fn add(self: &Arc<Self>, slot: usize) -> Arc<SlotWaker> {
        self.push(slot, Lane::Idle);
        Arc::new(SlotWaker {
            slot,
            state: AtomicU8::new(WOKEN),
            queue: self.clone(),
        })
    }

    pub(super) fn take_step(&self, size: StepSize, step: &mut VecDeque<usize>) {
        let [active, idle] = &mut *self.lanes.lock();
        step.extend(active.drain(..size.active.min(active.len())));
        step.extend(idle.drain(..size.idle.min(idle.len())));
    }

    /// Ready if a slot is queued.
    pub(super) fn poll_ready(&self, cx: &mut Context<'_>) -> Poll<()> {
        self.owner.register(cx.waker());
        match self.lanes.lock().iter().all(VecDeque::is_empty) {
            true => Poll::Pending,
            false => Poll::Ready(()),
        }
    }

    fn push(&self, slot: usize, lane: Lane) {
        self.lanes.lock()[lane as usize].push_back(slot);
    }
}

impl SlotWaker {
    pub(super) fn is_woken(&self) -> bool {
        self.state.load(Ordering::Acquire) == WOKEN
    }

    pub(super) fn begin_poll(&self) {
        // Unlike a store, this makes the poll see the reasons for earlier wake-ups.
        self.state.swap(POLLING, Ordering::AcqRel);
    }

    /// Sets the lane for the next wake-up, which may have come during the poll.
    pub(super) fn end_poll(&self, lane: Lane) {
        let state = &self.state;
        let waits =
            state.compare_exchange(POLLING, lane as u8, Ordering::AcqRel, Ordering::Acquire);
        if waits.is_err() {
            self.queue.push(self.slot, lane);
        }
    }
}

impl Wake for SlotWaker {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        match self.state.swap(WOKEN, Ordering::AcqRel) {
            ACTIVE => self.queue.push(self.slot, Lane::Active),
            IDLE => self.queue.push(self.slot, Lane::Idle),
            _ => return,
        }
        self.queue.owner.wake();
    }
}
