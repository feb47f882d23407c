//! Join tokens, as operators see them. The state contains only the hashes of the secrets, but every
//! manager can derive the secrets again.
use minicloud_core::command::{Command, Rejection};
use minicloud_core::state::{ClusterState, Role};
use minicloud_node_transport::identity::{certificate_from_pem, fingerprint};

use super::{Cluster, ProposeError};
use crate::token::{Secret, Token};

impl Cluster {
    /// Returns the token with which a node joins in this role.
    pub async fn join_token(&self, role: Role) -> Result<Token, ProposeError> {
        let state = self.read().await?;
        let (_, secret) = current(&state, role)?;
        Ok(token(&state, secret)?)
    }

    /// Creates a new token for this role. The old one becomes invalid. Nodes that have joined stay
    /// members.
    pub async fn rotate_join_token(&self, role: Role) -> Result<Token, ProposeError> {
        let state = self.read().await?;
        let (generation, _) = current(&state, role)?;
        let secret = Secret::derive(ca_key(&state)?, role, generation + 1);
        self.propose(Command::RotateJoinSecret {
            role,
            secret_hash: secret.hash(),
        })
        .await?;
        Ok(token(&state, secret)?)
    }
}

/// Returns the current secret of a role, with its number of rotations.
fn current(state: &ClusterState, role: Role) -> Result<(u32, Secret), Rejection> {
    let settings = &state.cluster.as_ref().ok_or_else(no_cluster)?.settings;
    let hash = match role {
        Role::Manager => &settings.manager_secret_hash,
        Role::Worker => &settings.worker_secret_hash,
    };
    Secret::find(ca_key(state)?, role, hash).ok_or_else(|| {
        Rejection::NotFound(format!(
            "the {role} token cannot be shown; create a new one with 'minicloud join-token {role} --rotate'"
        ))
    })
}

fn token(state: &ClusterState, secret: Secret) -> Result<Token, Rejection> {
    let pem = &state
        .cluster
        .as_ref()
        .ok_or_else(no_cluster)?
        .settings
        .ca_certificate;

    let certificate = certificate_from_pem(pem.as_bytes())
        .map_err(|error| Rejection::Invalid(error.to_string()))?;
    Ok(Token {
        authority: fingerprint(&certificate),
        secret,
    })
}

fn ca_key(state: &ClusterState) -> Result<&str, Rejection> {
    state
        .cluster
        .as_ref()
        .map(|cluster| cluster.settings.ca_key.as_str())
        .ok_or_else(no_cluster)
}

fn no_cluster() -> Rejection {
    Rejection::NotFound("there is no cluster yet; create one with 'minicloud init'".into())
}
