//! Plays the role of one copy: starts and ends its lead, or follows a leader.
mod leading;
mod start;

use std::sync::Arc;
use std::time::Duration;

use minicloud_core::copies::{CopySet, CopyStep, Proposal};
use minicloud_core::id::{NodeId, RANDOM_ID_END, VolumeId};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::slot::{Incoming, Orders, Slot};
use crate::follower::{SET_ASIDE, Session, refuse};
use crate::host::Context;
use crate::limits::{COPY_RETRY_DELAY_MAX, PROPOSAL_INTERVAL};
use crate::store::Store;
use leading::Leading;
use start::Comparison;

pub(super) struct Driver {
    context: Arc<Context>,
    slot: Arc<Slot>,
    leading: Option<Leading>,
    comparison: Option<Comparison>,
    /// The last leader that this process has followed, and its epoch.
    followed: Option<(NodeId, u64)>,
    /// The snapshot that this copy has become, until the cluster lists it.
    unlisted: Option<VolumeId>,
    /// When no earlier leader can have a lease from this node any more.
    leases_end: Duration,
    /// When the driver must look again, on the clock of the host.
    wake_at: Option<Duration>,
    last_proposal: Option<Proposal>,
}

impl Driver {
    pub(super) fn new(context: Arc<Context>, slot: Arc<Slot>) -> Driver {
        Driver {
            leases_end: context.grants.earlier_end,
            context,
            slot,
            leading: None,
            comparison: None,
            followed: None,
            unlisted: None,
            wake_at: None,
            last_proposal: None,
        }
    }

    pub(super) async fn run(mut self) {
        loop {
            let orders = self.slot.orders();
            let is_closed = orders.is_closed;
            self.wake_at = None;
            Box::pin(self.obey(orders)).await;
            if is_closed {
                return;
            }

            let woken = self.slot.wake.notified();
            match self.wake_at {
                Some(at) => _ = timeout(at.saturating_sub(self.now()), woken).await,
                None => woken.await,
            }
        }
    }

    async fn obey(&mut self, orders: Orders) {
        self.revoke_lease(orders.roles.as_deref());
        let led = orders.roles.clone();
        let led = led.filter(|roles| roles.is_led_by(self.context.node));
        let epoch = led.as_ref().map(|roles| roles.epoch);
        let is_over =
            |old: &mut Leading| Some(old.lead.epoch()) != epoch || old.lead.has_lost_data();
        if let Some(old) = self.leading.take_if(is_over) {
            self.end_lead(old).await;
        }

        let Some(roles) = led else {
            return self.obey_as_follower(orders).await;
        };
        if self.leading.is_none() {
            let started = match orders.is_shared {
                true => self.start_lead(&roles).await,
                false => self.start_alone(&roles).await,
            };
            if let Err(error) = started {
                self.set_problem(Some(format!("its copy on this node is unusable: {error}")));
                self.wake_in(COPY_RETRY_DELAY_MAX);
                if roles.followers().next().is_some() {
                    self.propose(&roles, CopyStep::Resign);
                }
            }
        }
        if let Some(mut leading) = self.leading.take() {
            self.tend(&mut leading, &roles).await;
            self.set_backup(&mut leading, orders.backup);
            self.leading = Some(leading);
        }
    }

    async fn obey_as_follower(&mut self, orders: Orders) {
        let Some(roles) = orders.roles else {
            return self.set_problem(None);
        };
        if roles.in_sync.is_empty() {
            return self.offer_return(&roles).await;
        }

        self.set_problem(None);
        self.list_snapshot(&roles).await;
        if let Some((incoming, interrupted)) = orders.session {
            self.follow(&roles, incoming, interrupted).await;
        }
    }

    /// Ends the lease of the last leader, if its epoch is over.
    fn revoke_lease(&mut self, roles: Option<&CopySet>) {
        let is_over = |(_, epoch): &mut (NodeId, u64)| roles.is_some_and(|new| new.epoch > *epoch);
        if let Some((leader, epoch)) = self.followed.take_if(is_over)
            && let Some(roles) = roles
        {
            let end = self
                .context
                .grants
                .revoke(leader, self.slot.volume, roles.epoch);
            if !(roles.was_released && roles.epoch == epoch + 1) {
                self.leases_end = self.leases_end.max(end);
            }
        }
    }

    async fn follow(
        &mut self,
        roles: &Arc<CopySet>,
        incoming: Incoming,
        interrupted: CancellationToken,
    ) {
        match self.slot.store.run(Store::unlisted_snapshot).await {
            Ok(None) => {}
            Ok(snapshot) => {
                self.unlisted = snapshot;
                self.list_snapshot(roles).await;
                return refuse(incoming.stream, SET_ASIDE.to_owned()).await;
            }
            Err(error) => return refuse(incoming.stream, error.to_string()).await,
        }

        self.followed = Some((incoming.leader, incoming.epoch));
        let session = Session {
            store: &self.slot.store,
            disk: &self.slot.disk,
            roles: Arc::clone(roles),
            snapshot: self.new_volume_id(),
            patrols: &self.context.patrols,
            process: self.context.grants.process,
            limit_bytes: &self.slot.limit_bytes,
            interrupted,
        };
        let error = session.run(incoming.stream).await;
        debug!(leader = %incoming.leader, %error, "the session with the leading copy has ended");
    }

    /// Asks the cluster to list the data that this copy has set aside.
    async fn list_snapshot(&mut self, roles: &CopySet) {
        let Some(snapshot) = self.unlisted else {
            return;
        };
        if roles.history.set_aside != Some(snapshot) {
            self.propose(roles, CopyStep::Keep(snapshot));
        } else if self.slot.store.run(Store::forget_snapshot).await.is_ok() {
            self.unlisted = None;
        }
    }

    fn new_volume_id(&self) -> VolumeId {
        let mut hasher = blake3::Hasher::new();
        let now = self.now().as_nanos() as u64;
        for number in [self.context.grants.process, self.slot.volume.0, now] {
            hasher.update(&number.to_le_bytes());
        }

        let mut random = [0; 8];
        hasher.finalize_xof().fill(&mut random);
        VolumeId(u64::from_le_bytes(random) % RANDOM_ID_END)
    }

    /// The driver repeats this until the roles change.
    fn propose(&mut self, roles: &CopySet, step: CopyStep) {
        let proposal = Proposal::new(self.slot.volume, roles, step);
        if self.last_proposal.replace(proposal) != Some(proposal) {
            info!(
                ?step,
                version = roles.version,
                "asking to change the roles of the copies"
            );
        }
        self.context.host.propose(proposal);
        self.wake_in(PROPOSAL_INTERVAL);
    }

    fn set_problem(&self, problem: Option<String>) {
        let old = std::mem::replace(&mut *self.slot.problem.lock(), problem.clone());
        if let Some(problem) = problem.filter(|problem| Some(problem) != old.as_ref()) {
            warn!(problem, "a volume has a problem");
        }
    }

    /// Returns `true` once, when the time has come.
    fn has_passed(&mut self, time: &mut Option<Duration>) -> bool {
        let now = self.now();
        if let Some(later) = time.filter(|time| *time > now) {
            self.wake_in(later - now);
            return false;
        }
        time.take().is_some()
    }

    fn wake_in(&mut self, delay: Duration) {
        let at = self.now() + delay;
        self.wake_at = Some(self.wake_at.map_or(at, |earlier| earlier.min(at)));
    }

    fn now(&self) -> Duration {
        self.context.host.now()
    }
}
