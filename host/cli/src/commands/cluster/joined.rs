//! The end of `join`: checks that the new node works in its role.
use std::time::{Duration, Instant};

use anyhow::bail;
use minicloud_client::Client;
use minicloud_client::types::{Info, ManagerStatus, Severity};
use minicloud_core::state::Role;

const WORKS_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Returns the description of the node when it has the log as a manager, or its first view as a worker.
pub(super) async fn wait_until_it_works(client: &Client) -> anyhow::Result<Info> {
    let deadline = Instant::now() + WORKS_TIMEOUT;
    loop {
        let info = client.info().await?;
        if works(&info) {
            return Ok(info);
        }
        if Instant::now() > deadline {
            bail!(explain(client, &info).await);
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn works(info: &Info) -> bool {
    if info.role == Role::Worker {
        return info.nodes > 0;
    }
    let own = info.managers.iter().find(|own| own.id == info.node_id);
    own.is_some_and(|own| own.status != Some(ManagerStatus::Unreachable))
}

async fn explain(client: &Client, info: &Info) -> String {
    let findings = client.checkup().await.unwrap_or_default().findings;
    let problem = findings.into_iter().find(|finding| {
        finding.check == "network"
            && finding.severity == Severity::Problem
            && finding.node == info.hostname
    });
    let cause = match problem {
        Some(problem) => problem.message,
        None => format!(
            "the managers do not reach it at {}; let UDP through to that address, or choose another one with --advertise-addr",
            info.address
        ),
    };
    format!(
        "the cluster lists this node as {}, but it does not work as a {}: {cause}; to start again, run 'minicloud leave --force', and remove the entry on a manager",
        info.node_id, info.role
    )
}

/// A machine that was installed again has left its old entry, which still counts for the quorum.
pub(super) fn predecessor_warnings(info: &Info) -> Vec<String> {
    let managers = info.managers.iter();
    let old = managers.filter(|old| old.id != info.node_id && old.address == info.address);
    old.map(|old| {
        format!(
            "the manager {0} had this address, and still counts for the quorum; if it is gone, run 'minicloud node demote {0}' and 'minicloud node rm {0}'",
            old.id
        )
    })
    .collect()
}
