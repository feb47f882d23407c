//! What `node add` checks in the cluster, before and after the server joins.
use std::net::{IpAddr, SocketAddr};
use std::time::{Duration, Instant};

use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::{Info, ManagerStatus, NodeSummary, Severity};
use minicloud_core::state::{NodeStatus, Role};

const READY_TIMEOUT: Duration = Duration::from_secs(20);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) fn works(node: &NodeSummary) -> bool {
    let answers = matches!(
        node.manager_status,
        Some(ManagerStatus::Leader | ManagerStatus::Reachable)
    );
    node.status == NodeStatus::Ready && (node.role == Role::Worker || answers)
}

/// Looks for the entries that a server had before it was installed again. That of a manager counts for the quorum,
/// so it must go first.
pub(super) fn predecessors(
    nodes: &[NodeSummary],
    hostname: &str,
    ips: &[IpAddr],
) -> anyhow::Result<()> {
    for old in nodes.iter().filter(|node| !works(node)) {
        if !old.hostname.eq_ignore_ascii_case(hostname) && !ips.contains(&old.address.ip()) {
            continue;
        }

        let (id, name) = (old.id, &old.hostname);
        if old.role == Role::Manager {
            bail!(
                "the cluster still has the manager {name} ({id}) at {}, which does not answer; if this server replaces it, run 'minicloud node demote {id}' and 'minicloud node rm {id}', and try again; otherwise choose another --hostname",
                old.address
            );
        }
        eprintln!(
            "warning: the cluster still has the worker {name} ({id}); if this server replaces it, run 'minicloud node rm {id}'"
        );
    }
    Ok(())
}

/// Fails unless the node is ready, and exchanges packets with all managers that work.
pub(super) async fn node_works(client: &Client, new: &Info) -> anyhow::Result<()> {
    let deadline = Instant::now() + READY_TIMEOUT;
    let (nodes, is_ready) = loop {
        let nodes = client.nodes().await?;
        let is_ready = nodes.iter().any(|own| own.id == new.node_id && works(own));
        if is_ready || Instant::now() > deadline {
            break (nodes, is_ready);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    };

    // A busy machine can miss one probe.
    let mut problems = network_problems(client, &nodes, new).await?;
    if !problems.is_empty() {
        problems = network_problems(client, &nodes, new).await?;
    }
    for (role, problem) in problems {
        if role == Role::Manager {
            bail!("{problem}; if the node is behind NAT, choose its address with --advertise-addr");
        }
        eprintln!("warning: {problem}");
    }

    if !is_ready {
        bail!(
            "the node at {} does not become ready as a {}; see 'journalctl -u minicloud' there",
            new.address,
            new.role
        );
    }
    Ok(())
}

/// Returns the problems between the new node and another one that works, with the role of the other one.
async fn network_problems(
    client: &Client,
    nodes: &[NodeSummary],
    new: &Info,
) -> anyhow::Result<Vec<(Role, String)>> {
    let mut findings = client.checkup().await?.findings;
    findings.retain(|finding| finding.check == "network" && finding.severity == Severity::Problem);

    let mut problems = Vec::new();
    for other in nodes
        .iter()
        .filter(|own| own.id != new.node_id && works(own))
    {
        for (from, to) in [
            (&other.hostname, new.address),
            (&new.hostname, other.address),
        ] {
            let mut reported = findings.iter().filter(|finding| finding.node == *from);
            if let Some(finding) = reported.find(|finding| mentions(&finding.message, to)) {
                let problem = format!("{from} reports that {}", finding.message);
                problems.push((other.role, problem));
            }
        }
    }
    Ok(problems)
}

fn mentions(message: &str, address: SocketAddr) -> bool {
    let mut words = message.split([' ', ',', ';']);
    words.any(|word| word.trim_end_matches(':').parse() == Ok(address))
}
