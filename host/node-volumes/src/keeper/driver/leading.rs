//! What the driver does while its copy leads: starts the senders, the notes and the backup, and asks for new roles.
use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::copies::protocol::Leader;
use minicloud_core::copies::{ContinuousBackup, CopySet, CopyStep, Mark, Proposal, Source};
use minicloud_core::id::NodeId;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::super::watch;
use super::Driver;
use crate::backup::Upload;
use crate::host::blocking;
use crate::lead::Lead;
use crate::limits::{
    CONFIRM_INTERVAL, COPY_ANSWER_TIMEOUT, COPY_RETRY_DELAY_MAX, LAST_NOTE_WAIT, PROPOSAL_INTERVAL,
    SCAN_RETRY_DELAY,
};
use crate::sender::Sender;
use crate::store::{Promoted, Store};
use crate::tree::Size;

pub(super) struct Leading {
    pub(super) lead: Arc<Lead>,
    source: Source,
    /// The size that the folder had before a restart, until it is compared.
    pub(super) noted_size: Option<Size>,
    senders: BTreeMap<NodeId, AbortOnDropHandle<()>>,
    backup: Option<(Arc<ContinuousBackup>, AbortOnDropHandle<()>)>,
    notes: Option<AbortOnDropHandle<()>>,
    _patrol: AbortOnDropHandle<()>,
    /// Whether the disk says that this copy has led in this epoch.
    has_stored_epoch: bool,
    /// Each is `None` once it has passed.
    starts_at: Option<Duration>,
    gives_up_at: Option<Duration>,
    /// The earliest time for the next use of the disk after a failure.
    retries_at: Duration,
    confirms_at: Duration,
    /// While the roles have a reserve, the end of the wait for the note.
    last_note_due_at: Option<Duration>,
}

impl Driver {
    pub(super) fn publish_lead(
        &mut self,
        roles: &Arc<CopySet>,
        source: Source,
        promoted: Option<Promoted>,
    ) {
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
        let patrol = watch::patrol(Arc::clone(&self.context), Arc::clone(&lead));
        self.leading = Some(Leading {
            lead,
            source,
            noted_size: None,
            senders: BTreeMap::new(),
            backup: None,
            notes: None,
            _patrol: self.context.spawn(patrol),
            has_stored_epoch,
            starts_at: Some(starts_at),
            gives_up_at: Some(self.now() + COPY_ANSWER_TIMEOUT),
            retries_at: Duration::ZERO,
            confirms_at: Duration::ZERO,
            last_note_due_at: None,
        });
        self.set_problem(None);
    }

    pub(super) async fn end_lead(&mut self, leading: Leading) {
        let lead = Arc::clone(&leading.lead);
        lead.fence();
        drop(leading);
        self.slot.lead.send_replace(None);
        stop_recording(Arc::clone(&lead)).await;

        if lead.has_lost_data()
            && let Err(error) = self.slot.store.run(Store::note_lost_files).await
        {
            warn!(%error, "cannot note that the copy has lost files");
        }
    }

    /// Gives each other copy a sender, and requests what the protocol has decided.
    pub(super) async fn tend(&mut self, leading: &mut Leading, roles: &Arc<CopySet>) {
        let lead = Arc::clone(&leading.lead);
        let is_prepared = self.prepare(leading, roles).await;
        leading.senders.retain(|node, _| roles.holds(*node));
        if roles.must_begin() {
            leading.gives_up_at = Some(self.now() + COPY_ANSWER_TIMEOUT);
        } else if is_prepared {
            self.start_senders(leading, roles);
        }

        // The fallback has all acknowledged changes only as long as no task runs here.
        if roles.history.fallback.is_none() && self.has_passed(&mut leading.starts_at) {
            lead.start();
        }
        if !roles.must_begin() && self.has_passed(&mut leading.gives_up_at) {
            lead.update(Leader::give_up_waiting);
        }
        if roles.missed.is_some() {
            // A probation also ends while the volume is idle.
            lead.update(|_| ());
            self.wake_in(COPY_RETRY_DELAY_MAX);
        }

        if roles.history.reserve.is_none() {
            leading.last_note_due_at = None;
        }

        if let Some((step, roles)) = lead.step() {
            self.propose(&roles, step);
        } else if roles.history.reserve.is_some() {
            self.confirm_alone(leading, roles);
        } else if !roles.must_begin() {
            self.confirm(leading, roles);
        } else if leading.has_stored_epoch {
            self.propose(roles, CopyStep::Begin(leading.source));
        }
    }

    pub(super) fn set_backup(&self, leading: &mut Leading, wanted: Option<Arc<ContinuousBackup>>) {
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

    /// Stores the epoch, and records the changes if there are other copies. Returns whether that has succeeded.
    async fn prepare(&mut self, leading: &mut Leading, roles: &CopySet) -> bool {
        let lead = Arc::clone(&leading.lead);
        let has_others = roles.holders().nth(1).is_some();
        if !has_others {
            self.set_problem(None);
            if lead.is_recording() {
                stop_recording(Arc::clone(&lead)).await;
            }
        }

        let needs_epoch = has_others || roles.must_begin() || roles.was_recovered;
        if (leading.has_stored_epoch || !needs_epoch) && (lead.is_recording() || !has_others) {
            return true;
        }
        if self.now() < leading.retries_at {
            self.wake_in(leading.retries_at.saturating_sub(self.now()));
            return false;
        }

        let prepared = async {
            self.store_epoch(leading).await?;
            if has_others {
                start_recording(leading).await?;
            }
            io::Result::Ok(())
        };
        let Err(error) = prepared.await else {
            self.set_problem(None);
            return true;
        };

        let delay = match error.kind() {
            io::ErrorKind::QuotaExceeded => SCAN_RETRY_DELAY,
            _ => COPY_RETRY_DELAY_MAX,
        };
        if has_others {
            self.set_problem(Some(format!("it cannot be copied: {error}")));
        }
        leading.retries_at = self.now() + delay;
        self.wake_in(delay);
        false
    }

    /// After this, a restart needs a new epoch.
    async fn store_epoch(&self, leading: &mut Leading) -> io::Result<()> {
        if !leading.has_stored_epoch {
            let epoch = leading.lead.epoch();
            self.slot.store.run(move |store| store.lead(epoch)).await?;
            leading.has_stored_epoch = true;
        }
        Ok(())
    }

    fn start_senders(&self, leading: &mut Leading, roles: &CopySet) {
        let (context, lead) = (&self.context, &leading.lead);
        for node in roles.holders().filter(|node| *node != roles.leader) {
            leading.senders.entry(node).or_insert_with(|| {
                let (context, lead) = (Arc::clone(context), Arc::clone(lead));
                self.context.spawn(
                    Sender {
                        context,
                        lead,
                        node,
                    }
                    .run(),
                )
            });
        }

        if leading.senders.is_empty() {
            leading.notes = None;
        } else if leading.notes.is_none() {
            let notes = watch::keep_notes(Arc::clone(&self.slot), Arc::clone(lead));
            leading.notes = Some(context.spawn(notes));
        }
    }

    /// Tells the cluster all that was acknowledged with the last follower. The task waits for that.
    fn confirm_alone(&mut self, leading: &mut Leading, roles: &CopySet) {
        let (lead, now) = (&leading.lead, self.now());
        // The position stands still only once the protocol has these roles.
        if !lead.read(|protocol| protocol.is_leading() && protocol.roles().version == roles.version)
        {
            return self.wake_in(PROPOSAL_INTERVAL);
        }

        let (acknowledged, noted) = (lead.read(Leader::acknowledged), *lead.noted.lock());
        let due_at = *leading.last_note_due_at.get_or_insert(now + LAST_NOTE_WAIT);
        if noted < acknowledged && now < due_at {
            return self.wake_in(due_at - now);
        }
        self.propose(roles, CopyStep::Confirm(noted.unwrap_or(0)));
    }

    /// Tells the cluster from time to time what the disk has noted.
    fn confirm(&mut self, leading: &mut Leading, roles: &CopySet) {
        let noted = *leading.lead.noted.lock();
        let is_news = |position: &u64| Mark::new(roles.epoch, *position) > roles.history.confirmed;
        let Some(position) = noted.filter(is_news).filter(|_| roles.history.is_kept) else {
            return;
        };

        // A failover is slower before the first confirmation of an epoch.
        if roles.history.confirmed.epoch < roles.epoch {
            leading.confirms_at = self.now() + CONFIRM_INTERVAL;
            return self.propose(roles, CopyStep::Confirm(position));
        }
        if self.now() >= leading.confirms_at {
            leading.confirms_at = self.now() + CONFIRM_INTERVAL;
            let proposal = Proposal::new(self.slot.volume, roles, CopyStep::Confirm(position));
            self.context.host.propose(proposal);
        }
        self.wake_in(leading.confirms_at.saturating_sub(self.now()));
    }
}

async fn start_recording(leading: &mut Leading) -> io::Result<()> {
    let lead = Arc::clone(&leading.lead);
    let size = blocking(move || lead.start_recording()).await?;

    // Either the last changes before the restart have removed something, or somebody else has. Every other copy
    // may then be better.
    if leading
        .noted_size
        .take()
        .is_some_and(|old| size.is_below(old))
    {
        leading.source = Source::folder(Mark::default());
    }
    Ok(())
}

async fn stop_recording(lead: Arc<Lead>) {
    let stopping = blocking(move || {
        lead.stop_recording();
        Ok(())
    });
    stopping.await.ok();
}
