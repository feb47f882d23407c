//! Connects to the node that a command uses, or to the cluster of its context.
use std::path::Path;

use anyhow::bail;
use minicloud_client::{Client, ClientError};
use minicloud_core::version::{ClusterVersion, UPGRADE_ALL, is_too_old};
use minicloud_node_base::data_dir;

use super::data_dir::{Choice, process_lives};
use super::not_running;
use crate::remote;
use crate::terminal::output::warn;

/// Returns a client of the chosen node. If no node runs, the error says how to start or create one.
pub(crate) async fn client(choice: &Choice) -> anyhow::Result<Client> {
    if let Some(remote) = remote::chosen() {
        return checked(remote.client.clone()).await;
    }

    let folder = choice.for_running()?;
    match Client::connect_data_dir(&folder).await {
        Ok(client) => {
            if let Ok(node) = client.version().await {
                check_version(&node.version)?;
                warn_if_older(&node.version);
            }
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
pub(crate) fn is_denied(error: &ClientError) -> bool {
    matches!(error, ClientError::Io(cause) if cause.kind() == std::io::ErrorKind::PermissionDenied)
}

/// Fails if the node is too old. It could for example delete the data of a volume that the command says is kept.
pub(crate) async fn checked(client: Client) -> anyhow::Result<Client> {
    check_version(&client.version().await?.version)?;
    Ok(client)
}

fn check_version(node: &str) -> anyhow::Result<()> {
    if is_too_old(node) {
        bail!(
            "the node runs minicloud {node:.40}, which is too old for this command; {UPGRADE_ALL}"
        );
    }
    Ok(())
}

/// A node of the previous release ignores the fields of a request that it does not know.
fn warn_if_older(node: &str) {
    if ClusterVersion::of_program(node) == Some(ClusterVersion::PREVIOUS) {
        warn(&[format!(
            "the node still runs version {node}, and ignores newer options; stop it and start it again"
        )]);
    }
}

/// The error message if the node in `folder` is starting and does not accept commands yet, or else
/// `None`.
pub(crate) fn still_starting(folder: &Path) -> Option<String> {
    let is_starting = process_lives(folder) && folder.join(data_dir::STARTING).exists();
    is_starting.then(|| {
        format!(
            "the node in {} is still starting; try again later, and start the other managers if they are stopped",
            folder.display()
        )
    })
}

/// Whether `folder` is the data directory of a node.
pub(crate) fn holds_node(folder: &Path) -> bool {
    folder.join(data_dir::NODE).is_file()
}
