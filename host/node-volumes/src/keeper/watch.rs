//! The background work of a leading copy: checks its folder, and notes on its disk how far it has come.
//!
//! This runs beside the driver, which must be able to resign while the disk hangs.
use std::io;
use std::sync::Arc;

use minicloud_core::copies::Mark;
use minicloud_core::copies::protocol::Leader;
use tokio::time::{sleep, timeout};
use tracing::debug;

use super::slot::Slot;
use crate::host::{Context, blocking};
use crate::lead::Lead;
use crate::limits::{NOTE_INTERVAL, PATROL_INTERVAL};
use crate::store::Note;

pub(super) async fn patrol(context: Arc<Context>, lead: Arc<Lead>) {
    loop {
        sleep(PATROL_INTERVAL).await;
        if lead.has_users() || lead.has_other_copies() {
            let (_permit, lead) = (context.patrols.acquire().await, Arc::clone(&lead));
            // A loss ends the lead, and the disk watch of the node reports other failures.
            blocking(move || lead.patrol()).await.ok();
        }
    }
}

pub(super) async fn keep_notes(slot: Arc<Slot>, lead: Arc<Lead>) {
    let has_news = |lead: &Lead| lead.read(Leader::acknowledged) > *lead.noted.lock();
    loop {
        // Without a follower in sync, a change wakes nobody.
        timeout(PATROL_INTERVAL, lead.wait_until(has_news))
            .await
            .ok();
        if !has_news(&lead) {
            continue;
        }

        match note(&slot, &lead).await {
            Ok(()) => slot.wake.notify_one(),
            Err(error) => debug!(%error, "cannot note the position of the leading copy"),
        }
        sleep(NOTE_INTERVAL).await;
    }
}

pub(super) async fn note(slot: &Slot, lead: &Arc<Lead>) -> io::Result<()> {
    let own = Arc::clone(lead);
    let size = blocking(move || Ok(own.changes.read().as_ref().map(|folder| folder.tree.size())));
    let size = size.await?;

    let lead = Arc::clone(lead);
    let noting = slot.store.run(move |store| {
        // The lock of the store keeps the notes in order.
        let Some((size, position)) = size.zip(lead.read(Leader::acknowledged)) else {
            return Ok(());
        };
        let position = position.max(lead.noted.lock().unwrap_or(0));
        store.write_note(Note {
            mark: Mark::new(lead.epoch(), position),
            is_confirmed: true,
            size,
        })?;
        *lead.noted.lock() = Some(position);
        Ok(())
    });
    noting.await
}
