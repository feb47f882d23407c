//! Starts the process of a node, and removes the files of a new node whose start fails.
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::Path;

use anyhow::Context;
use minicloud_client::Client;
use minicloud_core::task::LogStream;
use minicloud_daemon::{DaemonRequest, LOG_FILE, SERVICE_MARKER};
use minicloud_node::node::Start as NodeStart;

use super::connect::holds_node;
use super::data_dir::{self, program};
use super::leftovers;
use super::resting::RESTING_FILE;
use super::service::Service;
use crate::runtime::block_on;
use crate::terminal::output::{Escaping, LogWriter, warn};

/// What starting the node creates. If the start fails, the files of a created node are removed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Creates {
    Cluster,
    /// A member of an existing cluster. Once the node has joined, its files are kept even if the
    /// start fails, because the cluster already lists it as a member.
    Member,
    Nothing,
}

/// Starts a stopped node in the background.
pub(crate) fn start_again(folder: &Path) -> anyhow::Result<Client> {
    launch(folder, NodeStart::Open, Creates::Nothing)
}

/// Starts a node in the background.
pub(super) fn launch(folder: &Path, start: NodeStart, creates: Creates) -> anyhow::Result<Client> {
    let client = launch_request(DaemonRequest::new(folder, start), false, creates)?;
    client.context("no connection to the started node")
}

/// Starts a node in the background, and returns a client of it. With `foreground`, this runs the
/// node until it stops, and then returns `None`.
pub(crate) fn launch_request(
    request: DaemonRequest,
    foreground: bool,
    creates: Creates,
) -> anyhow::Result<Option<Client>> {
    let folder = &request.data_dir.clone();
    let existed = folder.is_dir();
    std::fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)
        .with_context(|| {
            format!(
                "cannot create the directory {} (choose another one with --data-dir)",
                folder.display()
            )
        })?;
    let owner = std::fs::metadata(folder)?.uid();
    let service = Service::of_node(folder).filter(|_| !foreground);
    let is_own = owner == rustix::process::geteuid().as_raw();
    if service.is_none() && !is_own && folder.join(SERVICE_MARKER).exists() {
        anyhow::bail!(
            "the node in {} belongs to the user of the service; start it with 'systemctl start minicloud', or as that user",
            folder.display()
        );
    }
    data_dir::register(folder);
    minicloud_node_base::disk::remove_file(&folder.join(RESTING_FILE))?;

    let result = if foreground {
        minicloud_daemon::foreground(request, terminal_log)
    } else if let Some(service) = service {
        service.start(&request)
    } else {
        minicloud_daemon::spawn(&request).map(|warnings| warn(&warnings))
    };
    let result = result.map_err(|error| with_last_log_line(error, folder));

    let has_node = holds_node(folder);
    if foreground || result.is_err() {
        data_dir::unregister(folder);
    }

    match creates {
        Creates::Member if has_node => result.with_context(|| {
            format!(
                "this node has joined the cluster, but it is not running; start it with '{}{} start'",
                program(),
                data_dir::flag(folder)
            )
        })?,
        Creates::Cluster | Creates::Member if result.is_err() => {
            remove_failed_node(folder, existed);
            result?;
        }
        _ => result?,
    }

    if foreground {
        Ok(None)
    } else {
        Ok(Some(block_on(Client::connect_data_dir(folder))?))
    }
}

pub(crate) fn terminal_log() -> Box<dyn std::io::Write> {
    Box::new(LogWriter::new(LogStream::Stderr, Escaping::OnTerminal))
}

/// Adds the last line of the log to an error that refers to the log, because the log may be
/// removed.
fn with_last_log_line(error: anyhow::Error, folder: &Path) -> anyhow::Error {
    let path = folder.join(LOG_FILE);
    if !error.to_string().contains(&path.display().to_string()) {
        return error;
    }

    let log = std::fs::read(&path).unwrap_or_default();
    match String::from_utf8_lossy(&log)
        .lines()
        .rfind(|line| !line.trim().is_empty())
    {
        Some(line) => anyhow::anyhow!("{error:#}: {line}"),
        None => error,
    }
}

/// Removes the files of a node that could not be created. The directory itself is removed too,
/// unless it `existed` before.
pub(crate) fn remove_failed_node(folder: &Path, existed: bool) {
    // This fails if a process uses the directory, such as another `init` that was faster.
    if leftovers::clear(folder).is_ok() && !existed {
        let _ = std::fs::remove_dir(folder);
    }
}
