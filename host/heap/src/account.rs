//! An account: the memory that was allocated on somebody's behalf and is not freed yet.
use std::fmt;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};

use crate::counter::Owner;

/// Counts allocations. Clones share the count.
#[derive(Clone)]
pub struct Account(Arc<Inner>);

struct Inner {
    counter: Owner,
    reserved_bytes: AtomicUsize,
}

/// A future whose allocations count against an account.
pub struct Charged<F> {
    future: Pin<Box<F>>,
    account: Account,
}

/// Counts memory that another thread allocates, until it is dropped.
pub struct Reservation {
    account: Account,
    bytes: usize,
}

impl Account {
    /// Returns the number of bytes that are allocated or reserved now. Each call of [`Account::charge`] that
    /// is still running can add a few kilobytes.
    pub fn bytes(&self) -> usize {
        self.0.counter.allocated_bytes() + self.0.reserved_bytes.load(Ordering::Relaxed)
    }

    /// Counts what `work` allocates on this thread. If calls are nested, only the inner one counts.
    ///
    /// `work` must return on the thread on which it began. A host function must therefore not suspend
    /// its guest inside `work`.
    pub fn charge<T>(&self, work: impl FnOnce() -> T) -> T {
        self.0.counter.as_current(work)
    }

    /// Counts a future, and what it allocates whenever it is polled.
    pub fn charge_future<F: Future>(&self, future: F) -> Charged<F> {
        Charged {
            future: self.charge(|| Box::pin(future)),
            account: self.clone(),
        }
    }

    /// Returns a reservation of 0 bytes.
    pub fn reservation(&self) -> Reservation {
        Reservation {
            account: self.clone(),
            bytes: 0,
        }
    }
}

impl Default for Account {
    fn default() -> Account {
        Account(Arc::new(Inner {
            counter: Owner::new(),
            reserved_bytes: AtomicUsize::new(0),
        }))
    }
}

impl fmt::Debug for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Account({} bytes)", self.bytes())
    }
}

impl<F: Future> Future for Charged<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let Charged { future, account } = self.get_mut();
        account.charge(|| future.as_mut().poll(cx))
    }
}

impl Reservation {
    /// Enlarges the reservation, unless it already has this size.
    pub fn grow_to(&mut self, bytes: usize) {
        let more = bytes.saturating_sub(self.bytes);
        let reserved = &self.account.0.reserved_bytes;
        reserved.fetch_add(more, Ordering::Relaxed);
        self.bytes += more;
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        let reserved = &self.account.0.reserved_bytes;
        reserved.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}
