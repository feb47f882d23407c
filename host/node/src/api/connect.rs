//! Opens a raw stream from outside the cluster to a service on a network, like a task on that
//! network would. `minicloud proxy` and `minicloud sql` use it.
//!
//! A worker can do so only on attachable networks, for which it needs nothing but its view.
use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU16, Ordering};

use axum::extract::{Path, Request};
use axum::response::Response;
use minicloud_client::types::ErrorKind;
use minicloud_core::state::{ClusterState, Object, Service};
use minicloud_core::view::NetworkRoute;
use minicloud_net::{Connection, NetError};
use minicloud_node_network::overlay::pump::pump;
use minicloud_node_transport::upgraded_stream::UpgradedStream;
use serde::Deserialize;
use tracing::debug;
use utoipa::IntoParams;

use super::error::ApiError;
use super::extract::Params;
use super::{Context, State, upgrade};

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Target {
    /// A name or an IP address on the network.
    host: String,
    port: u16,
}

#[utoipa::path(
    post,
    path = "/v1/networks/{network}/connect",
    security(("user" = ["deployer"])),
    tag = "networks",
    summary = "Open a raw stream to a service on an attachable network",
    params(("network" = String, Path, description = "Name or id"), Target),
    responses((status = 101, description = "The connection is now the raw stream"), ApiError)
)]
pub(super) async fn connect(
    api: State,
    Path(network): Path<String>,
    Params(target): Params<Target>,
    request: Request,
) -> Result<Response, ApiError> {
    upgrade::check(&request)?;
    let connection = open(&api, &network, &target).await?;
    Ok(pass_through(request, connection))
}

#[utoipa::path(
    post,
    path = "/v1/services/{service}/connect",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Open a raw stream to the HTTP port of a task of a service, on any of its networks; only on a manager",
    params(("service" = String, Path, description = "Name or id")),
    responses((status = 101, description = "The connection is now the raw stream"), ApiError)
)]
pub(super) async fn to_service(
    api: State,
    Path(name): Path<String>,
    request: Request,
) -> Result<Response, ApiError> {
    upgrade::check(&request)?;
    let state = api.read().await?;
    let service = state.find_service(&name)?;
    api.check_owns(&state, Object::service(service))?;
    Ok(pass_through(
        request,
        open_service(&api, &state, service).await?,
    ))
}

/// Connects to the HTTP port of one of its tasks.
pub(super) async fn open_service(
    api: &Context,
    state: &ClusterState,
    service: &Service,
) -> Result<Connection, ApiError> {
    let (name, port) = (&service.spec.name, service.spec.task.http_port);

    let own = state
        .tasks_of_service(service.id)
        .find(|task| state.serves(task) && task.node == Some(api.own_id()));
    let vip = service.spec.networks.iter().find_map(|attachment| {
        let network = attachment.network;
        Some((network, *service.vips.get(&network)?))
    });

    let (switch, client) = (&api.switch, client_address(api));
    let connected = match (vip, own) {
        (Some((network, ip)), _) => {
            let remote = SocketAddr::new(ip.into(), port);
            switch.connect_on_network(client, network, remote).await
        }
        (None, Some(task)) => switch.connect_host_port(client, task.id, port, None).await,
        (None, None) => {
            return Err(ApiError::conflict(format!(
                "service {name} has no address on a network, and no task on this node; add a network with 'minicloud service update --network-add NETWORK {name}'"
            )));
        }
    };

    connected.map_err(|error| {
        let message =
            format!("cannot connect to service {name}: {error}; see 'minicloud service ps {name}'");
        ApiError::new(ErrorKind::Unavailable, message)
    })
}

fn pass_through(request: Request, connection: Connection) -> Response {
    let upgrading = hyper::upgrade::on(request);
    crate::spawn(async move {
        match upgrading.await {
            Ok(upgraded) => {
                let stream = UpgradedStream::new(upgraded);
                pump(Box::new(stream), connection).await;
            }
            Err(error) => {
                debug!(%error, "a client disconnected before its stream was open");
                connection.reset();
            }
        }
    });

    upgrade::response()
}

/// Tries the addresses of the target one after the other. If all fail, returns the last error.
async fn open(api: &Context, network: &str, target: &Target) -> Result<Connection, ApiError> {
    let network = find(api, network)?;
    if api.limits().is_some() {
        let state = api.cluster()?.state();
        let row = state.find_network(&network.id.to_string())?;
        api.check_owns(&state, Object::network(row))?;
    }
    let mut failure = NetError::NameNotFound;
    for ip in resolve(api, &network, &target.host)? {
        let client = client_address(api);
        let remote = SocketAddr::new(ip, target.port);
        match api
            .switch
            .connect_on_network(client, network.id, remote)
            .await
        {
            Ok(connection) => return Ok(connection),
            Err(error) => failure = error,
        }
    }

    let kind = if failure == NetError::Unreachable {
        ErrorKind::NotFound
    } else {
        ErrorKind::Unavailable
    };
    let message = format!(
        "cannot connect to {}:{} on network '{}': {failure}",
        target.host, target.port, network.name
    );
    Err(ApiError::new(kind, message))
}

fn find(api: &Context, name: &str) -> Result<NetworkRoute, ApiError> {
    let routes = api.switch.routes();
    let found = routes
        .networks
        .values()
        .find(|network| network.name == name || network.id.to_string() == name);
    let Some(network) = found else {
        return Err(ApiError::not_found(format!(
            "no such network: {name}; see 'minicloud network ls'"
        )));
    };

    if network.ingress || network.egress {
        return Err(ApiError::invalid(format!(
            "network '{name}' is built in and has no services; use another network"
        )));
    }
    if !network.attachable {
        return Err(ApiError::conflict(format!(
            "network '{name}' is not attachable; create an attachable one with 'minicloud network create --attachable NAME'"
        )));
    }
    Ok((**network).clone())
}

/// Returns the addresses of a name or an IP address.
fn resolve(api: &Context, network: &NetworkRoute, host: &str) -> Result<Vec<IpAddr>, ApiError> {
    if let Ok(ip) = host.parse::<IpAddr>() {
        return Ok(vec![ip]);
    }
    match api.switch.resolve_on(network.id, host) {
        Ok(addresses) => Ok(addresses.into_iter().map(IpAddr::V4).collect()),
        Err(_) => Err(ApiError::not_found(format!(
            "no such service on network '{}': {host}",
            network.name
        ))),
    }
}

/// Returns the address that the task sees as its peer: that of this node, with a different port for
/// each connection.
fn client_address(api: &Context) -> SocketAddr {
    /// The first of the dynamic ports (RFC 6335).
    const FIRST_PORT: u16 = 49_152;
    static NEXT_PORT: AtomicU16 = AtomicU16::new(0);

    let port = NEXT_PORT.fetch_add(1, Ordering::Relaxed) % (u16::MAX - FIRST_PORT);
    SocketAddr::new(api.peers.local().address().ip(), FIRST_PORT + port)
}
