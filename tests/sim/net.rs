//! The simulated network: links between addresses, with delays, lost packets, partitions and nodes
//! that disappear.
//!
//! It behaves like QUIC. Bytes arrive in order or not at all, and a lost packet only causes a
//! delay. A link to a silent peer breaks after an idle timeout. When a node is restarted, its old
//! links are reset.
mod stream;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use async_trait::async_trait;
use bytes::Bytes;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node_transport::identity::Identity;
use minicloud_node_transport::{
    BoxStream, Certified, CloseCode, Incoming, Link, LinkError, Transport,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep, sleep_until};

use stream::SimStream;

/// How long a peer may be silent before its link breaks.
const IDLE_TIMEOUT: Duration = Duration::from_secs(3);

/// The network of one world. Clones share the network.
#[derive(Clone)]
pub(crate) struct Net {
    state: Arc<Mutex<State>>,
    /// The number of changes that affect which nodes reach each other.
    changes: watch::Sender<u64>,
}

struct State {
    random: StdRng,
    conditions: Conditions,
    closed_ports: ClosedPorts,
    endpoints: BTreeMap<SocketAddr, Endpoint>,
    /// Pairs of sender and receiver. No packet of the sender reaches the receiver.
    blocked: BTreeSet<(SocketAddr, SocketAddr)>,
    /// The number of incarnations of all nodes. Each start of a node is a new incarnation.
    incarnations: u64,
}

/// The probabilities that the port of a node is reported as closed. A lost machine reports nothing, and a firewall can
/// answer for a node that runs.
#[derive(Clone, Copy)]
pub(crate) struct ClosedPorts {
    pub rightly: f64,
    pub wrongly: f64,
}

/// The delay and the loss of packets, and the bandwidth.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    pub delay: Duration,
    /// The probability that a packet is lost. Its data is sent again and arrives later.
    pub loss: f64,
    /// The bandwidth of each stream.
    pub bytes_per_ms: u32,
}

impl Default for Conditions {
    /// A fast network without faults.
    fn default() -> Conditions {
        Conditions {
            delay: Duration::from_millis(1),
            loss: 0.0,
            bytes_per_ms: 100_000,
        }
    }
}

/// A node that is up.
struct Endpoint {
    certified: Certified,
    incarnation: u64,
    incoming: mpsc::UnboundedSender<SimLink>,
}

impl Net {
    pub(crate) fn new(seed: u64) -> Net {
        let state = State {
            random: StdRng::seed_from_u64(seed),
            conditions: Conditions::default(),
            closed_ports: ClosedPorts {
                rightly: 0.5,
                wrongly: 0.1,
            },
            endpoints: BTreeMap::new(),
            blocked: BTreeSet::new(),
            incarnations: 0,
        };
        Net {
            state: Arc::new(Mutex::new(state)),
            changes: watch::Sender::new(0),
        }
    }

    /// Starts a node at its address. This breaks the links of its previous incarnation.
    pub(crate) fn attach(&self, address: SocketAddr, certified: Certified) -> SimTransport {
        let (incoming, accepted) = mpsc::unbounded_channel();
        let mut state = self.state();
        state.incarnations += 1;
        let incarnation = state.incarnations;
        let endpoint = Endpoint {
            certified,
            incarnation,
            incoming,
        };
        state.endpoints.insert(address, endpoint);
        drop(state);

        self.changed();
        SimTransport {
            net: self.clone(),
            address,
            incarnation,
            accepted: tokio::sync::Mutex::new(accepted),
        }
    }

    /// Removes a node. Its peers get no message about it.
    pub(crate) fn detach(&self, address: SocketAddr) {
        self.state().endpoints.remove(&address);
        self.changed();
    }

    /// Blocks everything that is sent from `from` to `to`.
    pub(crate) fn block(&self, from: SocketAddr, to: SocketAddr) {
        self.state().blocked.insert((from, to));
        self.changed();
    }

    /// Removes all blocks.
    pub(crate) fn heal(&self) {
        self.state().blocked.clear();
        self.changed();
    }

    pub(crate) fn set_conditions(&self, conditions: Conditions) {
        self.state().conditions = conditions;
    }

    pub(crate) fn set_closed_ports(&self, closed_ports: ClosedPorts) {
        self.state().closed_ports = closed_ports;
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    fn changed(&self) {
        self.changes.send_modify(|count| *count += 1);
    }

    /// The time that a stream needs to send this number of bytes.
    fn transfer_time(&self, bytes: usize) -> Duration {
        let bandwidth = f64::from(self.state().conditions.bytes_per_ms);
        Duration::from_secs_f64(bytes as f64 / bandwidth / 1_000.0)
    }

    /// The time that the next packet takes.
    fn delay(&self) -> Duration {
        let mut state = self.state();
        let conditions = state.conditions;
        let mut delay = conditions
            .delay
            .mul_f64(state.random.random_range(0.5..2.0));
        if state.random.random_bool(conditions.loss) {
            // The packet is lost and sent again.
            delay += Duration::from_millis(state.random.random_range(20..200));
        }
        delay
    }

    /// Whether packets arrive in this direction now.
    fn passage(&self, direction: Direction) -> Passage {
        let state = self.state();
        for (address, incarnation) in [direction.from, direction.to] {
            // A node that was restarted does not know the links of its previous incarnation.
            let endpoint = state.endpoints.get(&address);
            if endpoint.is_some_and(|endpoint| endpoint.incarnation != incarnation) {
                return Passage::Gone;
            }
        }

        let (from, to) = (direction.from.0, direction.to.0);
        let both_are_up = state.endpoints.contains_key(&from) && state.endpoints.contains_key(&to);
        if both_are_up && !state.blocked.contains(&(from, to)) {
            Passage::Open
        } else {
            Passage::Silent
        }
    }

    /// Waits until packets arrive in this direction. Returns an error if they never will.
    async fn wait_until_open(&self, direction: Direction) -> Result<(), ()> {
        let mut changes = self.changes.subscribe();
        loop {
            match self.passage(direction) {
                Passage::Open => return Ok(()),
                Passage::Gone => return Err(()),
                Passage::Silent => changes.changed().await.map_err(|_| ())?,
            }
        }
    }
}

enum Passage {
    Open,
    /// Nothing arrives now, but this may change.
    Silent,
    /// One of the nodes was restarted.
    Gone,
}

/// A direction between two nodes. Each node is given by its address and its incarnation.
#[derive(Clone, Copy)]
struct Direction {
    from: (SocketAddr, u64),
    to: (SocketAddr, u64),
}

impl Direction {
    fn reversed(self) -> Direction {
        Direction {
            from: self.to,
            to: self.from,
        }
    }
}

/// The connection of one node to the network.
pub(crate) struct SimTransport {
    net: Net,
    address: SocketAddr,
    incarnation: u64,
    accepted: tokio::sync::Mutex<mpsc::UnboundedReceiver<SimLink>>,
}

#[async_trait]
impl Transport for SimTransport {
    fn set_identity(&self, identity: &Identity) -> io::Result<()> {
        let mut state = self.net.state();
        if let Some(endpoint) = state.endpoints.get_mut(&self.address)
            && endpoint.incarnation == self.incarnation
        {
            endpoint.certified = identity.certified;
        }
        Ok(())
    }

    async fn connect(
        &self,
        address: SocketAddr,
        node: Option<NodeId>,
        _role: Role,
    ) -> Result<Box<dyn Link>, LinkError> {
        // The caller sets the timeout.
        let mut changes = self.net.changes.subscribe();
        loop {
            sleep(self.net.delay()).await;
            if let Some(link) = self.dial(address, node)? {
                sleep(self.net.delay()).await;
                return Ok(Box::new(link));
            }
            let _ = changes.changed().await;
        }
    }

    async fn accept(&self) -> Option<Box<dyn Incoming>> {
        let link = self.accepted.lock().await.recv().await?;
        Some(Box::new(link))
    }

    fn local_address(&self) -> io::Result<SocketAddr> {
        Ok(self.address)
    }

    async fn is_closed(&self, address: SocketAddr) -> bool {
        sleep(self.net.delay()).await;
        let mut state = self.net.state();
        let probability = match state.endpoints.contains_key(&address) {
            true => state.closed_ports.wrongly,
            false => state.closed_ports.rightly,
        };
        state.random.random_bool(probability)
    }

    async fn close(&self) {
        self.net.detach(self.address);
    }
}

impl SimTransport {
    /// Tries to open a link. Returns `None` if the other node does not answer.
    fn dial(
        &self,
        address: SocketAddr,
        node: Option<NodeId>,
    ) -> Result<Option<SimLink>, LinkError> {
        let state = self.net.state();
        let Some(other) = state.endpoints.get(&address) else {
            return Ok(None);
        };

        let own = state
            .endpoints
            .get(&self.address)
            .filter(|own| own.incarnation == self.incarnation);
        let Some(own) = own else {
            return Err(LinkError::Lost("this node is down".into()));
        };

        let direction = Direction {
            from: (self.address, self.incarnation),
            to: (address, other.incarnation),
        };
        let (own_certified, other_certified) = (own.certified, other.certified);
        let incoming = other.incoming.clone();
        drop(state);

        let can_send = matches!(self.net.passage(direction), Passage::Open);
        let can_receive = matches!(self.net.passage(direction.reversed()), Passage::Open);
        if !can_send || !can_receive {
            return Ok(None);
        }
        if node.is_some_and(|node| node != other_certified.node) {
            return Err(LinkError::Unreachable {
                address,
                reason: "another node has this address".into(),
            });
        }

        let (near, far) = SimLink::pair(&self.net, direction, own_certified, other_certified);
        // This fails if the other node goes down at this moment, and then the link breaks.
        let _ = incoming.send(far);
        Ok(Some(near))
    }
}

/// One end of a link.
pub(crate) struct SimLink {
    net: Net,
    /// The direction from this end to the other one.
    direction: Direction,
    /// The certificate of the other end.
    certified: Certified,
    streams: mpsc::UnboundedSender<SimStream>,
    accepted: tokio::sync::Mutex<mpsc::UnboundedReceiver<SimStream>>,
    datagrams: mpsc::UnboundedSender<Bytes>,
    received: tokio::sync::Mutex<mpsc::UnboundedReceiver<Bytes>>,
    /// The reason why the link is broken, if it is. Both ends share it.
    broken: watch::Sender<Option<LinkError>>,
}

impl SimLink {
    fn pair(
        net: &Net,
        direction: Direction,
        dialler: Certified,
        acceptor: Certified,
    ) -> (SimLink, SimLink) {
        let broken = watch::Sender::new(None);
        tokio::spawn(watch_link(net.clone(), direction, broken.clone()));

        let (near_streams, far_accepted) = mpsc::unbounded_channel();
        let (far_streams, near_accepted) = mpsc::unbounded_channel();
        let (near_datagrams, far_received) = mpsc::unbounded_channel();
        let (far_datagrams, near_received) = mpsc::unbounded_channel();

        let end = |direction, certified, streams, accepted, datagrams, received| SimLink {
            net: net.clone(),
            direction,
            certified,
            streams,
            accepted: tokio::sync::Mutex::new(accepted),
            datagrams,
            received: tokio::sync::Mutex::new(received),
            broken: broken.clone(),
        };
        (
            end(
                direction,
                acceptor,
                near_streams,
                near_accepted,
                near_datagrams,
                near_received,
            ),
            end(
                direction.reversed(),
                dialler,
                far_streams,
                far_accepted,
                far_datagrams,
                far_received,
            ),
        )
    }

    /// The reason why the link is broken.
    fn why(&self) -> LinkError {
        self.broken
            .borrow()
            .clone()
            .unwrap_or_else(|| LinkError::Lost("the peer is gone".into()))
    }
}

/// Breaks a link when one of its nodes is restarted, or when a node is silent for too long.
async fn watch_link(net: Net, direction: Direction, broken: watch::Sender<Option<LinkError>>) {
    let mut changes = net.changes.subscribe();
    let mut silent_since: Option<Instant> = None;
    loop {
        match (net.passage(direction), net.passage(direction.reversed())) {
            (Passage::Gone, _) | (_, Passage::Gone) => {
                return break_link(&broken, LinkError::Lost("reset by the peer".into()));
            }
            (Passage::Open, Passage::Open) => silent_since = None,
            _ => {
                silent_since.get_or_insert_with(Instant::now);
            }
        }

        let timeout = async {
            match silent_since {
                Some(since) => sleep_until(since + IDLE_TIMEOUT).await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            biased;
            changed = changes.changed() => if changed.is_err() { return },
            () = timeout => {
                return break_link(&broken, LinkError::Lost("timed out".into()));
            }
        }
    }
}

/// Sets the reason why a link is broken. A later reason does not replace the first one.
fn break_link(broken: &watch::Sender<Option<LinkError>>, reason: LinkError) {
    broken.send_if_modified(|broken| {
        if broken.is_some() {
            return false;
        }
        *broken = Some(reason);
        true
    });
}

#[async_trait]
impl Incoming for SimLink {
    async fn handshake(self: Box<Self>) -> Result<Box<dyn Link>, LinkError> {
        Ok(self)
    }
}

#[async_trait]
impl Link for SimLink {
    fn certified(&self) -> Option<Certified> {
        Some(self.certified)
    }

    fn remote_address(&self) -> SocketAddr {
        self.direction.to.0
    }

    async fn open(&self) -> Result<BoxStream, LinkError> {
        if self.is_closed() {
            return Err(self.why());
        }
        let (near, far) = SimStream::pair(&self.net, self.direction, &self.broken);
        self.streams.send(far).map_err(|_| self.why())?;
        Ok(Box::new(near))
    }

    async fn accept(&self) -> Result<BoxStream, LinkError> {
        let mut broken = self.broken.subscribe();
        let mut accepted = self.accepted.lock().await;
        tokio::select! {
            biased;
            _ = broken.wait_for(Option::is_some) => Err(self.why()),
            stream = accepted.recv() => match stream {
                Some(stream) => Ok(Box::new(stream)),
                None => Err(self.why()),
            },
        }
    }

    fn send_datagram(&self, payload: Bytes) {
        if matches!(self.net.passage(self.direction), Passage::Open) {
            let (datagrams, delay) = (self.datagrams.clone(), self.net.delay());
            tokio::spawn(async move {
                sleep(delay).await;
                let _ = datagrams.send(payload);
            });
        }
    }

    fn datagram_bytes_max(&self) -> Option<usize> {
        Some(1_200)
    }

    async fn receive_datagram(&self) -> Result<Bytes, LinkError> {
        let mut broken = self.broken.subscribe();
        let mut received = self.received.lock().await;
        tokio::select! {
            biased;
            _ = broken.wait_for(Option::is_some) => Err(self.why()),
            payload = received.recv() => payload.ok_or_else(|| self.why()),
        }
    }

    fn is_closed(&self) -> bool {
        self.broken.borrow().is_some()
    }

    fn close(&self, code: CloseCode, reason: &str) {
        let error = LinkError::Refused {
            code,
            reason: reason.into(),
        };
        break_link(&self.broken, error);
    }
}
