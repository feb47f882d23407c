//! Shares the threads for routes fairly among clients.
//!
//! Tokio runs work in the order in which it becomes ready. A client with thousands of connections or streams
//! fills that queue, and each step of another client then waits for all of them. So the work of a busy
//! client waits in a [`Lane`] of its own instead.
//!
//! ```text
//! step of a client -> lane is open? -- yes ----------------------> runs, and its time counts
//!                         | no                                       ^
//!                         +-> waits in the lane -> a turn per round -+
//! ```
//!
//! A round lasts until [`Turns::run`] has passed through the queue of Tokio once. A lane closes if its client
//! uses [`HTTPS_BURST_MAX`] of each thread in one round. After each round, it releases as many steps as fit
//! into [`HTTPS_TURN`], and it opens when it is empty. A round ends at once if no other work is ready, so a
//! client can still use all idle time. Without a flood, rounds are short and no lane closes.
//!
//! Invariant: a closed lane is in `Rounds::busy`, so a round follows for each step that waits.
use std::collections::{HashMap, VecDeque};
use std::mem::{replace, take};
use std::net::IpAddr;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use std::time::{Duration, Instant};

use minicloud_net::client_of;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::Notify;
use tokio::task::yield_now;

use crate::limits::{
    HTTPS_BURST_MAX, HTTPS_ROUND_BACKLOG_MAX, HTTPS_ROUND_MAX, HTTPS_TURN, HTTPS_TURN_STEPS_MAX,
};

pub(crate) struct Turns {
    lanes: Mutex<HashMap<IpAddr, Arc<Lane>>>,
    rounds: Arc<Rounds>,
}

struct Rounds {
    threads: u32,
    /// The lanes that have used a turn since their last round, or are closed.
    busy: Mutex<Vec<Arc<Lane>>>,
    has_busy: Notify,
}

/// The work of one client, on all its connections.
pub(crate) struct Lane {
    rounds: Arc<Rounds>,
    state: Mutex<State>,
    /// Each request of the client holds a clone while it waits for a response.
    pub requests: Arc<()>,
}

#[derive(Default)]
struct State {
    /// The time and the number of the steps since the last round of this lane.
    spent: Duration,
    steps: u32,
    is_busy: bool,
    is_closed: bool,
    waiting: VecDeque<Waker>,
    /// The number of steps that have left `waiting`. This is the ticket of the first one that is still there.
    released: u64,
}

/// The place of one future in a lane. The default has none.
#[derive(Default)]
pub(crate) struct Ticket(Option<(Arc<Lane>, u64)>);

impl Turns {
    pub(crate) fn new(threads: usize) -> Turns {
        let rounds = Rounds {
            threads: u32::try_from(threads).unwrap_or(1),
            busy: Mutex::default(),
            has_busy: Notify::new(),
        };
        Turns {
            lanes: Mutex::default(),
            rounds: Arc::new(rounds),
        }
    }

    pub(crate) fn lane(&self, address: IpAddr) -> Arc<Lane> {
        let new = || {
            Arc::new(Lane {
                rounds: self.rounds.clone(),
                state: Mutex::default(),
                requests: Arc::default(),
            })
        };
        let mut lanes = self.lanes.lock();
        lanes.entry(client_of(address)).or_insert_with(new).clone()
    }

    pub(crate) fn forget_unused(&self) {
        let mut lanes = self.lanes.lock();
        lanes.retain(|_, lane| Arc::strong_count(lane) > 1);
    }

    /// Ends the rounds. It must run on the same runtime as the work.
    pub(crate) async fn run(self: Arc<Self>) {
        let metrics = Handle::current().metrics();
        loop {
            self.rounds.has_busy.notified().await;

            // A yield passes only the queue of this thread. What does not fit there is in the global one.
            let started = Instant::now();
            yield_now().await;
            while metrics.global_queue_depth() > HTTPS_ROUND_BACKLOG_MAX
                && started.elapsed() < HTTPS_ROUND_MAX
            {
                yield_now().await;
            }

            let busy = take(&mut *self.rounds.busy.lock());
            for lane in busy {
                lane.begin_turn();
            }
        }
    }
}

impl Lane {
    /// Runs one step of a future when its turn has come. `ticket` belongs to that future.
    pub(crate) fn step<T>(
        self: &Arc<Self>,
        ticket: &mut Ticket,
        cx: &mut Context<'_>,
        step: impl FnOnce(&mut Context<'_>) -> Poll<T>,
    ) -> Poll<T> {
        ready!(self.poll_turn(ticket, cx));

        let started = Instant::now();
        let polled = step(cx);
        self.count(started.elapsed());
        polled
    }

    fn poll_turn(self: &Arc<Self>, ticket: &mut Ticket, cx: &Context<'_>) -> Poll<()> {
        // A pooled link moves from one client to another.
        ticket.0.take_if(|(lane, _)| !Arc::ptr_eq(lane, self));

        let mut state = self.state.lock();
        match ticket.0 {
            Some((_, number)) if number < state.released => ticket.0 = None,
            Some((_, number)) => {
                let position = (number - state.released) as usize;
                state.waiting[position].clone_from(cx.waker());
            }
            None if state.is_closed => {
                let number = state.released + state.waiting.len() as u64;
                state.waiting.push_back(cx.waker().clone());
                ticket.0 = Some((self.clone(), number));
            }
            None => {}
        }

        match ticket.0 {
            Some(_) => Poll::Pending,
            None => Poll::Ready(()),
        }
    }

    fn count(self: &Arc<Self>, time: Duration) {
        let threads = self.rounds.threads;
        let mut state = self.state.lock();
        state.spent += time;
        state.steps = state.steps.saturating_add(1);

        if state.spent >= HTTPS_TURN * threads {
            state.is_closed |= state.spent >= HTTPS_BURST_MAX * threads;
            if !replace(&mut state.is_busy, true) {
                self.request_round();
            }
        }
    }

    fn begin_turn(self: Arc<Self>) {
        let mut state = self.state.lock();
        let (spent, steps) = (take(&mut state.spent), take(&mut state.steps));

        let fitting = HTTPS_TURN.as_nanos() * u128::from(steps) / spent.as_nanos().max(1);
        let per_thread = fitting.clamp(1, HTTPS_TURN_STEPS_MAX as u128) as usize;
        let count = state
            .waiting
            .len()
            .min(per_thread * self.rounds.threads as usize);
        state.released += count as u64;
        let released: Vec<Waker> = state.waiting.drain(..count).collect();

        state.is_closed = !state.waiting.is_empty();
        state.is_busy = state.is_closed;
        if state.is_busy {
            self.request_round();
        }

        drop(state);
        released.into_iter().for_each(Waker::wake);
    }

    fn request_round(self: &Arc<Self>) {
        self.rounds.busy.lock().push(self.clone());
        self.rounds.has_busy.notify_one();
    }
}

#[cfg(test)]
mod tests;
