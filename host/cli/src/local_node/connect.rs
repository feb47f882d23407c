//! Connects to the node that a command uses, or to the cluster of its context.
use std::path::Path;

use anyhow::bail;
use minicloud_client::{Client, ClientError};
use minicloud_core::version::ClusterVersion;
use minicloud_node::node::{Settings, data_dir, explain_copy};

use super::data_dir::{Choice, flag, process_lives, program};
use super::service::{SYSTEM_FOLDER, Service};
use crate::remote;
use crate::terminal::output::warn;

/// Returns a client of the chosen node. If no node runs, the error says how to start or create one.
pub async fn client(choice: &Choice) -> anyhow::Result<Client> {
    if let Some(remote) = remote::chosen() {
        return Ok(remote.client.clone());
    }

    let folder = choice.for_running()?;
    match Client::connect_data_dir(&folder).await {
        Ok(client) => {
            warn_if_older(&client).await;
            Ok(client)
        }
        Err(ClientError::NotRunning(_)) => {
            bail!(still_starting(&folder).unwrap_or_else(|| not_running(&folder)))
        }
        Err(error) if is_denied(&error) => bail!(
            "the node in {} belongs to another user; run this command as that user, or with sudo",
            folder.display()
        ),
        Err(error) => Err(error.into()),
    }
}

/// Whether this user may not open the socket of the node.
pub fn is_denied(error: &ClientError) -> bool {
    matches!(error, ClientError::Io(cause) if cause.kind() == std::io::ErrorKind::PermissionDenied)
}

/// An older node ignores the fields of a request that it does not know.
async fn warn_if_older(client: &Client) {
    if let Ok(node) = client.version().await
        && ClusterVersion::of_program(&node.version)
            .is_some_and(|known| known < ClusterVersion::CURRENT)
    {
        warn(&[format!(
            "the node still runs version {}, and ignores newer options; stop it and start it again",
            node.version
        )]);
    }
}

/// The error message when no node runs in `folder`, with the command that starts or creates one.
pub fn not_running(folder: &Path) -> String {
    let (program, flag, shown) = (program(), flag(folder), folder.display());
    if let Some(message) = refused_as_copy(folder) {
        return message;
    }
    if holds_node(folder) {
        return format!(
            "the node in {shown} is not running; start it with '{program}{flag} start'"
        );
    }
    if flag.is_empty()
        && Service::of_user() == Service::User
        && Service::System.is_installed()
        && Path::new(SYSTEM_FOLDER).exists()
    {
        return format!(
            "no node in {shown}; for the node of the system, run this command with sudo"
        );
    }
    format!(
        "no node in {shown}; create a cluster with '{program}{flag} init', join one with '{program}{flag} join', or choose another node with --data-dir"
    )
}

/// The error message if the node in `folder` was refused as a copy of another one, or else `None`.
pub fn refused_as_copy(folder: &Path) -> Option<String> {
    let original = Settings::read(folder).ok()?.copy_of?;
    let program = format!("{}{}", program(), flag(folder));
    holds_node(folder).then(|| explain_copy(original, &program))
}

/// The error message if the node in `folder` is starting and does not accept commands yet, or else
/// `None`.
pub fn still_starting(folder: &Path) -> Option<String> {
    let is_starting = process_lives(folder) && folder.join(data_dir::STARTING).exists();
    is_starting.then(|| {
        format!(
            "the node in {} is still starting; try again later, and start the other managers if they are stopped",
            folder.display()
        )
    })
}

/// Whether `folder` is the data directory of a node.
pub fn holds_node(folder: &Path) -> bool {
    folder.join(data_dir::NODE).is_file()
}
