//! Changes the role of a running node when the cluster does, and renews its certificate.
//!
//! The view of the node contains its role in the cluster state. After a promotion or demotion, the
//! node requests a new certificate, which contains the new role, and then changes its role:
//!
//! - A new manager takes part in consensus, and the leader gives it a vote.
//! - A new worker stops taking part and removes its log. It gets its certificate only when it no
//!   longer votes.
//!
//! A manager can be demoted and promoted again before it notices. It then creates a new certificate,
//! because other managers may know only the demotion, and refuse the old one.
//!
//! A corrected clock can make the certificate invalid at any time. A manager then signs a new one
//! itself, because it cannot connect to any node whose certificate has the same fault. A worker asks a
//! manager, which accepts the invalid certificate for this purpose.
//!
//! If the node crashes during a change, the certificate on its disk determines how it continues.
//! Its tasks are not affected.
use std::sync::Arc;

use minicloud_core::id::Index;
use minicloud_core::state::{ClusterState, Role};
use minicloud_core::time::Timestamp;
use minicloud_core::view::NodeView;
use minicloud_node_base::backoff::Backoff;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_transport::identity::{Identity, Untimely};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{info, warn};

use super::manager_services::ManagerServices;
use crate::limits::{CLOCK_CHECK, RENEWAL_CHECK, ROLE_RETRY_DELAY, ROLE_RETRY_DELAY_MAX};
use crate::node::member::{Member, MemberError};
use crate::worker::session::SessionHandle;

pub(super) struct RoleReconciler {
    member: Arc<Member>,
    session: SessionHandle,
    services: ManagerServices,
    certificate: Certificate,
    /// Whether the other managers have confirmed that this manager votes.
    enlisted: bool,
}

/// What the reconciler needs to know about the certificate of the node.
struct Certificate {
    /// The index of the state in which it was issued.
    issued: Index,
    not_before: Timestamp,
    not_after: Timestamp,
    renew_at: Timestamp,
}

/// Why an attempt failed. The next one follows after a delay.
#[derive(Debug, thiserror::Error)]
enum ReconcileError {
    #[error("cannot change the role or renew the certificate: {0}")]
    Member(#[from] MemberError),
    #[error("the other managers have not confirmed that this manager votes: {0}")]
    Enlist(#[from] ProposeError),
    #[error("{}", .0.explain("this node, which a manager has just signed,", "this machine"))]
    Clock(Untimely),
}

impl RoleReconciler {
    pub(super) fn new(
        member: Arc<Member>,
        session: SessionHandle,
        services: ManagerServices,
    ) -> Result<RoleReconciler, MemberError> {
        Ok(RoleReconciler {
            certificate: Certificate::of(&member)?,
            member,
            session,
            services,
            enlisted: false,
        })
    }

    /// Runs until `end` is cancelled.
    pub(super) async fn run(mut self, end: CancellationToken) {
        let _ = end.run_until_cancelled(self.reconcile_forever()).await;
    }

    async fn reconcile_forever(&mut self) {
        let mut backoff = Backoff::new(ROLE_RETRY_DELAY * 2, ROLE_RETRY_DELAY_MAX);
        loop {
            match self.reconcile().await {
                Ok(()) => {
                    backoff.reset();
                    // The node checks often, because the machine can be suspended for days in
                    // between.
                    let _ = timeout(RENEWAL_CHECK, self.certificate_is_outdated()).await;
                }
                Err(error) => {
                    warn!(%error, "the role change or certificate renewal failed; trying again");
                    sleep(backoff.next_delay()).await;
                }
            }
        }
    }

    /// Renews the certificate if necessary, and changes the role if the certificate has a new one.
    async fn reconcile(&mut self) -> Result<(), ReconcileError> {
        if self.is_untimely() {
            self.member.renew_alone_if_untimely()?;
            self.certificate = Certificate::of(&self.member)?;
        }

        let is_due = self.is_untimely() || self.member.env.now() >= self.certificate.renew_at;
        if self.shows_other_role() || is_due {
            let renewed = self.member.request_certificate().await?;
            if renewed.role() == self.member.role() {
                let now = self.member.env.now();
                self.certificate.check_successor(&renewed.identity, now)?;
            }

            match self.member.cluster.get() {
                Some(cluster) if renewed.role() == Role::Worker => {
                    self.become_worker(&cluster).await?;
                }
                _ => _ = self.member.use_certificate(&renewed)?,
            }
            self.certificate = Certificate::of(&self.member)?;
            // The cluster may have demoted this node and promoted it again without the node
            // noticing.
            self.enlisted = false;
        }

        if let Some(cluster) = self.member.cluster.get()
            && self.was_promoted_again(&cluster.state())
        {
            self.member.renew_alone(&cluster.state())?;
            self.certificate = Certificate::of(&self.member)?;
        }

        if self.member.role() == Role::Manager && self.member.cluster.get().is_none() {
            let cluster = self.member.start_consensus().await?;
            self.services.start(&self.member, &cluster);
            self.enlisted = false;
            info!("this node is now a manager");
        }
        self.enlist().await?;

        if self.shows_other_role() {
            // The view is older than the certificate. Wait for a newer one.
            sleep(ROLE_RETRY_DELAY).await;
        }
        Ok(())
    }

    /// Stops consensus and deletes the log, unless this node is a manager again.
    ///
    /// The cluster may have promoted this node again after its last request, and would then rely on
    /// the log that the node is about to delete. The node therefore stops confirming entries, and
    /// requests its certificate once more.
    async fn become_worker(&mut self, cluster: &Cluster) -> Result<(), MemberError> {
        let _paused = cluster.pause().await;
        let renewed = self.member.request_certificate().await?;
        if renewed.role() == Role::Manager {
            return Ok(());
        }

        info!("this node is now a worker");
        self.services.stop();
        self.member.stop_consensus().await;
        self.member.use_certificate(&renewed)?;
        Ok(())
    }

    /// Waits until the other managers have confirmed that this manager votes, or its role changes
    /// again.
    async fn enlist(&mut self) -> Result<(), ProposeError> {
        if self.enlisted || self.member.cluster.get().is_none() {
            return Ok(());
        }
        tokio::select! {
            enlisted = self.member.enlist() => enlisted?,
            () = self.certificate_is_outdated() => return Ok(()),
        }
        self.enlisted = true;
        Ok(())
    }

    /// Whether the view contains another role for this node than its certificate.
    fn shows_other_role(&self) -> bool {
        has_other_role(&self.session.view().borrow(), &self.member)
    }

    /// Returns when the node needs another certificate because its role or its clock has changed.
    async fn certificate_is_outdated(&self) {
        tokio::select! {
            () = role_differs(&self.member, &self.session) => {}
            () = self.promoted_again() => {}
            () = self.becomes_untimely() => {}
        }
    }

    /// Whether the certificate has expired or is not valid yet.
    fn is_untimely(&self) -> bool {
        self.certificate.untimely(self.member.env.now()).is_some()
    }

    async fn becomes_untimely(&self) {
        loop {
            sleep(CLOCK_CHECK).await;
            if self.is_untimely() {
                return;
            }
        }
    }

    /// Returns when this manager was demoted and promoted again since its certificate was issued.
    async fn promoted_again(&self) {
        let Some(cluster) = self.member.cluster.get() else {
            return std::future::pending().await;
        };
        let mut changes = cluster.changes();
        while !self.was_promoted_again(&cluster.state()) {
            // This cannot fail, because `cluster` holds the sender.
            let _ = changes.changed().await;
        }
    }

    fn was_promoted_again(&self, state: &ClusterState) -> bool {
        let node = state.nodes.get(&self.member.peers.local().node());
        node.is_some_and(|node| {
            node.role == Role::Manager && node.role_version > self.certificate.issued
        })
    }
}

impl Certificate {
    fn of(member: &Member) -> Result<Certificate, MemberError> {
        let (issued, renew_at) = member.certificate_index_and_renewal()?;
        let identity = member.dir.identity()?;
        Ok(Certificate {
            issued,
            not_before: identity.not_before,
            not_after: identity.not_after,
            renew_at,
        })
    }

    fn untimely(&self, now: Timestamp) -> Option<Untimely> {
        Untimely::check(self.not_before, self.not_after, now)
    }

    /// Fails if a new certificate is no better than this one, because the clock of its signer differs
    /// from that of this machine. Using it would replace the links that still work.
    fn check_successor(&self, new: &Identity, now: Timestamp) -> Result<(), ReconcileError> {
        // If this one is not valid yet either, it may become valid earlier.
        let is_later = (now..=new.not_before).contains(&self.not_before);
        match new.untimely(now) {
            Some(untimely) if untimely.has_expired() || is_later => {
                Err(ReconcileError::Clock(untimely))
            }
            _ => Ok(()),
        }
    }
}

/// Returns when the view contains another role for this node than its certificate.
pub(super) async fn role_differs(member: &Member, session: &SessionHandle) {
    let mut view = session.view();
    let session_has_ended = view
        .wait_for(|view| has_other_role(view, member))
        .await
        .is_err();
    if session_has_ended {
        // The view does not change any more.
        std::future::pending::<()>().await;
    }
}

fn has_other_role(view: &NodeView, member: &Member) -> bool {
    let own = view.nodes.get(&member.peers.local().node());
    own.is_some_and(|node| node.role != member.role())
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use minicloud_core::id::{ClusterId, NodeId};
    use minicloud_node_transport::identity::{Authority, NodeKey, Subject};

    use super::*;

    const NOW: Timestamp = Timestamp(1_800_000_000_000);

    fn signed(days_ahead: i64) -> Identity {
        let day_ms = Duration::from_secs(24 * 3600).as_millis() as i64;
        let at = Timestamp(NOW.0.saturating_add_signed(days_ahead * day_ms));
        let (certificate, key) = Authority::create(at).unwrap();
        let authority = Authority::from_pem(&certificate, &key).unwrap();
        let subject = Subject {
            node: NodeId(7),
            role: Role::Worker,
            cluster: ClusterId(42),
            issued: Index(7),
        };

        let key = NodeKey::generate().unwrap();
        let signed = authority.sign(&key.request_der().unwrap(), subject, at);
        key.into_identity(signed.unwrap(), authority.certificate().clone())
            .unwrap()
    }

    #[test]
    fn an_invalid_certificate_is_used_only_if_it_brings_the_node_closer_to_a_valid_one() {
        for (old, new, is_used) in [
            (-200, 0, true),
            (1, 0, true),
            (-200, -100, false),
            (-200, 1, true),
            (-60, 1, true),
            (1, 2, false),
            (300, 1, true),
        ] {
            let identity = signed(old);
            let certificate = Certificate {
                issued: identity.certified.issued,
                not_before: identity.not_before,
                not_after: identity.not_after,
                renew_at: NOW,
            };
            let checked = certificate.check_successor(&signed(new), NOW);
            assert_eq!(checked.is_ok(), is_used, "from {old} to {new} days ahead");
        }
    }
}
