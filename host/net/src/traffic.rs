//! Counts the traffic of a task, and estimates the CPU time that its node needs to carry it.
//!
//! One thread encrypts the packets of all tasks, so the time of each cannot be measured. The estimate
//! is the same wherever the peer runs. A task therefore behaves alike on every node.
use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};
use std::time::Duration;

use crate::limits::{CPU_NS_PER_BYTE, CPU_NS_PER_CONNECTION, CPU_NS_PER_DATAGRAM};

/// The traffic of a task since it was attached.
#[derive(Debug, Default)]
pub(crate) struct Traffic {
    pub(crate) total: ByteCounts,
    /// The part that the task has with servers outside the cluster.
    pub(crate) egress: ByteCounts,
    /// Those that the task has sent, and those from servers outside the cluster.
    datagrams: AtomicU64,
    /// The attempts of the task to connect, whether they succeeded or not.
    connects: AtomicU64,
    /// See [`crate::TaskNet::take_answers`].
    answers: AtomicU32,
}

#[derive(Debug, Default)]
pub(crate) struct ByteCounts {
    received_bytes: AtomicU64,
    sent_bytes: AtomicU64,
}

impl Traffic {
    pub(crate) fn count_sent_datagram(&self, bytes: usize) {
        self.datagrams.fetch_add(1, Ordering::Relaxed);
        self.total.count_sent(bytes);
    }

    pub(crate) fn count_outside_datagram(&self, bytes: usize) {
        self.datagrams.fetch_add(1, Ordering::Relaxed);
        self.egress.count_received(bytes);
    }

    pub(crate) fn count_connect(&self) {
        self.connects.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn count_answer(&self) {
        self.answers.fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn take_answers(&self) -> u32 {
        self.answers.swap(0, Ordering::Relaxed)
    }

    pub(crate) fn cpu_time(&self) -> Duration {
        let bytes_ns = (self.total.received_bytes() + self.total.sent_bytes()) * CPU_NS_PER_BYTE;
        let datagrams_ns = self.datagrams.load(Ordering::Relaxed) * CPU_NS_PER_DATAGRAM;
        let connects_ns = self.connects.load(Ordering::Relaxed) * CPU_NS_PER_CONNECTION;
        Duration::from_nanos(bytes_ns + datagrams_ns + connects_ns)
    }
}

impl ByteCounts {
    pub(crate) fn count_received(&self, bytes: usize) {
        self.received_bytes
            .fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn count_sent(&self, bytes: usize) {
        self.sent_bytes.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(crate) fn received_bytes(&self) -> u64 {
        self.received_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn sent_bytes(&self) -> u64 {
        self.sent_bytes.load(Ordering::Relaxed)
    }
}
