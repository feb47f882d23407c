//! The two ports of HTTP routes. They are open while a route exists and the node answers for routes.
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;

use minicloud_core::id::Index;
use minicloud_core::spec::{Protocol, RoutePorts};
use minicloud_core::view::NodeView;
use minicloud_net::{ClientStream, RouteEntry};
use minicloud_node_base::client_limit::ClientLimit;
use serde::{Deserialize, Serialize};
use tokio_util::sync::{CancellationToken, DropGuard};
use tracing::{info, warn};

use super::tcp::{Handler, TcpPort};
use super::{IngressOptions, bind};
use crate::https::Arrival;

/// Where a node answers for routes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteStatus {
    /// The index of the view that this status follows.
    pub index: Index,
    pub https_port: Option<u16>,
    /// Whether `https_port` is the fallback, instead of the port in the settings.
    pub has_https_fallback: bool,
    /// Explains why the node uses other ports than those of the cluster.
    pub fallback: Option<String>,
    /// One line for each port that is not open.
    pub errors: Vec<String>,
}

impl RouteStatus {
    pub fn problems(&self) -> impl Iterator<Item = &String> {
        self.fallback.iter().chain(&self.errors)
    }
}

#[derive(Default)]
pub(super) struct RouteListeners {
    http: Option<Listener>,
    https: Option<Listener>,
    logged: Vec<String>,
}

/// Dropping it closes the port. Its connections end after their current requests.
struct Listener {
    /// The port in the settings of the cluster.
    wanted: u16,
    /// That port or its fallback, without the offset of the node.
    used: u16,
    bound: u16,
    _port: TcpPort,
    _closed: DropGuard,
}

/// What is needed to open a port.
struct Site<'a> {
    view: &'a NodeView,
    options: &'a IngressOptions,
    connections: &'a ClientLimit,
}

impl RouteListeners {
    pub(super) fn reconcile(
        &mut self,
        view: &NodeView,
        options: &IngressOptions,
        connections: &ClientLimit,
    ) -> RouteStatus {
        let mut status = RouteStatus {
            index: view.index,
            ..RouteStatus::default()
        };
        options.https.set_health(view);
        let has_routes = view
            .routes
            .services
            .values()
            .any(|service| !service.http_routes.is_empty());
        let has_dashboard = view.routes.monitoring.dashboard_host.is_some();
        if !(has_routes || has_dashboard) || !options.https.is_selected(view) {
            *self = RouteListeners::default();
            return status;
        }

        let site = Site {
            view,
            options,
            connections,
        };
        let (wanted, fallback) = (view.routes.https.ports, RoutePorts::UNPRIVILEGED);
        self.https.take_if(|open| !site.keeps(open, wanted.https));
        self.http.take_if(|open| !site.keeps(open, wanted.http));

        for (slot, entry, wanted, fallback) in [
            (
                &mut self.https,
                RouteEntry::Tls,
                wanted.https,
                fallback.https,
            ),
            (&mut self.http, RouteEntry::Http, wanted.http, fallback.http),
        ] {
            if slot.is_none() {
                match site.open(entry, wanted, fallback) {
                    Ok(listener) => *slot = Some(listener),
                    Err(error) => status.errors.push(error),
                }
            }
        }

        let bound = |slot: &Option<Listener>| slot.as_ref().map(|open| open.bound);
        options.https.set_ports(RoutePorts {
            http: bound(&self.http).unwrap_or(wanted.http),
            https: bound(&self.https).unwrap_or(wanted.https),
        });
        status.https_port = bound(&self.https);
        status.has_https_fallback = self.https.iter().any(|open| open.used != open.wanted);
        status.fallback = self.explain_fallback();

        self.log_changes(&status);
        status
    }

    fn explain_fallback(&self) -> Option<String> {
        let mut replaced = Vec::new();
        for open in self.http.iter().chain(&self.https) {
            if open.used != open.wanted {
                replaced.push(format!("{} instead of {}", open.bound, open.wanted));
            }
        }

        let ports = replaced.join(" and ");
        (!ports.is_empty()).then(|| format!(
            "routes use port {ports}, because this user may not open ports below 1024; ACME needs port 80 or 443"
        ))
    }

    fn log_changes(&mut self, status: &RouteStatus) {
        let lines: Vec<String> = status.problems().cloned().collect();
        for line in lines.iter().filter(|line| !self.logged.contains(line)) {
            warn!("{line}");
        }
        self.logged = lines;
    }
}

impl Site<'_> {
    fn keeps(&self, open: &Listener, wanted: u16) -> bool {
        open.wanted == wanted && self.publisher(open.used).is_none()
    }

    /// The error is a line for the user.
    fn open(&self, entry: RouteEntry, wanted: u16, fallback: u16) -> Result<Listener, String> {
        let (used, result) = match self.listen(entry, wanted, wanted) {
            Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
                (fallback, self.listen(entry, wanted, fallback))
            }
            result => (wanted, result),
        };

        result.map_err(|error| {
            let reason = match error.kind() {
                io::ErrorKind::AddrInUse => "another program listens there".to_owned(),
                _ => bind::explain(&error),
            };
            let port = used.saturating_add(self.options.port_offset);
            let flag = if entry == RouteEntry::Tls { "--https-port" } else { "--http-port" };
            format!("port {port} is not open for routes: {reason}; choose another one with 'minicloud update {flag} PORT'")
        })
    }

    fn listen(&self, entry: RouteEntry, wanted: u16, used: u16) -> io::Result<Listener> {
        if let Some(service) = self.publisher(used) {
            return Err(io::Error::other(format!(
                "service '{service}' publishes it"
            )));
        }
        let Some(bound) = used.checked_add(self.options.port_offset) else {
            return Err(io::Error::other("the port offset of the node is too large"));
        };

        let (server, closed) = (self.options.https.server()?, CancellationToken::new());
        let (runtime, guard) = (server.runtime.clone(), closed.clone().drop_guard());
        let handler: Handler = Arc::new(move |socket, client| {
            server.serve(Arrival {
                revoked: socket.revoked(),
                stream: Box::new(socket),
                client: client.ip(),
                entry,
                port_closed: closed.child_token(),
            });
        });

        let address = SocketAddr::new(self.options.address, bound);
        let monitor = self.options.switch.monitor();
        let (port, _) = TcpPort::open(address, &handler, self.connections, monitor, &runtime)?;
        info!(%address, "port is open for routes");
        Ok(Listener {
            wanted,
            used,
            bound,
            _port: port,
            _closed: guard,
        })
    }

    /// Returns the name of the service that publishes a port.
    fn publisher(&self, number: u16) -> Option<&str> {
        for service in self.view.routes.services.values() {
            let mut ports = service.ports.iter();
            if ports.any(|port| port.published == number && port.protocol == Protocol::Tcp) {
                return Some(&service.name);
            }
        }
        None
    }
}
