//! Asks the cluster to end the deleted volumes of this node: when their time is over, or when the disk gets full.
use std::sync::Arc;

use minicloud_core::copies::{CopySet, CopyStep, Proposal};
use minicloud_core::id::VolumeId;
use minicloud_core::time::Timestamp;
use tokio::time::sleep;

use super::Copies;
use crate::host::blocking;
use crate::limits::DELETED_POLL_INTERVAL;

struct Deleted {
    at: Timestamp,
    expires_at: Timestamp,
    volume: VolumeId,
    roles: Arc<CopySet>,
}

impl Copies {
    pub(super) async fn end_deleted_volumes(self: Arc<Self>) {
        let (host, mut dropped) = (&self.context.host, None);
        loop {
            let changed = self.new_roles.notified();
            let deleted = self.deleted();
            let Some(oldest) = deleted.iter().min_by_key(|deleted| deleted.at) else {
                changed.await;
                continue;
            };

            let now = host.wall_time();
            for over in deleted.iter().filter(|deleted| deleted.expires_at <= now) {
                host.propose(Proposal::new(over.volume, &over.roles, CopyStep::Expire));
            }

            // The space of the last one may be enough, once its files are gone.
            let is_removing = dropped.is_some_and(|volume| self.is_removing(volume));
            let disk = (self.context.disks)(oldest.volume);
            if !is_removing
                && blocking(move || disk.is_nearly_full())
                    .await
                    .unwrap_or(false)
            {
                host.propose(Proposal::new(oldest.volume, &oldest.roles, CopyStep::Drop));
                dropped = Some(oldest.volume);
            }
            sleep(DELETED_POLL_INTERVAL).await;
        }
    }

    fn deleted(&self) -> Vec<Deleted> {
        let mut deleted = Vec::new();
        for slot in self.slots.lock().values() {
            if let Some(roles) = slot.roles()
                && let Some(deletion) = &roles.deletion
            {
                deleted.push(Deleted {
                    at: deletion.at,
                    expires_at: deletion.expires_at,
                    volume: slot.volume,
                    roles: Arc::clone(&roles),
                });
            }
        }
        deleted
    }

    fn is_removing(&self, volume: VolumeId) -> bool {
        let slots = self.slots.lock();
        slots.get(&volume).is_some_and(|slot| !slot.is_held())
    }
}
