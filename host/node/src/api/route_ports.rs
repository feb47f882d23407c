//! Asks the nodes which ports they have opened for routes. The state has only the ports that they should open.
use std::collections::BTreeMap;

use minicloud_core::id::{Index, NodeId};
use minicloud_core::spec::{Protocol, RoutePorts, ServiceSpec};
use minicloud_core::state::ClusterState;
use minicloud_node_network::ingress::RouteStatus;
use tokio::time::{Instant, sleep};

use super::Context;
use super::error::ApiError;
use super::task::node_name;
use super::usage::{Query, QueryAnswer};
use crate::limits::{HTTPS_SETTINGS_POLL_INTERVAL, HTTPS_SETTINGS_WAIT};

/// Refuses a published port that would take all routes away from an unprivileged node.
pub(super) async fn check_fallback(
    api: &Context,
    state: &ClusterState,
    spec: &ServiceSpec,
) -> Result<(), ApiError> {
    let number = RoutePorts::UNPRIVILEGED.https;
    if !spec
        .ports
        .iter()
        .any(|port| port.published == number && port.protocol == Protocol::Tcp)
    {
        return Ok(());
    }

    let others = state
        .services
        .values()
        .filter(|other| !other.removing && other.spec.name != spec.name);
    let mut specs = others.map(|other| &*other.spec).chain([spec]);
    let Some(routed) = specs.find(|spec| !spec.routes.is_empty()) else {
        return Ok(());
    };

    for (node, status) in statuses(api, state).await {
        if status.has_https_fallback {
            return Err(ApiError::conflict(format!(
                "the routes of service '{}' use port {number}/tcp on {}; publish another port, or move the routes with 'minicloud update --https-port PORT'",
                routed.name,
                node_name(state, Some(node)).unwrap_or_default()
            )));
        }
    }
    Ok(())
}

/// Waits until the nodes have the settings that were written at `index`, and returns their problems.
pub(super) async fn warnings_after(
    api: &Context,
    state: &ClusterState,
    index: Index,
) -> Vec<String> {
    if state.route_hosts().is_empty() {
        return Vec::new();
    }

    let deadline = Instant::now() + HTTPS_SETTINGS_WAIT;
    loop {
        let statuses = statuses(api, state).await;
        if statuses.values().all(|status| status.index >= index) || Instant::now() >= deadline {
            return node_warnings(state, &statuses);
        }
        sleep(HTTPS_SETTINGS_POLL_INTERVAL).await;
    }
}

/// Returns the port for HTTPS of this node, or else of another one that answers for routes.
pub(super) async fn https_port(api: &Context, state: &ClusterState) -> Option<u16> {
    let statuses = statuses(api, state).await;
    let mut own_first = statuses
        .get(&api.own_id())
        .into_iter()
        .chain(statuses.values());
    own_first.find_map(|status| status.https_port)
}

pub(super) fn queries(state: &ClusterState, hosts: Vec<String>) -> BTreeMap<NodeId, Query> {
    let query = Query::Routes { hosts };
    let nodes = state
        .nodes
        .values()
        .filter(|node| node.is_ready() && state.answers_routes(node));
    nodes.map(|node| (node.id, query.clone())).collect()
}

/// Nodes with the same problem share one line.
pub(super) fn node_warnings(
    state: &ClusterState,
    statuses: &BTreeMap<NodeId, RouteStatus>,
) -> Vec<String> {
    if statuses.is_empty() {
        return vec![
            "no node answers for routes; label one, or run 'minicloud update --route-nodes all'"
                .to_owned(),
        ];
    }

    let mut nodes_by_line: BTreeMap<&String, Vec<String>> = BTreeMap::new();
    for (node, status) in statuses {
        for line in status.problems() {
            nodes_by_line
                .entry(line)
                .or_default()
                .extend(node_name(state, Some(*node)));
        }
    }

    let lines = nodes_by_line.into_iter();
    lines
        .map(|(line, nodes)| format!("on {}, {line}", nodes.join(", ")))
        .collect()
}

async fn statuses(api: &Context, state: &ClusterState) -> BTreeMap<NodeId, RouteStatus> {
    let mut statuses = BTreeMap::new();
    for (node, answer) in api.ask(queries(state, Vec::new())).await {
        if let QueryAnswer::Routes { status, .. } = answer {
            statuses.insert(node, status);
        }
    }
    statuses
}
