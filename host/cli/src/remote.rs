//! The cluster on other machines that this command uses, if any.
//!
//! A command has one target for its whole run, so the choice is made once, for the process.
mod connection;
pub(crate) mod context;
pub(crate) mod login;
pub(crate) mod public_address;
pub(crate) mod ssh;

use std::sync::OnceLock;
use std::time::Duration;

use minicloud_client::remote::Connector;
use minicloud_client::{Client, ClientError};
use minicloud_core::id::NodeId;

use crate::runtime::block_on;
use connection::Connection;
use context::{Context, Contexts};

/// How long [`explain`] asks the cluster.
const EXPLANATION_TIMEOUT: Duration = Duration::from_secs(3);

/// A new manager opens its TCP port a moment after it has the state.
const REACH_ATTEMPTS: usize = 2;

static CHOSEN: OnceLock<Remote> = OnceLock::new();

pub(crate) struct Remote {
    pub name: String,
    pub client: Client,
    connection: Connection,
}

impl Remote {
    /// Whether the user of this context reaches that manager at one of the addresses.
    pub(crate) async fn reaches(
        &self,
        manager: NodeId,
        addresses: &[String],
    ) -> anyhow::Result<bool> {
        let Some((first, others)) = addresses.split_first() else {
            return Ok(false);
        };
        let own = self.connection.context();
        let context = Context {
            address: first.clone(),
            other_addresses: others.to_vec(),
            authority: own.authority,
            identity: own.identity,
            ..Context::default()
        };

        for _ in 0..REACH_ATTEMPTS {
            let connection = Connection::new(context.clone(), None)?;
            let client = Client::remote(connection.clone(), Contexts::of_user()?.folder());
            let info = client.info().await;
            connection.begin_to_close();
            if info.is_ok_and(|info| info.node_id == manager) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Adds the public addresses of a manager to the context.
    pub(crate) fn remember(&self, addresses: &[String]) {
        let mut all = self.connection.context().public_addresses;
        all.retain(|known| !addresses.contains(known));
        all.splice(..0, addresses.iter().cloned());
        self.connection.learn_public_addresses(all);
    }
}

/// Makes the context the target of this command. It does not connect yet.
pub(crate) fn choose(name: &str) -> anyhow::Result<()> {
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

pub(crate) fn chosen() -> Option<&'static Remote> {
    CHOSEN.get()
}

/// Tells the manager that this command has ended. It would otherwise wait for a timeout.
pub(crate) fn close() {
    if let Some(remote) = chosen() {
        remote.connection.close();
    }
}

/// Replaces the error of a broken connection, whose advice is for a local node. A manager also breaks a
/// connection when the user has lost its access.
pub(crate) fn explain(error: anyhow::Error) -> anyhow::Error {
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
