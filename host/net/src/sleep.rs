//! Keeps the ports of a task open while it has no instance.
//!
//! ```text
//! awake --fall_asleep--> asleep --begin_waking--> waking --end_waking--> awake
//! ```
//!
//! A task falls asleep only without a [`Hold`], and each connection of a client has one from before it looks for its
//! listener. From then on, connections wait in new backlogs, which the old instance does not know. The listeners of
//! the next instance take them over. So a connection either keeps the task awake or waits, and is never refused.
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::listener::Backlog;
use crate::task_net::TaskNet;

/// The sleep of one task. Clones share it.
#[derive(Clone, Debug)]
pub struct Sleep(watch::Sender<State>);

/// Keeps a task awake, or wakes it, until it is dropped.
#[derive(Debug)]
pub struct Hold {
    sleep: Sleep,
    purpose: Purpose,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Purpose {
    /// The idle time begins again afterwards.
    Client,
    Node,
}

#[derive(Debug)]
struct State {
    phase: Phase,
    holds: usize,
    used_at: Instant,
    /// The backlogs that no listener has taken over yet.
    parked: Vec<(SocketAddr, Arc<Backlog>)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    Awake,
    Asleep,
    Waking,
}

impl TaskNet {
    /// Allows the task to sleep. Call this before it listens.
    pub fn sleep(&self) -> Sleep {
        let new = || {
            Sleep(watch::Sender::new(State {
                phase: Phase::Awake,
                holds: 0,
                used_at: Instant::now(),
                parked: Vec::new(),
            }))
        };
        self.parts().1.sleep.get_or_init(new).clone()
    }

    /// Returns whether the task is asleep now, so that its instance can be stopped. That needs a task without
    /// holds that listens for connections, and has no UDP socket.
    pub fn fall_asleep(&self) -> bool {
        self.sleep().0.send_if_modified(|state| {
            let listeners = self.parts().1.ports.only_listeners();
            if state.holds > 0 || state.phase != Phase::Awake || listeners.is_empty() {
                return false;
            }

            state.phase = Phase::Asleep;
            state.parked = Vec::from_iter(
                listeners
                    .into_iter()
                    .map(|(address, old)| (address, old.successor())),
            );
            true
        })
    }
}

impl Sleep {
    pub fn is_asleep(&self) -> bool {
        self.0.borrow().phase == Phase::Asleep
    }

    /// Returns when the last client has left, or `None` while the task has a hold.
    pub fn idle_since(&self) -> Option<Instant> {
        let state = self.0.borrow();
        (state.holds == 0).then_some(state.used_at)
    }

    /// Returns when the task has no hold, and has had no client for this long.
    pub async fn idle_for(&self, timeout: Duration) {
        loop {
            match self.idle_since() {
                Some(since) if since.elapsed() >= timeout => return,
                Some(since) => sleep_until(since + timeout).await,
                None => self.until(|state| state.holds == 0).await,
            }
        }
    }

    /// Returns when a connection waits for the sleeping task.
    pub async fn called(&self) {
        self.until(|state| state.holds > 0).await;
    }

    pub fn begin_waking(&self) {
        self.0.send_modify(|state| state.phase = Phase::Waking);
    }

    pub fn end_waking(&self) {
        self.0.send_modify(|state| state.phase = Phase::Awake);
    }

    /// Whether the new instance does not listen on all its earlier ports yet.
    pub fn has_parked_ports(&self) -> bool {
        !self.0.borrow().parked.is_empty()
    }

    pub(crate) fn parked_addresses(&self) -> Vec<SocketAddr> {
        let state = self.0.borrow();
        state.parked.iter().map(|(address, _)| *address).collect()
    }

    /// Resets the connections that wait at such ports.
    pub fn close_parked_ports(&self) {
        let mut parked = Vec::new();
        self.0
            .send_modify(|state| parked = std::mem::take(&mut state.parked));
        for (_, backlog) in parked {
            backlog.close();
        }
    }

    /// Keeps the task awake if it is so now. This does not count as a use.
    pub fn try_hold(&self) -> Option<Hold> {
        let is_held = self.0.send_if_modified(|state| {
            state.holds += usize::from(state.phase == Phase::Awake);
            state.phase == Phase::Awake
        });
        is_held.then(|| Hold {
            sleep: self.clone(),
            purpose: Purpose::Node,
        })
    }

    /// Like [`Sleep::try_hold`], but waits until a client has woken the task, and it listens again.
    pub async fn hold_when_awake(&self) -> Hold {
        loop {
            if let Some(hold) = self.try_hold() {
                self.until(|state| state.parked.is_empty()).await;
                return hold;
            }
            self.until(|state| state.phase == Phase::Awake).await;
        }
    }

    /// Counts a client. Returns its hold, and its backlog if no instance has that port.
    pub(crate) fn visit(&self, to: SocketAddr) -> (Hold, Option<Arc<Backlog>>) {
        let mut backlog = None;
        self.0.send_if_modified(|state| {
            let fitting = state.parked.iter().filter(|(address, _)| {
                address.port() == to.port()
                    && (address.ip() == to.ip() || address.ip().is_unspecified())
            });
            let best = fitting.max_by_key(|(address, _)| {
                (address.ip() == to.ip(), address.is_ipv4() == to.is_ipv4())
            });
            backlog = best.map(|(_, backlog)| backlog.clone());

            state.holds += 1;
            state.holds == 1
        });
        (
            Hold {
                sleep: self.clone(),
                purpose: Purpose::Client,
            },
            backlog,
        )
    }

    /// Returns the backlog that a new listener must take over. The old instance gets none.
    pub(crate) fn parked_at(&self, address: SocketAddr) -> Option<Arc<Backlog>> {
        let state = self.0.borrow();
        let mut parked = state.parked.iter().filter(|_| state.phase != Phase::Asleep);
        parked
            .find(|(own, _)| *own == address)
            .map(|(_, backlog)| backlog.clone())
    }

    /// Call this after the listener serves its port, so that a client always finds one of the two.
    pub(crate) fn unpark(&self, backlog: &Arc<Backlog>) {
        self.0
            .send_modify(|state| state.parked.retain(|(_, own)| !Arc::ptr_eq(own, backlog)));
    }

    async fn until(&self, holds: impl FnMut(&State) -> bool) {
        // `self` is a sender, so the channel is open.
        drop(self.0.subscribe().wait_for(holds).await);
    }
}

impl Drop for Hold {
    fn drop(&mut self) {
        self.sleep.0.send_if_modified(|state| {
            if self.purpose == Purpose::Client {
                state.used_at = Instant::now();
            }
            state.holds -= 1;
            state.holds == 0
        });
    }
}
