//! Connections of clients that are not tasks: those of published ports, HTTP routes and proxies.
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Instant;

use bytes::Bytes;
use minicloud_core::http_table::HttpTarget;
use minicloud_core::id::{NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::spec::{HttpVersion, RoutePorts};

use super::{Lease, Request, connect_to_listener, is_full, local_capacity};
use crate::connection::Connection;
use crate::error::NetError;
use crate::monitor::{Entrance, Flow};
use crate::offer::Offer;
use crate::switch::Switch;

const NO_TASK: TaskId = TaskId(0);

impl Switch {
    /// Connects a client outside the cluster to a published port of a service, over the ingress
    /// network. The target sees `client` as its peer.
    ///
    /// If the target takes the offered socket, the caller only has to drop the result.
    pub async fn connect_published(
        &self,
        client: SocketAddr,
        service: ServiceId,
        target_port: u16,
        offer: Option<&Offer>,
    ) -> Result<Connection, NetError> {
        let network = self.routes().ingress().ok_or(NetError::Unreachable)?;
        let request = Request {
            offer,
            ..self.external_request(network, client, target_port)
        };
        let _opening = self.external_clients().count_unattached();
        let began = Instant::now();
        let connected = self.connect_service(&request, service).await;
        let count = |_: &NetError| {
            self.monitor()
                .meter(Flow::Refused(service))
                .count_error(began.elapsed())
        };
        self.count_as_external(connected.inspect_err(count)?)
    }

    /// Connects a client outside the cluster to one task of this node, whose port is published on
    /// this node only. The offer is as for [`Self::connect_published`]. A health check has the port 0.
    pub async fn connect_host_port(
        &self,
        client: SocketAddr,
        task: TaskId,
        target_port: u16,
        offer: Option<&Offer>,
    ) -> Result<Connection, NetError> {
        let task = self.local_task(task).ok_or(NetError::Refused)?;
        let first_ip = task.addresses.values().next().copied();
        let ip = first_ip.unwrap_or(Ipv4Addr::LOCALHOST);
        let destination = SocketAddr::new(ip.into(), target_port);

        let entrance = match client.port() {
            0 => Entrance::Private,
            _ => Entrance::PublishedPort,
        };
        let is_temporary = |error| is_full(error) || error == NetError::Refused;
        let connecting = self.retry_while(is_temporary, || {
            let capacity_bytes = local_capacity(self.external_clients().pipe_capacity_bytes());
            connect_to_listener(
                &task,
                entrance,
                client,
                destination,
                capacity_bytes,
                &[],
                offer,
            )
        });
        let connected = connecting.await;
        if connected.is_err() && entrance != Entrance::Private {
            self.count_unaccepted(task.service, target_port);
        }
        self.count_as_external(connected?)
    }

    /// Opens a connection for the requests of an HTTP route. `chosen` is tried first. Many clients share the
    /// connection, so the task sees the gateway of the ingress network as its peer.
    pub async fn connect_http_target(
        &self,
        target: HttpTarget,
        version: HttpVersion,
        chosen: Option<TaskId>,
    ) -> Result<(Connection, Lease), NetError> {
        let (network, gateway) = self
            .routes()
            .ingress_gateway()
            .ok_or(NetError::Unreachable)?;
        let source = SocketAddr::new(gateway.into(), RoutePorts::STANDARD.https);
        let request = Request {
            chosen,
            routed: Some(version),
            follows_http_port: target.follows_http_port,
            ..self.external_request(network, source, target.port)
        };

        let _opening = self.external_clients().count_unattached();
        let (connection, lease) = self.connect_backend(&request, target.service).await?;
        Ok((self.count_as_external(connection)?, lease))
    }

    /// Waits for a sign of life from another node, without a timeout and without involving its tasks.
    ///
    /// The request is a connection to a task that does not exist, which nodes of all versions refuse at once.
    pub async fn probe(&self, node: NodeId) -> Result<(), NetError> {
        let (network, gateway) = self
            .routes()
            .ingress_gateway()
            .ok_or(NetError::Unreachable)?;
        let source = SocketAddr::new(gateway.into(), 0);
        let header = self
            .external_request(network, source, 0)
            .header(NO_TASK, gateway);

        match self.uplink().open(node, header, Bytes::new()).await {
            Ok(_) | Err(NetError::Refused) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// Connects `client`, which is not a task, to an address on one network. For proxies.
    pub async fn connect_on_network(
        &self,
        client: SocketAddr,
        network: NetworkId,
        remote: SocketAddr,
    ) -> Result<Connection, NetError> {
        let IpAddr::V4(ip) = remote.ip().to_canonical() else {
            return Err(NetError::Unreachable);
        };
        let route = self
            .route_on(&self.routes(), network, ip)
            .ok_or(NetError::Unreachable)?;

        let request = self.external_request(network, client, remote.port());
        let mut connection = self.connect_route(route, &request, ip).await?;
        connection.remote = remote;
        self.count_as_external(connection)
    }

    fn external_request(
        &self,
        network: NetworkId,
        source: SocketAddr,
        port: u16,
    ) -> Request<'static> {
        Request {
            network,
            source,
            port,
            capacity_bytes: self.external_clients().pipe_capacity_bytes(),
            first: Bytes::new(),
            offer: None,
            chosen: None,
            routed: None,
            follows_http_port: false,
        }
    }

    fn count_as_external(&self, mut connection: Connection) -> Result<Connection, NetError> {
        connection.attach(self.external_clients())?;
        Ok(connection)
    }
}
