//! The node as a service of systemd: how it gets its request, reports that it is ready, and feeds the watchdog.
//!
//! `systemctl start` passes no arguments and returns no message. So `init`, `join` and `start` put their
//! request into the data directory, and find the error there. Without a request, the existing node starts.
use std::fs;
use std::path::Path;

use anyhow::Context;
use minicloud_node::node::Start;
use minicloud_node::node::data_dir::NODE;
use sd_notify::NotifyState;

use crate::log::{LOG, LogMode};
use crate::log_file::{self, LOG_FILE};
use crate::process::{DaemonRequest, serve, stdout};

/// Name of the hidden subcommand in the unit. Its argument is the data directory.
pub const SERVICE_SUBCOMMAND: &str = "service-node";
/// This file in a data directory says that the service runs the node.
pub const SERVICE_MARKER: &str = "systemd";
/// A [`DaemonRequest`] as JSON, for one start of the service.
pub const SERVICE_REQUEST: &str = "start-request";
pub const SERVICE_ERROR: &str = "start-error";

/// A start that a user has asked for has failed, or there is no node. systemd must not repeat it.
#[derive(Debug)]
pub struct RequestFailed;

/// Runs the hidden subcommand [`SERVICE_SUBCOMMAND`].
pub fn service(data_dir: &Path) -> anyhow::Result<Result<(), RequestFailed>> {
    // The request can contain a join token.
    let text = fs::read(data_dir.join(SERVICE_REQUEST)).ok();
    let _ = fs::remove_file(data_dir.join(SERVICE_REQUEST));

    let mut is_ready = false;
    let result = run(data_dir, text.as_deref(), || {
        is_ready = true;
        let _ = sd_notify::notify(&[NotifyState::Ready]);
    });

    let Err(error) = result else {
        return Ok(Ok(()));
    };
    tracing::error!("{error:#}");
    LOG.drain();
    if is_ready || (text.is_none() && data_dir.join(NODE).exists()) {
        return Err(error);
    }
    let _ = fs::write(data_dir.join(SERVICE_ERROR), format!("{error:#}"));
    Ok(Err(RequestFailed))
}

fn run(data_dir: &Path, request: Option<&[u8]>, ready: impl FnOnce()) -> anyhow::Result<()> {
    let log = log_file::open(&data_dir.join(LOG_FILE));
    let log = log.with_context(|| format!("cannot open the log in {}", data_dir.display()))?;
    rustix::stdio::dup2_stderr(log)?;

    let mut request = match request {
        Some(text) => serde_json::from_slice(text).context("the request to start is damaged")?,
        None => DaemonRequest::new(data_dir, Start::Open),
    };
    data_dir.clone_into(&mut request.data_dir);
    serve(request, LogMode::Both, stdout, ready)
}

/// Runs on the threads of the node, so systemd restarts a node whose threads hang.
pub(crate) async fn feed_watchdog() {
    let Some(timeout) = sd_notify::watchdog_enabled() else {
        return;
    };
    loop {
        notify_watchdog();
        tokio::time::sleep(timeout / 4).await;
    }
}

pub(crate) fn notify_watchdog() {
    let _ = sd_notify::notify(&[NotifyState::Watchdog]);
}
