//! Gathers what the diagnosis needs.
use std::time::Duration;

use minicloud_core::id::NodeId;
use minicloud_core::state::{ClusterState, NodeStatus};
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_monitor::diagnosis::Situation;
use minicloud_node_monitor::load::Load;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use tokio::time::timeout;

use super::asker::can_answer;
use super::{Monitor, calculate, collector};
use crate::manager::certificates::status::certificate_problem;
use crate::manager::progress::desired_tasks;

/// The measurements in the result can be up to `age_max` old.
pub(crate) async fn current(monitor: &Monitor, cluster: &Cluster, age_max: Duration) -> Situation {
    let load = collector::load(monitor, &cluster.state(), age_max).await;
    let missing_managers = missing_managers(cluster, &load).await;
    let (state, now) = (cluster.state(), monitor.clock.now());
    let webhook_problem = monitor.webhook_problem.lock().clone();

    calculate(move || {
        let services = state.services.values();
        let desired = services
            .map(|service| (service.id, desired_tasks(&state, service)))
            .collect();
        let hosts = state.route_hosts().into_iter();
        let uncertified = hosts
            .filter_map(|host| Some((host.to_owned(), certificate_problem(&state, host, now)?)));
        let uncertified = uncertified.collect();
        Situation {
            state,
            now,
            load,
            missing_managers,
            desired,
            uncertified,
            webhook_problem,
        }
    })
    .await
}

/// Without a leader, nobody marks a node down. So the answers of the managers count, and a read confirms the result.
async fn missing_managers(cluster: &Cluster, load: &Load) -> Vec<NodeId> {
    let (state, mut silent) = (cluster.state(), cluster.voters());
    let voters = silent.len();
    silent.retain(|id| is_silent(&state, load, *id));

    if 2 * silent.len() < voters
        || matches!(timeout(QUERY_TIMEOUT, cluster.read()).await, Ok(Ok(_)))
    {
        silent.clear();
    }
    silent
}

fn is_silent(state: &ClusterState, load: &Load, id: NodeId) -> bool {
    state.nodes.get(&id).is_none_or(|node| {
        node.status == NodeStatus::Down || (can_answer(node) && !load.nodes.contains_key(&id))
    })
}
