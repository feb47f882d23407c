//! The bound ports of one task: which addresses a socket can bind, and which listener or socket
//! receives an incoming packet.
//!
//! Binding reserves a port immediately. Dropping the [`Reservation`] frees it.
use std::collections::HashMap;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};

use parking_lot::Mutex;

use crate::datagram::Receiver;
use crate::error::NetError;
use crate::limits;
use crate::listener::Backlog;
use crate::monitor::Cause;
use crate::task::Task;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Transport {
    Tcp,
    Udp,
}

/// A bound port of a task. No other socket can bind it until this is dropped.
#[derive(Debug)]
pub struct Reservation {
    task: Arc<Task>,
    transport: Transport,
    address: SocketAddr,
}

impl Reservation {
    /// The bound address. Its port is never 0.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    pub(crate) fn task(&self) -> &Arc<Task> {
        &self.task
    }

    pub(crate) fn new(
        task: &Arc<Task>,
        transport: Transport,
        address: SocketAddr,
    ) -> Result<Self, NetError> {
        if !task.may_bind(address.ip()) {
            task.refusals
                .count(Cause::ForeignAddress, &address.to_string());
            return Err(NetError::AddressNotBindable);
        }

        let bound = task.ports.bind(transport, address);
        let address = bound.inspect_err(|error| task.count_if_full(*error))?;
        Ok(Reservation {
            task: task.clone(),
            transport,
            address,
        })
    }

    /// Starts to deliver the packets for this port to `server`.
    pub(crate) fn serve(&self, server: Server) -> Result<(), NetError> {
        self.task.ports.serve(self.transport, self.address, server)
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.task.ports.free(self.transport, self.address);
    }
}

/// Receives the packets for a bound port.
#[derive(Clone, Debug)]
pub(crate) enum Server {
    Listener(Arc<Backlog>),
    Socket(Arc<Receiver>),
}

#[derive(Debug)]
pub(crate) struct Ports {
    bound: Mutex<Bound>,
    next_ephemeral: AtomicU16,
}

#[derive(Debug, Default)]
struct Bound {
    closed: bool,
    count: usize,
    by_port: HashMap<(Transport, u16), Vec<Binding>>,
}

#[derive(Debug)]
struct Binding {
    ip: IpAddr,
    server: Option<Server>,
}

impl Default for Ports {
    fn default() -> Self {
        Ports {
            bound: Mutex::default(),
            next_ephemeral: AtomicU16::new(*limits::EPHEMERAL_PORTS.start()),
        }
    }
}

impl Ports {
    fn bind(&self, transport: Transport, address: SocketAddr) -> Result<SocketAddr, NetError> {
        let mut bound = self.bound.lock();
        if bound.closed {
            return Err(NetError::Aborted);
        }
        if bound.count >= limits::BOUND_PORTS_PER_TASK_MAX {
            return Err(NetError::TooManySockets);
        }

        let port = if address.port() == 0 {
            self.find_free(&bound, transport)
                .ok_or(NetError::AddressInUse)?
        } else {
            address.port()
        };

        let bindings = bound.by_port.entry((transport, port)).or_default();
        let is_taken = bindings
            .iter()
            .any(|binding| overlaps(binding.ip, address.ip()));
        if is_taken {
            return Err(NetError::AddressInUse);
        }

        bindings.push(Binding {
            ip: address.ip(),
            server: None,
        });
        bound.count += 1;
        Ok(SocketAddr::new(address.ip(), port))
    }

    /// Returns the next ephemeral port that no socket is bound to. If all of them are bound, it
    /// returns a bound one: connections from the same port still differ by their peer.
    pub(crate) fn next_free(&self, transport: Transport) -> u16 {
        let bound = self.bound.lock();
        self.find_free(&bound, transport)
            .unwrap_or_else(|| self.next_ephemeral())
    }

    fn find_free(&self, bound: &Bound, transport: Transport) -> Option<u16> {
        for _ in limits::EPHEMERAL_PORTS {
            let port = self.next_ephemeral();
            if !bound.by_port.contains_key(&(transport, port)) {
                return Some(port);
            }
        }
        None
    }

    /// Returns the ephemeral ports in turn, and starts again after the last one.
    fn next_ephemeral(&self) -> u16 {
        let following = |port: u16| {
            let first = *limits::EPHEMERAL_PORTS.start();
            Some(port.checked_add(1).unwrap_or(first))
        };
        let previous =
            self.next_ephemeral
                .fetch_update(Ordering::Relaxed, Ordering::Relaxed, following);
        match previous {
            Ok(port) | Err(port) => port,
        }
    }

    fn serve(
        &self,
        transport: Transport,
        address: SocketAddr,
        server: Server,
    ) -> Result<(), NetError> {
        let mut bound = self.bound.lock();
        if bound.closed {
            return Err(NetError::Aborted);
        }

        let binding = bound
            .by_port
            .get_mut(&(transport, address.port()))
            .and_then(|bindings| {
                bindings
                    .iter_mut()
                    .find(|binding| binding.ip == address.ip())
            })
            .ok_or(NetError::InvalidState)?;
        binding.server = Some(server);
        Ok(())
    }

    fn free(&self, transport: Transport, address: SocketAddr) {
        let key = (transport, address.port());
        let mut bound = self.bound.lock();
        let Some(bindings) = bound.by_port.get_mut(&key) else {
            return;
        };
        let Some(index) = bindings
            .iter()
            .position(|binding| binding.ip == address.ip())
        else {
            return;
        };

        let binding = bindings.swap_remove(index);
        if bindings.is_empty() {
            bound.by_port.remove(&key);
        }
        bound.count -= 1;
        drop(bound);
        drop(binding);
    }

    pub(crate) fn listener(&self, to: SocketAddr) -> Option<Arc<Backlog>> {
        self.find(Transport::Tcp, to, |server| match server {
            Server::Listener(backlog) => Some(backlog.clone()),
            Server::Socket(_) => None,
        })
    }

    /// Returns the addresses of all listeners.
    pub(crate) fn listening(&self) -> Vec<SocketAddr> {
        let mut addresses = Vec::new();
        for ((_, port), bindings) in &self.bound.lock().by_port {
            for Binding { ip, server } in bindings {
                if matches!(server, Some(Server::Listener(_))) {
                    addresses.push(SocketAddr::new(*ip, *port));
                }
            }
        }
        addresses
    }

    /// Returns the listeners that clients can reach. Returns none if the task also has a UDP socket.
    pub(crate) fn only_listeners(&self) -> Vec<(SocketAddr, Arc<Backlog>)> {
        let mut listeners = Vec::new();
        for ((_, port), bindings) in &self.bound.lock().by_port {
            for Binding { ip, server } in bindings {
                match server {
                    Some(Server::Socket(_)) => return Vec::new(),
                    Some(Server::Listener(backlog)) if !ip.is_loopback() => {
                        listeners.push((SocketAddr::new(*ip, *port), backlog.clone()));
                    }
                    _ => {}
                }
            }
        }
        listeners
    }

    pub(crate) fn receiver(&self, to: SocketAddr) -> Option<Arc<Receiver>> {
        self.find(Transport::Udp, to, |server| match server {
            Server::Socket(receiver) => Some(receiver.clone()),
            Server::Listener(_) => None,
        })
    }

    /// Finds the server with the most specific binding for an address. A server bound to the
    /// address itself comes first, then one bound to all addresses of the same family, then one
    /// bound to all addresses of the other family.
    fn find<T>(
        &self,
        transport: Transport,
        to: SocketAddr,
        pick: impl Fn(&Server) -> Option<T>,
    ) -> Option<T> {
        let any_v4 = IpAddr::from(Ipv4Addr::UNSPECIFIED);
        let any_v6 = IpAddr::from(Ipv6Addr::UNSPECIFIED);
        let by_preference = if to.is_ipv4() {
            [to.ip(), any_v4, any_v6]
        } else {
            [to.ip(), any_v6, any_v4]
        };

        let bound = self.bound.lock();
        let bindings = bound.by_port.get(&(transport, to.port()))?;
        by_preference.into_iter().find_map(|ip| {
            let binding = bindings.iter().find(|binding| binding.ip == ip)?;
            binding.server.as_ref().and_then(&pick)
        })
    }

    /// Closes every listener and socket. Existing reservations remain until they are dropped, but
    /// no new port can be bound.
    pub(crate) fn close(&self) {
        let mut bound = self.bound.lock();
        bound.closed = true;
        let mut servers = Vec::new();
        for binding in bound.by_port.values_mut().flatten() {
            if let Some(server) = binding.server.take() {
                servers.push(server);
            }
        }
        drop(bound);

        for server in servers {
            match server {
                Server::Listener(backlog) => backlog.close(),
                Server::Socket(receiver) => receiver.close(),
            }
        }
    }
}

/// Whether two bindings of one port overlap. As WASI requires, IPv4 and IPv6 bindings never do.
fn overlaps(first: IpAddr, second: IpAddr) -> bool {
    first.is_ipv4() == second.is_ipv4()
        && (first == second || first.is_unspecified() || second.is_unspecified())
}
