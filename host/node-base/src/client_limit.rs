//! Limits the connections of clients without credentials, so that no client can keep others out.
//!
//! Below the limit, one client can have any number of connections, as a load balancer needs. At the
//! limit, a new connection replaces one of the client that has the most. Published ports, DNS,
//! handshakes and the connections of joining nodes each have such a limit.
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use minicloud_net::client_of;
use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

/// A limit for connections. Clones share the same limit.
#[derive(Clone)]
pub struct ClientLimit(Arc<Mutex<Table>>);

/// The permission to keep one connection open, until it is dropped or revoked.
pub struct Permit {
    limit: ClientLimit,
    client: IpAddr,
    number: u64,
    revoked: CancellationToken,
    pub replaces_another: bool,
}

#[derive(Default)]
struct Table {
    free: usize,
    last_number: u64,
    /// The connections of each client, in the order in which they are replaced.
    clients: BTreeMap<IpAddr, BTreeMap<(Stage, u64), CancellationToken>>,
    /// The clients, ordered by their number of connections.
    by_count: BTreeSet<(usize, IpAddr)>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    New,
    Established,
}

impl ClientLimit {
    pub fn new(connections_max: usize) -> ClientLimit {
        ClientLimit(Arc::new(Mutex::new(Table {
            free: connections_max,
            ..Table::default()
        })))
    }

    /// Admits a connection. Returns `None` if the limit is reached and no connection can be replaced.
    pub fn admit(&self, address: IpAddr) -> Option<Permit> {
        let client = client_of(address);
        let mut table = self.0.lock();
        let replaces_another = table.free == 0;
        if replaces_another {
            let (owner, number) = table.replaceable_by(client)?;
            table.remove(owner, number)?.cancel();
        }

        table.last_number += 1;
        let number = table.last_number;
        let revoked = CancellationToken::new();
        table.insert(client, (Stage::New, number), revoked.clone());

        Some(Permit {
            limit: self.clone(),
            client,
            number,
            revoked,
            replaces_another,
        })
    }
}

impl Permit {
    /// Marks the connection as one that is in use. From now on, only a client with fewer connections
    /// can replace it.
    pub fn establish(&self) {
        let mut table = self.limit.0.lock();
        if let Some(revoked) = table.remove(self.client, self.number) {
            table.insert(self.client, (Stage::Established, self.number), revoked);
        }
    }

    /// Returns when another connection has replaced this one. The caller must then close it.
    pub fn revoked(&self) -> impl Future<Output = ()> + use<> {
        self.revoked.clone().cancelled_owned()
    }

    pub fn is_revoked(&self) -> bool {
        self.revoked.is_cancelled()
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.limit.0.lock().remove(self.client, self.number);
    }
}

impl Table {
    /// Returns the owner and the number of the connection that a new one of `client` replaces.
    fn replaceable_by(&self, client: IpAddr) -> Option<(IpAddr, u64)> {
        let &(most, owner) = self.by_count.last()?;
        let &(stage, number) = self.clients.get(&owner)?.keys().next()?;

        let own = self.clients.get(&client).map_or(0, BTreeMap::len);
        (stage == Stage::New || own + 1 < most).then_some((owner, number))
    }

    fn insert(&mut self, client: IpAddr, key: (Stage, u64), revoked: CancellationToken) {
        let connections = self.clients.entry(client).or_default();
        self.by_count.remove(&(connections.len(), client));
        connections.insert(key, revoked);
        self.by_count.insert((connections.len(), client));
        self.free -= 1;
    }

    fn remove(&mut self, client: IpAddr, number: u64) -> Option<CancellationToken> {
        let connections = self.clients.get_mut(&client)?;
        let new = connections.remove(&(Stage::New, number));
        let revoked = new.or_else(|| connections.remove(&(Stage::Established, number)))?;
        self.free += 1;

        self.by_count.remove(&(connections.len() + 1, client));
        if connections.is_empty() {
            self.clients.remove(&client);
        } else {
            self.by_count.insert((connections.len(), client));
        }
        Some(revoked)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn admit(limit: &ClientLimit, address: &str) -> Option<Permit> {
        limit.admit(address.parse().unwrap())
    }

    fn revoked<const N: usize>(permits: &[Permit; N]) -> [bool; N] {
        permits.each_ref().map(Permit::is_revoked)
    }

    #[test]
    fn the_client_with_the_most_connections_loses_its_oldest_unused_one() {
        let limit = ClientLimit::new(4);
        let addresses = ["192.0.2.1", "2001:db8::1", "2001:db8::2", "2001:db8::3"];
        let permits = addresses.map(|address| admit(&limit, address).unwrap());
        permits[1].establish();

        assert!(admit(&limit, "2001:db8::4").is_some());
        assert_eq!(revoked(&permits), [false, false, true, false]);
    }

    #[test]
    fn a_connection_in_use_is_replaced_only_for_a_client_with_fewer() {
        let limit = ClientLimit::new(3);
        let permits = ["192.0.2.1"; 3].map(|address| admit(&limit, address).unwrap());
        permits.iter().for_each(Permit::establish);
        assert!(admit(&limit, "192.0.2.1").is_none());

        let other = admit(&limit, "192.0.2.2").unwrap();
        assert!(admit(&limit, "192.0.2.2").is_none());
        assert_eq!(revoked(&permits), [true, false, false]);

        drop((permits, other));
        let table = limit.0.lock();
        assert_eq!(
            (table.free, table.clients.len(), table.by_count.len()),
            (3, 0, 0)
        );
    }
}
