//! Notices that the disk of this node hangs or has failed, and lets other copies take over the volumes that it leads.
//!
//! The leases continue on such a node. The calls of a task are not enough to tell: a large `fsync` can take long on a
//! good disk, and a task that cannot start makes no calls. All volumes share one disk, so one small probe is enough.
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use minicloud_core::copies::{CopySet, CopyStep, DiskFault, Proposal};
use rustix::io::Errno;
use tokio::time::{sleep, timeout};
use tracing::warn;

use super::Copies;
use super::slot::Slot;
use crate::host::blocking;
use crate::limits::{DISK_PROBE_INTERVAL, DISK_PROBE_TIMEOUT, PROPOSAL_INTERVAL};

pub(super) async fn run(copies: Weak<Copies>) {
    loop {
        sleep(DISK_PROBE_INTERVAL).await;
        match copies.upgrade() {
            Some(copies) => check_disk(&copies).await,
            None => return,
        }
    }
}

async fn check_disk(copies: &Copies) {
    let Some((slot, _)) = led_with_followers(copies).pop() else {
        return;
    };
    let mut probe = pin!(blocking(move || slot.disk.probe()));

    // A clock would also count the time for which the whole node was paused.
    let mut waited = Duration::ZERO;
    let result = loop {
        if let Ok(result) = timeout(PROPOSAL_INTERVAL, &mut probe).await {
            break result;
        }
        if waited >= DISK_PROBE_TIMEOUT {
            resign(copies);
            continue;
        }

        waited += PROPOSAL_INTERVAL;
        if waited >= DISK_PROBE_TIMEOUT {
            warn!(
                ?waited,
                "the disk hangs; other copies of its volumes may take over"
            );
        }
    };

    // Other errors, such as too many open files, say nothing about the disk.
    if let Err(error) = result
        && let Some(Errno::IO | Errno::ROFS) = Errno::from_io_error(&error)
    {
        warn!(%error, "the disk has failed; other copies of its volumes may take over");
        resign(copies);
    }
}

fn resign(copies: &Copies) {
    for (slot, roles) in led_with_followers(copies) {
        match slot.lead() {
            // A follower in sync is unreachable. It may be lost for good, while this disk recovers.
            Some(lead) if !lead.may_run() => {}
            Some(lead) => lead.update(|protocol| protocol.report(DiskFault::Broken)),
            // The driver waits for the disk in its promotion.
            None => {
                let proposal = Proposal::new(slot.volume, &roles, CopyStep::Resign);
                copies.context.host.propose(proposal);
            }
        }
    }
}

fn led_with_followers(copies: &Copies) -> Vec<(Arc<Slot>, Arc<CopySet>)> {
    let mut led = Vec::new();
    for slot in copies.slots.lock().values() {
        if let Some(roles) = slot.roles()
            && roles.is_led_by(copies.context.node)
            && roles.followers().next().is_some()
        {
            led.push((Arc::clone(slot), roles));
        }
    }
    led
}
