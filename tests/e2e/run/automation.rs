//! Services that sleep, autoscale, run on a schedule, move to empty nodes, and watch their updates.
mod autoscale;
mod backup;
mod node;
mod rebalance;
mod schedule;
mod sleep;
mod update;

use crate::support::Node;

/// Returns the past events of a service with this action, as their details.
fn events(node: &Node, service: &str, action: &str) -> Vec<String> {
    let lines = node.ok("events --since 1h --until 0s --format json");
    let events = lines
        .lines()
        .map(|line| serde_json::from_str::<serde_json::Value>(line).unwrap());
    let own = events.filter(|event| event["service"] == service && event["action"] == action);
    own.map(|event| event["detail"].as_str().unwrap().to_owned())
        .collect()
}
