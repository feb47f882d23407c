//! Limits the memory that the clients of routes use together.
//!
//! Above the limit, the client that uses the most memory loses its largest connections. All other work waits
//! until this memory is free. The growth itself starts each check: in a flood, a timer runs seconds too late.
use std::collections::{BTreeMap, BinaryHeap};
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicUsize};
use std::task::{Context, Poll, Waker};

use minicloud_heap::Account;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::limits;

pub(crate) struct Budget {
    bytes_max: usize,
    /// The growth of all connections since the last check.
    unchecked_bytes: AtomicUsize,
    /// Changes only while `state` is locked.
    is_full: AtomicBool,
    became_full: Notify,
    needs_memory: Notify,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    open: Vec<Arc<Usage>>,
    /// Connections that still hold memory, with the time of their end.
    ended: Vec<(Arc<Usage>, Instant)>,
    /// Work that waits for room, or for the end of its connection.
    waiting: Vec<(Waker, CancellationToken)>,
    warned_at: Option<Instant>,
}

/// The memory of one connection.
pub(crate) struct Usage {
    client: IpAddr,
    pub account: Account,
    /// The largest size since the last check.
    counted_bytes: AtomicUsize,
    /// The budget cancels this to end the connection. The connection cancels it when it has ended.
    pub ended: CancellationToken,
}

impl Budget {
    pub(crate) fn new(bytes_max: usize) -> Budget {
        Budget {
            bytes_max,
            unchecked_bytes: AtomicUsize::default(),
            is_full: AtomicBool::default(),
            became_full: Notify::new(),
            needs_memory: Notify::new(),
            state: Mutex::default(),
        }
    }

    pub(crate) fn add(&self, client: IpAddr) -> Arc<Usage> {
        let usage = Arc::new(Usage {
            client,
            account: Account::default(),
            counted_bytes: AtomicUsize::default(),
            ended: CancellationToken::new(),
        });
        self.state.lock().open.push(usage.clone());
        usage
    }

    /// Ready if the connection may work. An ended connection is never paused, so that it frees its memory.
    pub(crate) fn poll_room(&self, usage: &Usage, cx: &Context<'_>) -> Poll<()> {
        if !self.is_full.load(Relaxed) {
            return Poll::Ready(());
        }

        let mut state = self.state.lock();
        if !self.is_full.load(Relaxed) || usage.ended.is_cancelled() {
            return Poll::Ready(());
        }
        state
            .waiting
            .push((cx.waker().clone(), usage.ended.clone()));
        Poll::Pending
    }

    /// Must follow each step of work.
    pub(crate) fn count_growth(&self, usage: &Usage) {
        let bytes = usage.account.bytes();
        let growth = bytes.saturating_sub(usage.counted_bytes.load(Relaxed));
        if growth == 0 {
            return;
        }

        usage.counted_bytes.store(bytes, Relaxed);
        let unchecked = self.unchecked_bytes.fetch_add(growth, Relaxed) + growth;
        if unchecked >= self.bytes_max / limits::HTTPS_MEMORY_CHECKS {
            self.check();
        }
    }

    /// Returns when a check finds the budget full. All clients then wait, so ended connections must not linger.
    pub(crate) async fn needs_memory(&self) {
        self.needs_memory.notified().await;
    }

    /// Notices the memory that was freed.
    pub(crate) async fn run(self: Arc<Self>) {
        loop {
            let _ = timeout(limits::HTTPS_SWEEP_INTERVAL, self.became_full.notified()).await;
            sleep(limits::HTTPS_FULL_CHECK_INTERVAL).await;
            self.check();
        }
    }

    fn check(&self) {
        let mut state = self.state.lock();
        self.unchecked_bytes.store(0, Relaxed);

        let is_full = state.count() > self.bytes_max;
        self.is_full.store(is_full, Relaxed);
        if is_full {
            state.warn();
            end_largest(
                &state.open,
                self.bytes_max / 100 * limits::HTTPS_MEMORY_KEPT_PERCENT,
            );
            self.became_full.notify_one();
            self.needs_memory.notify_waiters();
        }

        let runnable = state
            .waiting
            .extract_if(.., |(_, ended)| !is_full || ended.is_cancelled());
        for (waker, _) in runnable {
            waker.wake();
        }
    }
}

impl State {
    /// Returns the bytes of all connections.
    fn count(&mut self) -> usize {
        let now = Instant::now();
        for usage in self.open.extract_if(.., |usage| usage.ended.is_cancelled()) {
            self.ended.push((usage, now));
        }

        // Shared tables and pooled links can keep a little memory of a connection for ever.
        self.ended.retain(|(usage, ended_at)| {
            usage.account.bytes() > limits::HTTPS_BUFFER_BYTES_MAX
                && now - *ended_at < limits::HTTPS_FREE_TIMEOUT
        });

        let mut total = 0;
        for usage in self
            .open
            .iter()
            .chain(self.ended.iter().map(|(usage, _)| usage))
        {
            let bytes = usage.account.bytes();
            usage.counted_bytes.store(bytes, Relaxed);
            total += bytes;
        }
        total
    }

    fn warn(&mut self) {
        if self
            .warned_at
            .is_none_or(|at| at.elapsed() >= limits::HTTPS_WARNING_INTERVAL)
        {
            warn!("closing connections: the clients of routes use too much memory");
            self.warned_at = Some(Instant::now());
        }
    }
}

/// Ends the largest connection of the largest client, until the rest is within the limit.
fn end_largest(open: &[Arc<Usage>], bytes_max: usize) {
    let mut connections: BTreeMap<IpAddr, BinaryHeap<(usize, usize)>> = BTreeMap::new();
    for (position, usage) in open.iter().enumerate() {
        let of_client = connections.entry(usage.client).or_default();
        of_client.push((usage.account.bytes(), position));
    }

    let mut total = 0;
    let mut clients = BinaryHeap::new();
    for (client, of_client) in &connections {
        let bytes: usize = of_client.iter().map(|(bytes, _)| bytes).sum();
        clients.push((bytes, *client));
        total += bytes;
    }

    while total > bytes_max
        && let Some((client_bytes, client)) = clients.pop()
        && let Some((bytes, position)) = connections.get_mut(&client).and_then(BinaryHeap::pop)
    {
        open[position].ended.cancel();
        total -= bytes;
        clients.push((client_bytes - bytes, client));
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

    use futures::FutureExt;
    use minicloud_heap::Reservation;

    use super::*;

    fn connect(budget: &Budget, client: u8, mib: usize) -> (Arc<Usage>, Reservation) {
        let usage = budget.add([10, 0, 0, client].into());
        let mut memory = usage.account.reservation();
        memory.grow_to(mib << 20);
        budget.count_growth(&usage);
        (usage, memory)
    }

    #[test]
    fn the_client_with_the_most_memory_loses_its_largest_connections() {
        let budget = Budget::new(140 << 20);
        let sizes = [(1, 50), (2, 30), (2, 40), (2, 10), (2, 20)];
        let connections = sizes.map(|(client, mib)| connect(&budget, client, mib));

        let ended = connections.map(|(usage, _)| usage.ended.is_cancelled());
        assert_eq!(ended, [false, true, true, false, false]);
    }

    #[tokio::test(start_paused = true)]
    async fn connections_wait_until_the_ended_ones_have_freed_their_memory() {
        let budget = Arc::new(Budget::new(100 << 20));
        tokio::spawn(budget.clone().run());
        let (small, _kept) = connect(&budget, 1, 10);
        let (large, memory) = connect(&budget, 2, 95);
        let room = async |usage: &Usage| poll_fn(|cx| budget.poll_room(usage, cx)).await;

        assert!(room(&large).now_or_never().is_some());
        assert!(
            timeout(limits::HTTPS_SWEEP_INTERVAL, room(&small))
                .await
                .is_err()
        );

        drop(memory);
        let freed_at = Instant::now();
        room(&small).await;
        assert!(freed_at.elapsed() <= limits::HTTPS_FULL_CHECK_INTERVAL);
        assert!(!small.ended.is_cancelled());
    }
}
