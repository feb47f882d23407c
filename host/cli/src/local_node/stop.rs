//! Stops the process of a node, and waits for its end.
use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, bail};
use minicloud_client::Client;
use minicloud_node_base::data_dir::LOG_FILE;
use tokio::time::timeout;

use super::data_dir;
use crate::runtime::block_on;

/// Longest wait for a node to stop gracefully.
const STOP_TIMEOUT: Duration = Duration::from_secs(30);
/// Interval between checks whether the process of the node has ended.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Longest wait for a killed process to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);
/// Longest wait for a running node to answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// Stops the node gracefully, and waits until its process has ended.
pub(crate) fn stop_node(folder: &Path, pid: rustix::process::Pid) -> anyhow::Result<()> {
    if let Err(error) = block_on(async { Client::connect_data_dir(folder).await?.stop().await }) {
        // SIGTERM has the same effect, and works even if the API does not answer.
        rustix::process::kill_process(pid, rustix::process::Signal::TERM).with_context(|| {
            format!(
                "{error:#}; cannot send SIGTERM to process {}",
                pid.as_raw_nonzero()
            )
        })?;
    }
    wait_for_end(pid, folder)
}

/// Waits until the process of the node in `folder` has ended.
pub(crate) fn wait_for_end(pid: rustix::process::Pid, folder: &Path) -> anyhow::Result<()> {
    let deadline = Instant::now() + STOP_TIMEOUT;
    while data_dir::lives(pid) {
        if Instant::now() > deadline {
            bail!(
                "process {pid} has not ended after {} s; see its log: {}",
                STOP_TIMEOUT.as_secs(),
                folder.join(LOG_FILE).display(),
                pid = pid.as_raw_nonzero()
            );
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    data_dir::unregister(folder);
    Ok(())
}

/// Whether a node runs in `folder`. A node that does not answer may have been killed a moment ago,
/// so its process gets time to end.
pub(crate) fn is_running(folder: &Path) -> bool {
    let info = async || Client::connect_data_dir(folder).await?.info().await;
    let answers = || {
        block_on(async {
            timeout(ANSWER_TIMEOUT, info())
                .await?
                .map_err(anyhow::Error::from)
        })
        .is_ok()
    };

    let deadline = Instant::now() + KILL_TIMEOUT;
    while data_dir::process_lives(folder) {
        if answers() || Instant::now() > deadline {
            return true;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    false
}
