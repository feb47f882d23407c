//! Plays the role of one copy: starts and ends its lead, or follows a leader.
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::copies::protocol::{Data, Leader, Start};
use minicloud_core::copies::{ContinuousBackup, CopySet, CopyStep, Proposal};
use minicloud_core::id::NodeId;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::{debug, info, warn};

use super::slot::{Incoming, Orders, Slot};
use crate::backup::Upload;
use crate::follower::Session;
use crate::host::{Context, blocking};
use crate::lead::Lead;
use crate::limits::{
    COPY_ANSWER_TIMEOUT, COPY_RETRY_DELAY_MAX, PROPOSAL_INTERVAL, SCAN_RETRY_DELAY,
};
use crate::sender::Sender;
use crate::store::{Promoted, Store};

pub(super) struct Driver {
    context: Arc<Context>,
    slot: Arc<Slot>,
    leading: Option<Leading>,
    /// The last leader that this process has followed, and its epoch.
    followed: Option<(NodeId, u64)>,
    /// When no earlier leader can have a lease from this node any more.
    leases_end: Duration,
    /// When the driver must look again, on the clock of the host.
    wake_at: Option<Duration>,
    last_proposal: Option<Proposal>,
}

struct Leading {
    lead: Arc<Lead>,
    senders: BTreeMap<NodeId, AbortOnDropHandle<()>>,
    backup: Option<(Arc<ContinuousBackup>, AbortOnDropHandle<()>)>,
    /// Whether the disk says that this copy has led in this epoch.
    has_stored_epoch: bool,
    /// Each is `None` once it has passed.
    starts_at: Option<Duration>,
    gives_up_at: Option<Duration>,
    next_scan_at: Duration,
}

impl Driver {
    pub(super) fn new(context: Arc<Context>, slot: Arc<Slot>) -> Driver {
        Driver {
            leases_end: context.grants.earlier_end,
            context,
            slot,
            leading: None,
            followed: None,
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
        let roles = orders
            .roles
            .filter(|roles| roles.is_led_by(self.context.node));
        let epoch = roles.as_ref().map(|roles| roles.epoch);
        if let Some(old) = self.leading.take_if(|old| Some(old.lead.epoch()) != epoch) {
            self.end_lead(old).await;
        }

        let Some(roles) = roles else {
            self.set_problem(None);
            if let Some((incoming, interrupted)) = orders.session {
                self.follow(incoming, interrupted).await;
            }
            return;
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

    async fn follow(&mut self, incoming: Incoming, interrupted: CancellationToken) {
        self.followed = Some((incoming.leader, incoming.epoch));
        let session = Session {
            store: &self.slot.store,
            disk: &self.slot.disk,
            epoch: incoming.epoch,
            process: self.context.grants.process,
            limit_bytes: &self.slot.limit_bytes,
            interrupted,
        };
        let error = session.run(incoming.stream).await;
        debug!(leader = %incoming.leader, %error, "the session with the leading copy has ended");
    }

    /// Starts a volume that has no roles in the cluster.
    async fn start_alone(&mut self, roles: &Arc<CopySet>) -> io::Result<()> {
        match self.slot.store.run(Store::current_state).await?.data {
            Data::Missing | Data::Folder => self.publish_lead(roles, None),
            _ => {
                return Err(io::Error::other(
                    "it belongs to a newer state of the cluster",
                ));
            }
        }
        Ok(())
    }

    async fn start_lead(&mut self, roles: &Arc<CopySet>) -> io::Result<()> {
        let (store, epoch) = (&self.slot.store, roles.epoch);
        match store.run(Store::current_state).await?.start(roles) {
            Start::Propose(step) => self.propose(roles, step),
            Start::Continue => self.publish_lead(roles, None),
            Start::Promote => {
                let promoted = store.run(move |store| store.promote(epoch)).await?;
                info!(
                    epoch,
                    position = promoted.origin.position,
                    "this copy leads"
                );
                self.publish_lead(roles, Some(promoted));
            }
            _ => debug!("the roles are outdated"),
        }
        Ok(())
    }

    fn publish_lead(&mut self, roles: &Arc<CopySet>, promoted: Option<Promoted>) {
        let (slot, has_stored_epoch) = (&self.slot, promoted.is_some());
        let tools = (Arc::clone(&self.context.host), Arc::clone(&slot.disk));
        let lead = Lead::new(
            slot.volume,
            Arc::clone(roles),
            promoted,
            tools,
            Arc::clone(&slot.wake),
        );
        let lead = Arc::new(lead);
        slot.publish(&lead);

        let starts_at = if roles.was_copied {
            self.leases_end
        } else {
            Duration::ZERO
        };
        self.leading = Some(Leading {
            lead,
            senders: BTreeMap::new(),
            backup: None,
            has_stored_epoch,
            starts_at: Some(starts_at),
            gives_up_at: Some(self.now() + COPY_ANSWER_TIMEOUT),
            next_scan_at: Duration::ZERO,
        });
        self.set_problem(None);
    }

    async fn end_lead(&mut self, leading: Leading) {
        let lead = Arc::clone(&leading.lead);
        lead.fence();
        drop(leading);
        self.slot.lead.send_replace(None);
        stop_recording(lead).await;
    }

    /// Gives each other copy a sender, and requests what the protocol has decided.
    async fn tend(&mut self, leading: &mut Leading, roles: &Arc<CopySet>) {
        let lead = Arc::clone(&leading.lead);
        if self.has_passed(&mut leading.starts_at) {
            lead.start();
        }
        if self.has_passed(&mut leading.gives_up_at) {
            lead.update(Leader::give_up_waiting);
        }

        leading.senders.retain(|node, _| roles.holds(*node));
        let others = Vec::from_iter(roles.holders().filter(|node| *node != roles.leader));
        if others.is_empty() {
            self.set_problem(None);
            if lead.is_recording() {
                stop_recording(Arc::clone(&lead)).await;
            }
        } else if (leading.has_stored_epoch && lead.is_recording())
            || self.start_recording(leading).await
        {
            for node in others {
                let (context, lead) = (Arc::clone(&self.context), Arc::clone(&lead));
                let start = || {
                    self.context.spawn(
                        Sender {
                            context,
                            lead,
                            node,
                        }
                        .run(),
                    )
                };
                leading.senders.entry(node).or_insert_with(start);
            }
        }

        if roles.missed.is_some() {
            // A probation also ends while the volume is idle.
            lead.update(|_| ());
            self.wake_in(COPY_RETRY_DELAY_MAX);
        }
        if let Some((step, roles)) = lead.step() {
            self.propose(&roles, step);
        }
    }

    fn set_backup(&self, leading: &mut Leading, wanted: Option<Arc<ContinuousBackup>>) {
        if leading.backup.as_ref().map(|(current, _)| current) != wanted.as_ref() {
            leading.backup = wanted.map(|wanted| {
                let slot = Arc::clone(&self.slot);
                let size_bytes = move || slot.size_bytes();
                let upload =
                    Upload::new(Arc::clone(&leading.lead), Arc::clone(&wanted), size_bytes);
                *self.slot.upload.lock() = Arc::downgrade(&upload);
                (wanted, self.context.spawn(upload.run()))
            });
        }
    }

    async fn start_recording(&mut self, leading: &mut Leading) -> bool {
        if self.now() < leading.next_scan_at {
            self.wake_in(leading.next_scan_at.saturating_sub(self.now()));
            return false;
        }

        // After this, a restart needs a new epoch.
        let lead = Arc::clone(&leading.lead);
        let started = self.slot.store.run(move |store| {
            store.lead(lead.epoch())?;
            lead.start_recording()
        });
        let Err(error) = started.await else {
            leading.has_stored_epoch = true;
            self.set_problem(None);
            return true;
        };

        let is_slow = error.kind() == io::ErrorKind::QuotaExceeded;
        let delay = if is_slow {
            SCAN_RETRY_DELAY
        } else {
            COPY_RETRY_DELAY_MAX
        };
        self.set_problem(Some(format!("it cannot be copied: {error}")));
        leading.next_scan_at = self.now() + delay;
        self.wake_in(delay);
        false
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

async fn stop_recording(lead: Arc<Lead>) {
    let stopping = blocking(move || {
        lead.stop_recording();
        Ok(())
    });
    stopping.await.ok();
}
