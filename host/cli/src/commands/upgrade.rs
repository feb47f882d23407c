//! `upgrade`: sends a binary to the cluster, and watches the cluster install it.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{bail, ensure};
use clap::Args;
use futures::{StreamExt, stream};
use minicloud_client::types::{ErrorKind, UpgradeProgress};
use minicloud_client::{Client, ClientError};
use minicloud_core::state::NodeStatus;
use minicloud_core::units::format_size;
use minicloud_core::upgrade::Phase;
use minicloud_node_base::program_bundle;
use tokio_util::io::ReaderStream;

use crate::input::program::Source;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::say;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The manager that this command asks restarts too, and a failed trial takes two minutes.
const SILENCE_MAX: Duration = Duration::from_secs(5 * 60);
const PIECE_BYTES: usize = 256 << 10;

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud upgrade ./minicloud-0.5.0-linux-x86_64/bin/minicloud
  minicloud upgrade ./release   each node gets the binary for its machine
  minicloud upgrade             watch the running upgrade, or show the last one

Each node is drained, restarted and checked, and the leader comes last. If one does not return healthy, all \
go back to the old binary. The cluster continues if this command ends.")]
pub(super) struct Upgrade {
    /// Exit immediately instead of waiting for the end of the upgrade
    #[arg(short, long)]
    detach: bool,
    /// Make the running upgrade go back
    #[arg(long, conflicts_with = "file")]
    abort: bool,
    /// Binary of a newer version, or the folder or URL of its release
    file: Option<PathBuf>,
}

impl Upgrade {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        if let Some(path) = &self.file {
            let begun = begin(client, path).await?;
            say!("Upgrading to {}", begun.version);
        } else if self.abort {
            client.abort_upgrade().await?;
        } else if client.upgrade_progress().await?.is_none() {
            bail!("this cluster has had no upgrade; begin one with 'minicloud upgrade FILE'");
        }
        if self.detach {
            return Ok(());
        }

        let end = tokio::select! {
            end = watch(client) => end?,
            () = interrupted() => return Err(Interrupted::upgrade().into()),
        };
        match (end.failure, end.version) {
            (None, version) => {
                say!("All nodes run {version}.");
            }
            (Some(failure), version) => {
                let state = state_after_going_back(client).await;
                let outcome = format!("upgrade to {version} has gone back, and {state}");
                if !self.abort {
                    bail!("the {outcome}: {failure}");
                }
                say!("The {outcome}.");
            }
        }
        Ok(())
    }
}

async fn begin(client: &Client, path: &Path) -> anyhow::Result<UpgradeProgress> {
    let source = Source::new(path)?;
    let mut binaries = Vec::new();
    for (arch, node) in architectures(client).await? {
        binaries.push((source.binary_for(&node, &arch)?, arch));
    }

    // A script may serve all machines.
    if matches!(source, Source::File(_)) {
        binaries.truncate(1);
    }
    let sizes = binaries
        .iter()
        .map(|(binary, arch)| (arch.as_str(), binary.bytes));
    let header = match binaries.len() {
        1 => String::new(),
        _ => program_bundle::header(sizes.clone()),
    };
    let size = sizes.map(|(_, bytes)| bytes).sum();

    // A request with a stream cannot be repeated, so this one finds a manager that works.
    client.upgrade_progress().await?;
    eprintln!("Sending {} ({})", path.display(), format_size(size));
    let pieces = stream::iter(binaries).flat_map(|(binary, _)| {
        ReaderStream::with_capacity(tokio::fs::File::from_std(binary.file), PIECE_BYTES)
    });
    let header = stream::iter([Ok(header.into())]);
    Ok(client.begin_upgrade(header.chain(pieces)).await?)
}

/// Returns each architecture in the cluster, with the name of a node that has it.
async fn architectures(client: &Client) -> anyhow::Result<BTreeMap<String, String>> {
    let mut found = BTreeMap::new();
    for node in client.nodes().await? {
        let arch = client.node(&node.id.to_string()).await?.description.arch;
        if !arch.is_empty() {
            found.entry(arch).or_insert(node.hostname);
        }
    }
    ensure!(
        !found.is_empty(),
        "no node has reported its machine yet; try again"
    );
    Ok(found)
}

/// An upgrade that goes back does not wait for ever for a node whose trial has failed.
async fn state_after_going_back(client: &Client) -> String {
    let mut nodes = client.nodes().await.unwrap_or_default();
    nodes.retain(|node| node.status == NodeStatus::Down);
    if nodes.is_empty() {
        return "all nodes run their old version".to_owned();
    }

    let names = Vec::from_iter(nodes.into_iter().map(|node| node.hostname)).join(", ");
    format!("all nodes run their old version except {names}, which you must start again")
}

/// Prints each change, and returns when the upgrade has ended.
async fn watch(client: &Client) -> anyhow::Result<UpgradeProgress> {
    let (mut shown, mut answered) = (UpgradeProgress::default(), Instant::now());
    loop {
        match client.upgrade_progress().await {
            Ok(Some(progress)) if progress.phase.has_ended() => return Ok(progress),
            Ok(Some(progress)) => {
                print_change(&shown, &progress)?;
                (shown, answered) = (progress, Instant::now());
            }
            Ok(None) => bail!("the cluster no longer knows the upgrade; see 'minicloud node ls'"),
            Err(error) if is_temporary(&error) && answered.elapsed() < SILENCE_MAX => {}
            Err(error) => return Err(error.into()),
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn is_temporary(error: &ClientError) -> bool {
    matches!(error.kind(), None | Some(ErrorKind::Unavailable))
}

fn print_change(old: &UpgradeProgress, new: &UpgradeProgress) -> anyhow::Result<()> {
    for node in new.passed.iter().filter(|node| !old.passed.contains(node)) {
        say!("{node} runs {}", new.version);
    }
    if new.phase == Phase::Returning && old.phase != Phase::Returning {
        say!("Going back: {}", new.failure.as_deref().unwrap_or_default());
    }
    if new.activity != old.activity && !new.activity.is_empty() {
        say!("{}/{}: {}", new.passed.len(), new.nodes, new.activity);
    }
    Ok(())
}
