//! General information about the cluster and this node, join tokens, and the end of this node.
use std::net::SocketAddr;

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{
    Info, JoinToken, LeaderSummary, Left, ManagerStatus, ManagerSummary, Version,
};
use minicloud_core::monitoring::MonitoringSettings;
use minicloud_core::spec::Egress;
use minicloud_core::state::{ClusterState, NodeStatus, Role};
use minicloud_node_consensus::cluster::{self, Cluster, ProposeError};
use minicloud_node_consensus::limits::PROPOSE_TIMEOUT;
use minicloud_node_consensus::token::Token;
use minicloud_node_monitor::otlp;
use serde::Deserialize;
use tokio::time::timeout;
use tracing::warn;
use utoipa::IntoParams;

use super::error::ApiError;
use super::extract::Params;
use super::{Context, State};
use crate::addresses::CurrentAddresses;
use crate::limits::JOIN_TIMEOUT;
use crate::manager::join::{self, JoinError};
use crate::worker::session::SessionStatus;

const VERSION: &str = env!("CARGO_PKG_VERSION");
const API_VERSION: &str = "1";

#[utoipa::path(
    get,
    path = "/v1/version",
    security(("user" = ["viewer"])),
    tag = "cluster",
    summary = "Show the version of this node and of its API",
    responses((status = 200, body = Version))
)]
pub(super) async fn version() -> Json<Version> {
    Json(Version {
        version: VERSION.to_owned(),
        api_version: API_VERSION.to_owned(),
        os: std::env::consts::OS.to_owned(),
        arch: std::env::consts::ARCH.to_owned(),
    })
}

/// Works without a leader, because users call it when something is wrong.
#[utoipa::path(
    get,
    path = "/v1/info",
    security(("user" = ["viewer"])),
    tag = "cluster",
    summary = "Show this node, and what it knows about the cluster",
    responses((status = 200, body = Info))
)]
pub(super) async fn info(api: State) -> Json<Info> {
    let local = api.peers.local();
    let current = api.addresses.borrow().clone();
    let metrics = api.monitoring.port.lock().clone().transpose();
    let mut info = Info {
        node_id: local.node(),
        hostname: api.hostname.clone(),
        role: local.role(),
        removed: api.session.is_removed(),
        cluster_id: local.cluster(),
        leader: None,
        managers: Vec::new(),
        nodes: 0,
        nodes_ready: 0,
        services: None,
        tasks_running: None,
        volume_copies: None,
        volume_replace_after_ms: None,
        egress: Egress::clone(&api.switch.routes().egress),
        https: None,
        acme_email: None,
        acme_directory: None,
        address: local.address(),
        listen_address: current.addresses.listen,
        ingress_address: current.addresses.ingress,
        address_problems: address_problems(&api, &current),
        dns_address: dns_address(&api, &current),
        dns_problem: api.dns.clone().err(),
        metrics_address: metrics.clone().unwrap_or_default(),
        metrics_problem: metrics.err(),
        monitoring: MonitoringSettings::clone(&api.switch.routes().monitoring),
        notify: None,
        rebalancing: Default::default(),
        route_problems: api.facts.ingress.routes().problems().cloned().collect(),
        connection_problems: api.peers.problems(),
        data_dir: api.data_dir.clone(),
        pid: std::process::id(),
        version: VERSION.to_owned(),
    };

    match api.cluster.get() {
        Some(cluster) => add_cluster_state(&mut info, &cluster).await,
        None => add_view(&mut info, &api),
    }
    if api.limits().is_some() {
        let endpoint = info.monitoring.otlp_endpoint.take();
        info.monitoring.otlp_endpoint = endpoint.as_deref().map(otlp::without_path);
    }
    Json(info)
}

fn address_problems(api: &Context, current: &CurrentAddresses) -> Vec<String> {
    let mut problems = current.problems.clone();
    let is_waiting = matches!(*api.session.status().borrow(), SessionStatus::Waiting(_));
    if current.former.is_some() && is_waiting && !api.session.is_removed() {
        problems.push(
            "this node has a new address, and finds no leader; if the managers have new addresses too, stop it and run 'minicloud start --manager ADDR'"
                .to_owned(),
        );
    }
    problems
}

fn dns_address(api: &Context, current: &CurrentAddresses) -> Option<SocketAddr> {
    let bound = api.dns.clone().ok()??;
    let ip = current.addresses.dns.address().unwrap_or(bound).ip();
    Some(SocketAddr::new(ip, bound.port()))
}

/// Adds what a manager knows about the cluster.
async fn add_cluster_state(info: &mut Info, cluster: &Cluster) {
    let state = cluster.state();
    let managers = cluster.managers().await;
    let leadership = *cluster.leadership().borrow();

    info.leader = leadership.leader.and_then(|leader| {
        let node = state.nodes.get(&leader)?;
        Some(LeaderSummary {
            id: leader,
            hostname: node.hostname.clone(),
            address: node.address,
            term: leadership.term,
        })
    });
    info.managers = managers
        .iter()
        .map(|manager| manager_summary(&state, manager))
        .collect();

    let ready_nodes = state
        .nodes
        .values()
        .filter(|node| node.status == NodeStatus::Ready);
    info.nodes = state.nodes.len();
    info.nodes_ready = ready_nodes.count();

    let services = state.services.values().filter(|service| !service.removing);
    let volumes = state.volume_defaults();
    info.monitoring = MonitoringSettings::clone(&state.monitoring());
    info.notify = state.webhook().map(|webhook| webhook.origin.clone());
    info.rebalancing = state.rebalancing();
    info.volume_copies = Some(volumes.copies);
    info.volume_replace_after_ms = Some(volumes.replace_after_ms);
    info.services = Some(services.count());
    let running_tasks = state.tasks.values().filter(|task| task.is_running());
    info.tasks_running = Some(running_tasks.count());
    info.egress = Egress::clone(&state.egress());
    info.https = state.cluster.as_ref().map(|cluster| cluster.https.clone());
    info.acme_email = state.acme().and_then(|acme| acme.settings.email.clone());
    info.acme_directory = state.acme().map(|acme| acme.settings.directory.clone());
}

fn manager_summary(state: &ClusterState, manager: &cluster::ManagerStatus) -> ManagerSummary {
    let hostname = match state.nodes.get(&manager.node) {
        Some(node) => node.hostname.clone(),
        None => manager.node.to_string(),
    };
    ManagerSummary {
        id: manager.node,
        hostname,
        address: manager.address,
        status: Some(status_of(manager)),
    }
}

pub(super) fn status_of(manager: &cluster::ManagerStatus) -> ManagerStatus {
    if manager.leader {
        ManagerStatus::Leader
    } else if manager.reachable {
        ManagerStatus::Reachable
    } else {
        ManagerStatus::Unreachable
    }
}

/// Adds what a worker knows about the cluster.
fn add_view(info: &mut Info, api: &Context) {
    let view = api.session.view();
    let view = view.borrow();

    let managers = view
        .nodes
        .values()
        .filter(|node| node.role == Role::Manager);
    for manager in managers {
        info.managers.push(ManagerSummary {
            id: manager.id,
            hostname: manager.hostname.clone(),
            address: manager.address,
            status: None,
        });
    }
    info.nodes = view.nodes.len();
    info.nodes_ready = view.nodes.values().filter(|node| node.live).count();
}

#[utoipa::path(
    get,
    path = "/v1/join-token/{role}",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Show the token with which a node can join in a role",
    params(("role" = String, Path, description = "`worker` or `manager`")),
    responses((status = 200, body = JoinToken), ApiError)
)]
pub(super) async fn join_token(
    api: State,
    Path(role): Path<String>,
) -> Result<Json<JoinToken>, ApiError> {
    let role = parse_role(&role)?;
    let token = api.cluster()?.join_token(role).await?;
    api.record("join-token", &role.to_string()).await;
    Ok(Json(with_address(&api, role, &token)))
}

#[utoipa::path(
    post,
    path = "/v1/join-token/{role}/rotate",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Replace the token of a role; existing nodes are not affected",
    params(("role" = String, Path, description = "`worker` or `manager`")),
    responses((status = 200, body = JoinToken), ApiError)
)]
pub(super) async fn rotate_join_token(
    api: State,
    Path(role): Path<String>,
) -> Result<Json<JoinToken>, ApiError> {
    let role = parse_role(&role)?;
    let token = api.cluster()?.rotate_join_token(role).await?;
    api.record("join-token --rotate", &role.to_string()).await;
    Ok(Json(with_address(&api, role, &token)))
}

fn with_address(api: &Context, role: Role, token: &Token) -> JoinToken {
    JoinToken {
        role,
        token: token.to_string(),
        address: api.peers.local().address(),
    }
}

fn parse_role(text: &str) -> Result<Role, ApiError> {
    match text {
        "manager" => Ok(Role::Manager),
        "worker" => Ok(Role::Worker),
        other => Err(ApiError::invalid(format!(
            "invalid role '{other}': use worker or manager"
        ))),
    }
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct Force {
    /// Whether to execute the request even if it would otherwise be rejected.
    #[serde(default)]
    pub force: bool,
}

/// Leaves the cluster and stops the node. The files in its data directory remain; the caller
/// removes them.
#[utoipa::path(
    post,
    path = "/v1/leave",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Leave the cluster and stop this node",
    params(Force),
    responses((status = 200, body = Left), ApiError)
)]
pub(super) async fn leave(
    api: State,
    Params(Force { force }): Params<Force>,
) -> Result<Json<Left>, ApiError> {
    let mut warnings = Vec::new();
    if let Some(cluster) = api.cluster.get()
        && !was_demoted(&api).await
    {
        // If this node became a manager only recently, it might not vote yet. Then another manager
        // does, and this node is not the last one.
        let voters = cluster.voters();
        let is_last = voters.iter().all(|voter| *voter == api.own_id());
        if !force {
            return Err(ApiError::conflict(cannot_leave(&api, is_last)));
        }
        if !is_last {
            api.record("leave", &api.hostname).await;
            warnings.extend(demote_self(&api, &cluster).await);
        }
    }

    api.stop.cancel();
    Ok(Json(Left { warnings }))
}

/// Whether this node was demoted or removed a moment ago and has not noticed it yet. Only the other
/// managers know this: the certificate that they would give this node contains its current role.
async fn was_demoted(api: &Context) -> bool {
    match timeout(JOIN_TIMEOUT, join::renew_at_any(&api.peers)).await {
        Ok(Ok(renewed)) => renewed.role() == Role::Worker,
        Ok(Err(error)) => matches!(error, JoinError::Refused(_)),
        Err(_) => false,
    }
}

/// The error message for a manager that leaves without `--force`.
fn cannot_leave(api: &Context, is_last: bool) -> String {
    if is_last {
        return "this node is the last manager, and the cluster ends when it leaves; to leave anyway, use --force"
            .to_owned();
    }
    let own = api.own_id();
    format!(
        "this node is a manager; demote it first with 'minicloud node demote {own}', or use --force"
    )
}

/// Demotes this node before it leaves. The node leaves even if that fails, but the cluster then
/// still counts its vote. In this case, returns a warning.
async fn demote_self(api: &Context, cluster: &Cluster) -> Option<String> {
    let demoted = timeout(PROPOSE_TIMEOUT, cluster.demote(api.own_id())).await;
    let consequence = match &demoted {
        Ok(Ok(_)) => return None,
        Ok(Err(ProposeError::Rejected(_))) => {
            "the other managers have no majority, so the cluster accepts no changes"
        }
        Ok(Err(_)) | Err(_) => {
            "the other managers did not confirm that this node leaves, so the cluster may accept no changes"
        }
    };
    warn!(?demoted, "leaving the cluster without a demotion");

    Some(format!(
        "{consequence}; start the missing managers, or run 'minicloud recover --force-new-cluster' on a remaining one"
    ))
}

/// Stops the node gracefully. The response is sent before the node has stopped.
#[utoipa::path(
    post,
    path = "/v1/stop",
    security(("user" = ["administrator"])),
    tag = "cluster",
    summary = "Stop this node gracefully",
    responses((status = 200, body = ()))
)]
pub(super) async fn stop(api: State) -> Json<()> {
    if api.user().is_some() {
        api.record("stop", &api.hostname).await;
    }
    api.stop.cancel();
    Json(())
}
