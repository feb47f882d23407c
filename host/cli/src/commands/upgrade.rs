//! `upgrade`: sends a binary to the cluster, and watches the cluster install it.
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::bail;
use clap::Args;
use minicloud_client::types::{ErrorKind, UpgradeProgress};
use minicloud_client::{Client, ClientError};
use minicloud_core::state::NodeStatus;
use minicloud_core::upgrade::Phase;
use tokio_util::io::ReaderStream;

use crate::format::render::bytes;
use crate::input::program;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::{say, warn};

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The manager that this command asks restarts too, and a failed trial takes two minutes.
const SILENCE_MAX: Duration = Duration::from_secs(5 * 60);
const PIECE_BYTES: usize = 256 << 10;

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud upgrade ./minicloud-0.5.0-linux-x86_64/bin/minicloud
  minicloud upgrade           watch the running upgrade, or show the last one

Each node is drained, restarted and checked, and the leader comes last. If one does not return healthy, all \
go back to the old binary. The cluster continues if this command ends.")]
pub struct Upgrade {
    /// Exit immediately instead of waiting for the end of the upgrade
    #[arg(short, long)]
    detach: bool,
    /// Make the running upgrade go back
    #[arg(long, conflicts_with = "file")]
    abort: bool,
    /// Binary of a newer version
    file: Option<PathBuf>,
}

impl Upgrade {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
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
                warn_of_conflicts(client).await;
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
    let (file, size) = program::open(path)?;

    // A request with a stream cannot be repeated, so this one finds a manager that works.
    client.upgrade_progress().await?;
    eprintln!("Sending {} ({})", path.display(), bytes(size));
    let pieces = ReaderStream::with_capacity(tokio::fs::File::from_std(file), PIECE_BYTES);
    Ok(client.begin_upgrade(pieces).await?)
}

/// The upgrade to 0.5 decides which stack owns an object. It has succeeded even if this request fails.
async fn warn_of_conflicts(client: &Client) {
    for conflict in client.stack_conflicts().await.unwrap_or_default() {
        warn(&[format!(
            "several stacks claim {} '{}'; see 'minicloud user conflicts'",
            conflict.kind, conflict.name
        )]);
    }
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
