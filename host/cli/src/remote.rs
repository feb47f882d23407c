//! The cluster on other machines that this command uses, if any.
//!
//! A command has one target for its whole run, so the choice is made once, for the process.
mod connection;
pub mod context;
pub mod login;
pub mod ssh;

use std::sync::OnceLock;
use std::time::Duration;

use minicloud_client::{Client, ClientError};

use crate::runtime::block_on;
use connection::Connection;
use context::Contexts;

/// How long [`explain`] asks the cluster.
const EXPLANATION_TIMEOUT: Duration = Duration::from_secs(3);

static CHOSEN: OnceLock<Remote> = OnceLock::new();

pub struct Remote {
    pub name: String,
    pub client: Client,
    connection: Connection,
}

/// Makes the context the target of this command. It does not connect yet.
pub fn choose(name: &str) -> anyhow::Result<()> {
    let contexts = Contexts::of_user()?;
    let connection = Connection::new(contexts.load(name)?, Some(name))?;
    let remote = Remote {
        name: name.to_owned(),
        client: Client::remote(connection.clone(), contexts.folder()),
        connection,
    };
    CHOSEN.get_or_init(|| remote);
    Ok(())
}

pub fn chosen() -> Option<&'static Remote> {
    CHOSEN.get()
}

/// Tells the manager that this command has ended. It would otherwise wait for a timeout.
pub fn close() {
    if let Some(remote) = chosen() {
        remote.connection.close();
    }
}

/// Replaces the error of a broken connection, whose advice is for a local node. A manager also breaks a
/// connection when the user has lost its access.
pub fn explain(error: anyhow::Error) -> anyhow::Error {
    let is_broken = |cause: &(dyn std::error::Error + 'static)| {
        matches!(cause.downcast_ref(), Some(ClientError::Io(_)))
    };
    let Some(remote) = chosen().filter(|_| error.chain().any(is_broken)) else {
        return error;
    };

    match block_on(async {
        tokio::time::timeout(EXPLANATION_TIMEOUT, remote.client.version()).await
    }) {
        Ok(Err(refusal @ ClientError::Api { .. })) => refusal.into(),
        _ => anyhow::anyhow!(
            "the connection to context {} has ended: {}; check whether the command has had an effect, and try again",
            remote.name,
            error.root_cause()
        ),
    }
}
