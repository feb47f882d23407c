//! Finds the flow in which the monitor counts the requests of a connection.
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Instant;

use minicloud_core::id::ServiceId;

use super::Opening;
use crate::accepted::Accepted;
use crate::connection::Connection;
use crate::egress::normal_form;
use crate::monitor::{Entrance, Exchanges, Flow, Meter, Monitor, Point, Side};
use crate::route_table::RouteTable;
use crate::switch::Switch;
use crate::task::Task;
use crate::task_net::TaskNet;
use crate::uplink::StreamHeader;

/// An attempt of a task to connect, with its start. It is empty if it is not measured.
pub(super) struct Call(Option<(Flow, Instant)>);

impl Switch {
    pub(super) fn begin_call(
        &self,
        task: &Task,
        remote: SocketAddr,
        opening: &Opening<'_>,
    ) -> Call {
        let flow = match opening {
            Opening { is_http: true, .. } => None,
            Opening {
                outside_names: Some(_),
                ..
            } => task.service.map(|from| Flow::Call { from, to: None }),
            _ => self.flow_to(task, remote),
        };
        Call(flow.map(|flow| (flow, Instant::now())))
    }

    fn flow_to(&self, task: &Task, remote: SocketAddr) -> Option<Flow> {
        let (from, table) = (task.service?, self.routes());
        let route = match remote.ip() {
            IpAddr::V4(ip) => self.route(&table, &task.addresses, ip),
            IpAddr::V6(_) => None,
        };
        let to = match (route, task.route_name(remote.ip())) {
            (Some(route), _) => Some(route.service(&table)?),
            (None, Some(name)) => service_of_route(&table, &name, "/"),
            (None, None) if self.connects_outside(task, remote) => None,
            (None, None) => return None,
        };
        Some(Flow::Call { from, to })
    }

    pub(super) fn entrance(&self, header: &StreamHeader) -> Entrance {
        if header.routed.is_some() {
            Entrance::Route
        } else if self.is_ingress(header.network) {
            Entrance::PublishedPort
        } else {
            Entrance::Network
        }
    }
}

impl Call {
    pub(super) fn failed(&self, task: &Task) {
        if let Some((flow, began)) = self.0 {
            task.monitor.meter(flow).count_error(began.elapsed());
        }
    }

    pub(super) fn connected(&self, task: &Task, connection: &mut Connection) {
        if let Some((flow, _)) = self.0 {
            let point = Point {
                side: Side::Caller,
                ..Point::default()
            };
            connection.measure(Exchanges::new(&task.monitor, flow, point));
        }
    }
}

impl TaskNet {
    pub fn monitor(&self) -> &Monitor {
        &self.parts().1.monitor
    }

    /// Returns how to measure the HTTP requests of a connection to this task, or `None` if they are not measured.
    pub fn measure_served(&self, connection: &Accepted) -> Option<(Arc<Meter>, Point)> {
        let task = self.parts().1;
        let flow = connection.entrance().flow(task.service?)?;
        Some((task.monitor.meter(flow), connection.point_at(task)))
    }

    /// Returns the flow of an HTTP request that this task sends, or `None` if it is not measured.
    pub fn flow_of_request(&self, host: &str, port: u16, path: &str) -> Option<Flow> {
        let (switch, task) = self.parts();
        if let Some(ip) = self.resolve(host).unwrap_or_default().first() {
            return switch.flow_to(task, SocketAddr::new(*ip, port));
        }

        let to = normal_form(host)
            .ok()
            .and_then(|name| service_of_route(&self.routes(), &name, path));
        Some(Flow::Call {
            from: task.service?,
            to,
        })
    }
}

/// If several services share the route, returns the first one.
fn service_of_route(table: &RouteTable, host: &str, path: &str) -> Option<ServiceId> {
    let (target, _) = table.http.find(host, path)?.targets.first()?;
    Some(target.service)
}
