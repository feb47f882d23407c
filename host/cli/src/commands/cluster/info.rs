//! `info`: shows the state of the cluster and of this node.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::Info;
use minicloud_core::spec::{NodeDescription, Role};
use minicloud_node_base::data_dir;

use crate::flags::monitoring;
use crate::flags::{acme, egress, https};
use crate::format::choice::{FORMAT_HELP, Format};
use crate::format::fields::{With, inactive_info};
use crate::format::render::{facts, print_json};
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
pub(crate) struct ShowInfo {
    #[arg(short, long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
}

impl ShowInfo {
    pub(crate) async fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let client = match (connect::client(choice).await, &self.format) {
            (Err(_), Format::Template(template)) if has_no_node(choice) => {
                return template.print_objects(&[inactive_info()]);
            }
            (client, _) => client?,
        };

        let info = client.info().await?;
        match &self.format {
            Format::Template(template) => {
                let extra = description(&client, &info).await;
                let object = info.clone();
                template.print_objects(&[With { object, extra }])?;
            }
            Format::Json => print_json(&info)?,
            Format::Table => say!("{}", text(&info)),
        }
        warn_of_problems(&info);
        Ok(())
    }
}

/// Whether the data directory is without a node. A stopped node still belongs to its cluster.
fn has_no_node(choice: &Choice) -> bool {
    choice.for_running().is_ok_and(|folder| {
        let is_absent = |name| matches!(folder.join(name).try_exists(), Ok(false));
        is_absent(data_dir::NODE) && is_absent(data_dir::STARTING)
    })
}

/// What the cluster knows about the machine of this node. Only a manager can say.
async fn description(client: &Client, info: &Info) -> Option<NodeDescription> {
    if info.role != Role::Manager || info.leader.is_none() {
        return None;
    }
    Some(client.node("self").await.ok()?.description)
}

pub(super) fn warn_of_problems(info: &Info) {
    warn(&info.address_problems);
    warn(&info.connection_problems);
    if info.removed {
        warn(&[Info::REMOVED_WARNING.to_owned()]);
    }
}

fn text(info: &Info) -> String {
    let leader = match &info.leader {
        Some(leader) => format!(
            "{} ({}) at {}, term {}",
            leader.id, leader.hostname, leader.address, leader.term
        ),
        None => "none".to_owned(),
    };

    let manager = |manager: &minicloud_client::types::ManagerSummary| {
        format!(
            "{} ({}) at {}",
            manager.id, manager.hostname, manager.address
        )
    };
    let managers: Vec<String> = info.managers.iter().map(manager).collect();

    let count = |count: Option<usize>| count.map_or_else(String::new, |count| count.to_string());

    facts(&[
        ("Cluster", info.cluster_id.to_string()),
        ("Leader", leader),
        ("Managers", managers.join(", ")),
        (
            "Nodes",
            format!("{}, {} ready", info.nodes, info.nodes_ready),
        ),
        ("Services", count(info.services)),
        ("Tasks running", count(info.tasks_running)),
        ("Default egress", egress::describe(&info.egress)),
        (
            "Route ports",
            info.https.as_ref().map(https::describe).unwrap_or_default(),
        ),
        (
            "Route clients",
            info.https
                .as_ref()
                .and_then(|https| https::describe_clients(&https.clients))
                .unwrap_or_default(),
        ),
        ("ACME", acme::describe(info).unwrap_or_default()),
        (
            "Dashboard host",
            info.monitoring.dashboard_host.clone().unwrap_or_default(),
        ),
        (
            "OTLP endpoint",
            monitoring::describe_otlp(&info.monitoring).unwrap_or_default(),
        ),
        (
            "Access log",
            String::from_iter(info.monitoring.access_log.then_some("on")),
        ),
        (
            "Rebalancing",
            super::update::rebalancing(info).unwrap_or_default(),
        ),
        ("Notifications", info.notify.clone().unwrap_or_default()),
        (
            "This node",
            format!("{} ({}), {}", info.node_id, info.hostname, info.role),
        ),
        ("Address", info.address.to_string()),
        ("Listens on", info.listen_address.to_string()),
        ("Published ports", info.ingress_address.to_string()),
        ("Route problems", info.route_problems.join("; ")),
        ("DNS server", dns(info)),
        ("Metrics", metrics(info)),
        ("Data directory", info.data_dir.display().to_string()),
        ("Process", info.pid.to_string()),
        ("Version", info.version.clone()),
    ])
}

fn metrics(info: &Info) -> String {
    match (info.metrics_address, &info.metrics_problem) {
        (Some(address), _) => format!("http://{address}/metrics"),
        (None, Some(problem)) => {
            format!("waits for its port ({problem}); use --metrics-addr to choose another address")
        }
        (None, None) => String::new(),
    }
}

fn dns(info: &Info) -> String {
    match (info.dns_address, &info.dns_problem) {
        (Some(address), _) => address.to_string(),
        (None, Some(problem)) => {
            format!("off ({problem}); use --dns-addr to choose another address")
        }
        (None, None) => "off".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_that_a_worker_does_not_know_are_left_out() {
        let info: Info = serde_json::from_value(serde_json::json!({
            "node_id": "n5", "hostname": "node2", "role": "worker", "cluster_id": "000000000001", "leader": null,
            "managers": [{"id": "n1", "hostname": "node1", "address": "127.0.0.1:2377", "status": null}],
            "nodes": 2, "nodes_ready": 2, "services": null, "tasks_running": null, "address": "127.0.0.2:2377", "listen_address": "127.0.0.2:2377",
            "ingress_address": "127.0.0.2", "dns_address": null, "data_dir": "/tmp/n2", "pid": 7, "version": "0.1.0",
        }))
        .unwrap();
        let expected = "\
Cluster:          000000000001
Leader:           none
Managers:         n1 (node1) at 127.0.0.1:2377
Nodes:            2, 2 ready
Default egress:   none
This node:        n5 (node2), worker
Address:          127.0.0.2:2377
Listens on:       127.0.0.2:2377
Published ports:  127.0.0.2
DNS server:       off
Data directory:   /tmp/n2
Process:          7
Version:          0.1.0";
        assert_eq!(text(&info), expected);
    }
}
