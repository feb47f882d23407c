//! `minicloud why` and `minicloud forecast`.
use std::collections::BTreeSet;
use std::time::Duration;

use axum::Json;
use minicloud_client::types::{Explanation, Forecast, ForecastQuery, Problem, WhyQuery};
use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, NodeStatus, Object};
use minicloud_node_monitor::forecast::Forecaster;
use minicloud_node_monitor::limits::{FORECAST_NODES_MAX, LOAD_AGE_MAX};

use super::super::error::ApiError;
use super::super::extract::Params;
use super::super::{Context, State, node};
use crate::manager::monitor::{calculate, situation};

#[utoipa::path(
    get,
    path = "/v1/problems",
    security(("user" = ["viewer"])),
    tag = "monitoring",
    summary = "List what is wrong in the cluster, the worst first",
    responses((status = 200, body = Vec<Problem>), ApiError)
)]
pub(crate) async fn problems(api: State) -> Result<Json<Vec<Problem>>, ApiError> {
    let situation =
        situation::current(&api.monitoring.monitor, &api.cluster()?, LOAD_AGE_MAX).await;
    Ok(Json(calculate(move || situation.problems()).await))
}

#[utoipa::path(
    get,
    path = "/v1/why",
    security(("user" = ["viewer"])),
    tag = "monitoring",
    summary = "Explain the state of each service, task, node, volume or route with a name",
    params(WhyQuery),
    responses((status = 200, body = Vec<Explanation>), ApiError)
)]
pub(crate) async fn why(
    api: State,
    Params(query): Params<WhyQuery>,
) -> Result<Json<Vec<Explanation>>, ApiError> {
    if query.name.is_empty() {
        return Err(ApiError::invalid(
            "the name is empty: name a service, task, node, volume or route",
        ));
    }
    let (monitor, cluster) = (&api.monitoring.monitor, api.cluster()?);
    let mut situation = situation::current(monitor, &cluster, LOAD_AGE_MAX).await;
    // `compose up` asks for the ports of a task right after its start.
    if situation.is_outdated_for(&query.name) {
        situation = situation::current(monitor, &cluster, Duration::ZERO).await;
    }
    let state = situation.state.clone();
    let mut explanations = calculate(move || situation.explain(&query.name)).await?;

    for explanation in &mut explanations {
        explanation.failed_task.take_if(|task| {
            let service = state
                .tasks
                .get(&*task)
                .and_then(|task| state.services.get(&task.service));
            service.is_none_or(|service| !api.owns(&state, Object::service(service)))
        });
    }
    Ok(Json(explanations))
}

#[utoipa::path(
    get,
    path = "/v1/forecast",
    security(("user" = ["viewer"])),
    tag = "monitoring",
    summary = "Predict what the loss or the drain of nodes would cause",
    params(ForecastQuery),
    responses((status = 200, body = Vec<Forecast>), ApiError)
)]
pub(crate) async fn forecast(
    api: State,
    Params(query): Params<ForecastQuery>,
) -> Result<Json<Vec<Forecast>>, ApiError> {
    let turn = api.monitoring.forecasts.clone().lock_owned().await;
    let state = api.read().await?;
    let losses = losses(&api, &state, &query.nodes)?;

    let (voters, now) = (api.cluster()?.voters(), api.clock.now());
    let forecasts = calculate(move || {
        let (_turn, forecaster) = (turn, Forecaster::new(state, voters, now));
        let predict = if query.drain {
            Forecaster::drained
        } else {
            Forecaster::without
        };
        losses
            .iter()
            .map(|nodes| predict(&forecaster, nodes))
            .collect()
    });
    Ok(Json(forecasts.await))
}

fn losses(
    api: &Context,
    state: &ClusterState,
    names: &str,
) -> Result<Vec<BTreeSet<NodeId>>, ApiError> {
    if !names.is_empty() {
        let nodes = names.split(',').map(|name| {
            let node = node::find(api, state, name)?;
            if node.status == NodeStatus::Down {
                return Err(ApiError::conflict(format!(
                    "node {} is down already; 'minicloud why' shows the result",
                    node.hostname
                )));
            }
            Ok(node.id)
        });
        return Ok(vec![nodes.collect::<Result<_, _>>()?]);
    }

    let mut nodes = Vec::from_iter(
        state
            .nodes
            .values()
            .filter(|node| node.status != NodeStatus::Down),
    );
    if nodes.len() > FORECAST_NODES_MAX {
        return Err(ApiError::invalid(format!(
            "the cluster has more than {FORECAST_NODES_MAX} nodes; name those whose loss you want to see"
        )));
    }
    nodes.sort_by_key(|node| &node.hostname);
    Ok(nodes
        .into_iter()
        .map(|node| BTreeSet::from([node.id]))
        .collect())
}
