//! Renews the certificate of the node, after 50 to 80 percent of its lifetime, when the role has
//! changed, or when it is not valid by the clock of this machine.
use std::time::Duration;

use minicloud_core::id::Index;
use minicloud_core::state::{ClusterState, Role};
use minicloud_core::time::Timestamp;
use minicloud_node_base::env::Env;
use minicloud_node_transport::identity::{Authority, Identity, NodeKey, Subject};
use tracing::{info, warn};

use super::{Member, MemberError};
use crate::manager::join::{self, JoinError, Renewed};

/// The part of its lifetime after which a certificate is renewed, in percent.
const RENEW_PERCENT: std::ops::Range<u64> = 50..80;

impl Member {
    /// Requests a certificate with the current role of the node. Asks the other managers first, and
    /// this node last: if this node is being demoted, it may no longer sign certificates.
    pub async fn request_certificate(&self) -> Result<Renewed, MemberError> {
        let renewed = match join::renew_at_any(&self.peers).await {
            Err(JoinError::Unreachable(_)) if self.cluster.get().is_some() => {
                join::renew(&self.peers, self.peers.local().node()).await
            }
            renewed => renewed,
        };
        Ok(renewed?)
    }

    /// Uses a certificate from now on, and returns the role in it. Open streams continue.
    ///
    /// This does not start or stop consensus. If the old or the new role is worker, it deletes the
    /// log, the state and the keys that encrypt secrets.
    pub fn use_certificate(&self, renewed: &Renewed) -> Result<Role, MemberError> {
        let role = self.use_identity(&renewed.identity)?;
        self.peers.redial();
        match &renewed.seal_key {
            Some(key) if role == Role::Manager => self.seal_keys.keep(key)?,
            _ => {}
        }
        Ok(role)
    }

    /// Signs a new certificate for this manager, without another manager. Does nothing if the node
    /// is a worker according to `state`.
    ///
    /// Managers that do not accept each other's certificates cannot connect, so none of them can
    /// ask another one. Each one therefore creates its own certificate with the key of the
    /// authority. The others still check the role of this node in their own state.
    pub fn renew_alone(&self, state: &ClusterState) -> Result<(), MemberError> {
        if let Some(identity) = self.sign_own_certificate(state, state.index)? {
            self.use_identity(&identity)?;
            self.peers.redial();
        }
        Ok(())
    }

    /// Like [`Member::renew_alone`], if the certificate has expired or is not valid yet.
    ///
    /// Open links stay in use. If the clock of this machine is wrong, they are the only ones that work.
    pub(crate) fn renew_alone_if_untimely(&self) -> Result<(), MemberError> {
        let old = self.dir.identity()?;
        let (Some(cluster), Some(untimely)) = (self.cluster.get(), old.untimely(self.env.now()))
        else {
            return Ok(());
        };

        // After a start, the state can be older than the certificate.
        let state = cluster.state();
        let issued = state.index.max(old.certified.issued);
        if let Some(identity) = self.sign_own_certificate(&state, issued)? {
            let reason = untimely.explain("this node", "this machine");
            warn!(reason, "signing a new certificate for this manager");
            self.use_identity(&identity)?;
        }
        Ok(())
    }

    /// Returns `None` unless this node is a manager according to `state`.
    fn sign_own_certificate(
        &self,
        state: &ClusterState,
        issued: Index,
    ) -> Result<Option<Identity>, MemberError> {
        let id = self.peers.local().node();
        let Some(cluster) = &state.cluster else {
            return Ok(None);
        };
        let node = state.nodes.get(&id);
        if node.is_none_or(|node| node.role != Role::Manager) {
            return Ok(None);
        }

        let authority =
            Authority::from_pem(&cluster.settings.ca_certificate, &cluster.settings.ca_key)?;
        let key = NodeKey::generate()?;
        let subject = Subject {
            node: id,
            role: Role::Manager,
            cluster: cluster.settings.id,
            issued,
        };
        let certificate = authority.sign(&key.request_der()?, subject, self.env.now())?;
        let identity = key.into_identity(certificate, authority.certificate().clone())?;
        Ok(Some(identity))
    }

    /// Stores a new certificate and uses it for new connections. Returns its role.
    fn use_identity(&self, identity: &Identity) -> Result<Role, MemberError> {
        let old_role = self.role();
        let role = identity.certified.role;
        if old_role == Role::Worker {
            // If the worker was a manager before, it must not use its old log again.
            self.remove_manager_data()?;
        }

        self.dir.write_identity(identity)?;
        self.change_file(|file| file.role = role)?;
        if role == Role::Worker {
            self.remove_manager_data()?;
        }

        let cannot_listen = |error| MemberError::Listen {
            address: self.file.listen,
            error,
        };
        self.transport
            .set_identity(identity)
            .map_err(cannot_listen)?;
        self.peers.local().set_role(role);
        info!(%role, not_after = identity.not_after.0, "the certificate of the node was renewed");
        Ok(role)
    }

    /// Returns the index of the state in which the certificate was issued, and the time at which to
    /// renew it. The time is random, so that nodes that joined at the same time do not renew their
    /// certificates at the same time.
    pub fn certificate_index_and_renewal(&self) -> Result<(Index, Timestamp), MemberError> {
        let identity = self.dir.identity()?;
        Ok((identity.certified.issued, due(&self.env, &identity)))
    }
}

fn due(env: &Env, identity: &Identity) -> Timestamp {
    let choices = RENEW_PERCENT.end - RENEW_PERCENT.start;
    let percent = RENEW_PERCENT.start + env.random.next_u64() % choices;

    let lifetime = identity.not_after.since(identity.not_before);
    let lifetime_ms = u64::try_from(lifetime.as_millis()).unwrap_or(u64::MAX);
    identity.not_before + Duration::from_millis(lifetime_ms / 100 * percent)
}
