//! Limits the memory that the clients of routes use together.
//!
//! Each connection has an account for its buffers and requests. Above the limit, the client that uses the
//! most memory loses its largest connections.
use std::collections::{BTreeMap, BinaryHeap};
use std::net::IpAddr;

use minicloud_heap::Account;
use minicloud_net::client_of;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;
use tracing::warn;

#[derive(Default)]
pub struct Budget(Mutex<Vec<Share>>);

/// The part of one connection.
#[derive(Clone)]
pub struct Share {
    client: IpAddr,
    pub account: Account,
    /// The budget cancels this to end the connection. The connection cancels it when it has ended.
    pub ended: CancellationToken,
}

/// The bytes of one client, and the bytes and the position of each of its shares.
type Usage = (usize, BinaryHeap<(usize, usize)>);

impl Budget {
    pub fn add(&self, address: IpAddr) -> Share {
        let share = Share {
            client: client_of(address),
            account: Account::default(),
            ended: CancellationToken::new(),
        };
        self.0.lock().push(share.clone());
        share
    }

    /// Forgets the connections that have ended, and ends others until the rest is within the limit.
    pub fn enforce(&self, bytes_max: usize) {
        let mut shares = self.0.lock();
        shares.retain(|share| !share.ended.is_cancelled());

        let mut total: usize = shares.iter().map(|share| share.account.bytes()).sum();
        if total <= bytes_max {
            return;
        }
        warn!("closing connections: the clients of routes use too much memory");

        let mut clients = by_client(&shares);
        let mut largest: BinaryHeap<_> = clients
            .iter()
            .map(|(bytes, _)| *bytes)
            .zip(0_usize..)
            .collect();
        while total > bytes_max
            && let Some((client_bytes, client)) = largest.pop()
        {
            if let Some((bytes, position)) = clients[client].1.pop() {
                shares[position].ended.cancel();
                total = total.saturating_sub(bytes);
                largest.push((client_bytes - bytes, client));
            }
        }
    }
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Share {
    fn execute(&self, work: F) {
        tokio::spawn(self.account.charge_future(work));
    }
}

fn by_client(shares: &[Share]) -> Vec<Usage> {
    let mut clients: BTreeMap<IpAddr, Usage> = BTreeMap::new();
    for (position, share) in shares.iter().enumerate() {
        let (total, connections) = clients.entry(share.client).or_default();
        let bytes = share.account.bytes();
        *total += bytes;
        connections.push((bytes, position));
    }
    clients.into_values().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_client_with_the_most_memory_loses_its_largest_connections() {
        let budget = Budget::default();
        let connections = [(1, 50), (2, 30), (2, 40), (2, 10), (2, 20)].map(|(client, bytes)| {
            let share = budget.add([10, 0, 0, client].into());
            let mut memory = share.account.reservation();
            memory.grow_to(bytes);
            (share, memory)
        });
        let ended = || {
            connections
                .each_ref()
                .map(|(share, _)| share.ended.is_cancelled())
        };

        budget.enforce(150);
        assert_eq!(ended(), [false; 5]);

        budget.enforce(100);
        assert_eq!(ended(), [false, true, true, false, false]);
    }
}
