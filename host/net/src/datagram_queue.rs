//! A bounded queue of received datagrams. Datagrams that do not fit are dropped.
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use parking_lot::Mutex;

use crate::allowance::Allowance;
use crate::datagram::Datagram;
use crate::error::NetError;
use crate::limits;
use crate::wakers::{WakerSet, wake_all};

/// The datagrams that wait at one socket or published port.
#[derive(Default)]
pub(crate) struct DatagramQueue {
    waiting: Mutex<Waiting>,
    /// The allowance of the receiving task. A published port has one of its own.
    allowance: Arc<Allowance>,
}

#[derive(Default)]
struct Waiting {
    datagrams: VecDeque<Datagram>,
    bytes: usize,
    closed: bool,
    /// Whether the peer has refused a datagram, and the socket has not reported it yet.
    refused: bool,
    wakers: WakerSet,
}

impl std::fmt::Debug for DatagramQueue {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(
            f,
            "DatagramQueue({} waiting)",
            self.waiting.lock().datagrams.len()
        )
    }
}

impl DatagramQueue {
    pub(crate) fn new(allowance: Arc<Allowance>) -> DatagramQueue {
        DatagramQueue {
            waiting: Mutex::default(),
            allowance,
        }
    }

    /// Adds a datagram, or drops it if there is no room for it or the queue is closed. The payload
    /// is copied, because a slice of a larger packet buffer would keep the whole buffer alive.
    /// Returns whether the datagram was added.
    pub(crate) fn push(&self, payload: &[u8], source: SocketAddr) -> bool {
        let mut waiting = self.waiting.lock();
        if waiting.closed || !self.has_room(&waiting, payload.len()) {
            return false;
        }

        waiting.bytes += payload.len();
        self.allowance.account.charge(|| {
            let payload = Bytes::copy_from_slice(payload);
            waiting.datagrams.push_back(Datagram { payload, source });
        });
        let wakers = waiting.wakers.take();
        drop(waiting);
        wake_all(wakers);
        true
    }

    fn has_room(&self, waiting: &Waiting, bytes: usize) -> bool {
        if self.allowance.is_under_pressure() {
            let is_small = bytes <= limits::DATAGRAM_BYTES_GUARANTEED;
            return is_small && waiting.datagrams.is_empty();
        }
        waiting.datagrams.len() < limits::DATAGRAMS_QUEUED_MAX
            && waiting.bytes + bytes <= limits::DATAGRAM_BYTES_QUEUED_MAX
    }

    /// Makes the next [`Self::take`] fail with [`NetError::Refused`].
    pub(crate) fn refuse(&self) {
        let mut waiting = self.waiting.lock();
        waiting.refused = true;
        let wakers = waiting.wakers.take();
        drop(waiting);
        wake_all(wakers);
    }

    pub(crate) fn has_refusal(&self) -> bool {
        self.waiting.lock().refused
    }

    /// Removes the waiting refusal, and returns whether there was one.
    pub(crate) fn take_refusal(&self) -> bool {
        std::mem::take(&mut self.waiting.lock().refused)
    }

    /// Removes the oldest datagram. Fails with [`NetError::Aborted`] once the queue is closed.
    pub(crate) fn take(&self) -> Result<Option<Datagram>, NetError> {
        let mut waiting = self.waiting.lock();
        if waiting.closed {
            return Err(NetError::Aborted);
        }
        if std::mem::take(&mut waiting.refused) {
            return Err(NetError::Refused);
        }

        let datagram = waiting.datagrams.pop_front();
        if let Some(datagram) = &datagram {
            waiting.bytes -= datagram.payload.len();
        }
        Ok(datagram)
    }

    /// Ready once a datagram or a refusal is waiting or the queue is closed.
    pub(crate) fn poll_receivable(&self, cx: &mut Context<'_>) -> Poll<()> {
        let mut waiting = self.waiting.lock();
        if !waiting.datagrams.is_empty() || waiting.closed || waiting.refused {
            return Poll::Ready(());
        }

        let evicted = waiting.wakers.register(cx.waker());
        drop(waiting);
        wake_all(evicted.into_iter().collect());
        Poll::Pending
    }

    pub(crate) fn close(&self) {
        let mut waiting = self.waiting.lock();
        waiting.closed = true;
        waiting.bytes = 0;
        let datagrams = std::mem::take(&mut waiting.datagrams);
        let wakers = waiting.wakers.take();
        drop(waiting);

        drop(datagrams);
        wake_all(wakers);
    }
}
