//! Published ports. The node listens on every published port of its view, and connects clients to
//! tasks.
//!
//! A port in mode `ingress` is open on every node and leads to any task of the service. A port in
//! mode `host` is open only on the nodes that run a task of the service, and leads to that task.
//! The switch chooses the task. The task sees the real address of the client.
//!
//! The ports of HTTP routes are opened here too, because a published port comes before them.
//!
//! If a port cannot be bound, the node logs it once, and tries again regularly.
//! [`IngressHandle::unbound`] returns the reason.
mod bind;
mod loopback;
mod plan;
mod route_ports;
mod tcp;
mod tcp_socket;
mod udp;
mod udp_socket;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use minicloud_core::id::{ServiceId, TaskId};
use minicloud_core::spec::Protocol;
use minicloud_core::view::NodeView;
use minicloud_net::Switch;
use minicloud_node_base::client_limit::ClientLimit;
use minicloud_node_base::open_files;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::https::Https;
use super::lazy_runtime::LazyRuntime;
use crate::limits::{INGRESS_CONNECTIONS_MAX, INGRESS_RETRY_DELAY};
use loopback::Borrowed;
use plan::{Listen, Target};
use route_ports::RouteListeners;
pub use route_ports::RouteStatus;
use tcp::TcpPort;
use udp::UdpPort;

pub struct IngressOptions {
    /// The address for published ports that do not specify one. The unspecified address stands for
    /// every address, IPv4 and IPv6.
    pub address: IpAddr,
    /// Added to the number of every published port, so that several nodes can share one address.
    pub port_offset: u16,
    pub switch: Switch,
    pub https: Https,
    pub view: watch::Receiver<Arc<NodeView>>,
}

/// A published port that a node could not open.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnboundPort {
    pub service: ServiceId,
    /// The task of a port with the mode `host`.
    pub task: Option<TaskId>,
    /// The address and protocol, such as `0.0.0.0:8000/tcp`.
    pub listen: String,
    pub error: String,
}

/// Opens and closes the published ports of a node. Start it with [`Ingress::run`].
pub struct Ingress {
    options: IngressOptions,
    /// `None` if the address in the options does not change.
    addresses: Option<watch::Receiver<IpAddr>>,
    open: BTreeMap<Listen, Port>,
    borrowed: Borrowed,
    connections: ClientLimit,
    accept_thread: LazyRuntime,
    routes: RouteListeners,
    shared: Arc<Mutex<Report>>,
}

/// Reports which ports are open. Cheap to clone.
#[derive(Clone, Default)]
pub struct IngressHandle {
    shared: Arc<Mutex<Report>>,
}

#[derive(Default)]
struct Report {
    unbound: BTreeMap<Listen, UnboundPort>,
    listening: Vec<SocketAddr>,
    routes: RouteStatus,
}

/// A bound port. Dropping it closes the port, but not the connections through it.
struct Port {
    target: watch::Sender<Target>,
    addresses: Vec<SocketAddr>,
    _open: OpenPort,
}

/// Keeps a port open until it is dropped.
enum OpenPort {
    Tcp(#[expect(dead_code, reason = "the port is closed when this is dropped")] TcpPort),
    Udp(#[expect(dead_code, reason = "the port is closed when this is dropped")] UdpPort),
}

impl Ingress {
    pub fn new(options: IngressOptions) -> (Ingress, IngressHandle) {
        let handle = IngressHandle::default();
        let connections = ClientLimit::new(INGRESS_CONNECTIONS_MAX.min(open_files::for_clients()));
        let ingress = Ingress {
            options,
            addresses: None,
            open: BTreeMap::new(),
            borrowed: Borrowed::default(),
            connections,
            accept_thread: LazyRuntime::new("accept", 1),
            routes: RouteListeners::default(),
            shared: handle.shared.clone(),
        };
        (ingress, handle)
    }

    /// Moves the ports whenever the node has a new address for them.
    pub fn following(mut self, addresses: watch::Receiver<IpAddr>) -> Ingress {
        self.addresses = Some(addresses);
        self
    }

    /// Keeps the published ports of the view open until `shutdown`.
    pub async fn run(mut self, shutdown: CancellationToken) {
        let _ = shutdown.run_until_cancelled(self.follow()).await;
    }

    async fn follow(&mut self) {
        loop {
            self.take_address();
            let view = self.options.view.borrow_and_update().clone();
            let options = &self.options;
            let wanted = plan::ports(&view, options.address, options.port_offset);
            let on_loopback = plan::on_loopback(&view, options.address, options.port_offset);
            let all_bound = self.reconcile(&view, wanted) & self.borrow_ports(&on_loopback);

            let retry = async {
                if all_bound {
                    std::future::pending().await
                } else {
                    sleep_until(Instant::now() + INGRESS_RETRY_DELAY).await
                }
            };
            let moved = async { self.addresses.as_mut()?.changed().await.ok() };
            tokio::select! {
                changed = self.options.view.changed() => if changed.is_err() { return },
                Some(()) = moved => {}
                () = self.borrowed.changed.notified() => {}
                () = retry => {}
            }
        }
    }

    fn take_address(&mut self) {
        let Some(addresses) = &mut self.addresses else {
            return;
        };
        let address = *addresses.borrow_and_update();
        if std::mem::replace(&mut self.options.address, address) != address {
            self.routes = RouteListeners::default();
        }
    }

    /// Opens and closes ports until exactly the `wanted` ones are open. Returns false if some could
    /// not be bound.
    fn reconcile(&mut self, view: &NodeView, wanted: BTreeMap<Listen, Target>) -> bool {
        self.open.retain(|listen, _| wanted.contains_key(listen));
        self.shared
            .lock()
            .unbound
            .retain(|listen, _| wanted.contains_key(listen));

        let routes = self
            .routes
            .reconcile(view, &self.options, &self.connections);

        for (listen, target) in wanted {
            if let Some(port) = self.open.get(&listen) {
                port.target
                    .send_if_modified(|current| std::mem::replace(current, target) != target);
            } else {
                self.bind(listen, target);
            }
        }

        let mut listening: Vec<SocketAddr> = Vec::new();
        for port in self.open.values() {
            listening.extend(&port.addresses);
        }
        let mut report = self.shared.lock();
        report.listening = listening;
        report.routes = routes;
        report.unbound.is_empty() && report.routes.errors.is_empty()
    }

    fn bind(&mut self, listen: Listen, target: Target) {
        let (sender, receiver) = watch::channel(target);
        match self.open_port(listen, receiver) {
            Ok((open, addresses)) => {
                info!(%listen, "published port is open");
                self.shared.lock().unbound.remove(&listen);
                let port = Port {
                    target: sender,
                    addresses,
                    _open: open,
                };
                self.open.insert(listen, port);
            }
            Err(error) => self.could_not_bind(listen, target, &error),
        }
    }

    fn open_port(
        &mut self,
        listen: Listen,
        target: watch::Receiver<Target>,
    ) -> std::io::Result<(OpenPort, Vec<SocketAddr>)> {
        let switch = &self.options.switch;
        match listen.protocol {
            Protocol::Tcp => {
                let runtime = self.accept_thread.handle()?;
                let handler = tcp::to_tasks(target, switch.clone());
                let (port, addresses) = TcpPort::open(
                    listen.address,
                    &handler,
                    &self.connections,
                    switch.monitor(),
                    &runtime,
                )?;
                Ok((OpenPort::Tcp(port), addresses))
            }
            Protocol::Udp => {
                let (port, addresses) = UdpPort::open(listen, target, switch)?;
                Ok((OpenPort::Udp(port), addresses))
            }
        }
    }

    fn could_not_bind(&mut self, listen: Listen, target: Target, error: &std::io::Error) {
        let unbound = UnboundPort {
            service: target.service,
            task: target.task,
            listen: listen.to_string(),
            error: bind::explain(error),
        };
        let is_first = self.shared.lock().unbound.insert(listen, unbound).is_none();
        if is_first {
            warn!(%listen, %error, "cannot open a published port; trying again");
        }

        // Only the first recall causes an attempt at once, so the attempts keep their interval.
        if listen.address.ip().is_loopback() {
            loopback::recall(listen, is_first.then(|| self.borrowed.changed.clone()));
        }
    }
}

impl IngressHandle {
    /// Returns the ports that could not be bound, with the reasons.
    pub fn unbound(&self) -> Vec<UnboundPort> {
        self.shared.lock().unbound.values().cloned().collect()
    }

    pub fn routes(&self) -> RouteStatus {
        self.shared.lock().routes.clone()
    }

    /// Returns every address that the node listens on.
    pub fn listening(&self) -> Vec<SocketAddr> {
        self.shared.lock().listening.clone()
    }
}

#[cfg(test)]
mod tests;
