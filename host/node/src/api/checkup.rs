//! `minicloud doctor`: collects the checks of all nodes, and compares their clocks and versions.
//!
//! It needs no leader, because users call it when something is wrong.
use axum::Json;
use futures::future::join_all;
use minicloud_client::types::{Checkup, Finding, Severity};
use minicloud_core::state::Node;

use super::error::ApiError;
use super::{Context, State};
use crate::worker::checkup::{ask, compare_clocks};

#[utoipa::path(
    get,
    path = "/v1/checkup",
    security(("user" = ["administrator"])),
    operation_id = "checkup",
    tag = "cluster",
    summary = "Check the network, the clocks, the limits, the disks and the versions of the nodes",
    responses((status = 200, body = Checkup), ApiError)
)]
pub(super) async fn run(api: State) -> Result<Json<Checkup>, ApiError> {
    let state = api.cluster.get().map(|cluster| cluster.state());
    let state = state.unwrap_or_default();

    let others = state.nodes.values().filter(|node| node.id != api.own_id());
    let others = join_all(others.map(|node| of_other(&api, node)));
    let (mut checkup, others) = tokio::join!(api.checks.run(), others);
    checkup.findings.extend(others.into_iter().flatten());
    checkup.now_ms = api.clock.now();
    Ok(Json(checkup))
}

async fn of_other(api: &Context, node: &Node) -> Vec<Finding> {
    let own_version = env!("CARGO_PKG_VERSION");
    let mut findings = Vec::new();

    match ask(&api.peers, node.id).await {
        Ok((checkup, round_trip)) => {
            let now = api.clock.now() - round_trip / 2;
            findings.push(compare_clocks(checkup.now_ms, now, &api.hostname));
            findings.extend(checkup.findings);
        }
        Err(error) => findings.push(Finding::new(
            "node",
            Severity::Problem,
            format!(
                "it does not answer {}: {error}; run 'minicloud doctor' on its machine",
                api.hostname
            ),
        )),
    }

    let version = &node.description.version;
    findings.push(if version == own_version {
        Finding::new("version", Severity::Ok, version)
    } else {
        let other = &api.hostname;
        let message =
            format!("it runs {version}, and {other} runs {own_version}; upgrade the older one");
        Finding::new("version", Severity::Warning, message)
    });

    for finding in &mut findings {
        finding.node.clone_from(&node.hostname);
    }
    findings
}
