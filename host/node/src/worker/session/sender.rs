//! The half of a session that sends messages to the leader.
use minicloud_core::id::Index;
use minicloud_core::limits::HEARTBEAT_INTERVAL;
use minicloud_node_base::backoff::jittered;
use minicloud_node_base::env::Random;
use minicloud_node_transport::frame;
use tokio::io::AsyncWrite;
use tokio::time::{Instant, sleep_until};

use super::handle::Shared;
use super::outbox::Batch;
use crate::manager::dispatcher::message::ToLeader;

/// Sends heartbeats, acknowledgements and statuses. Returns when the connection is lost.
pub(super) async fn send_messages(
    shared: &Shared,
    mut writer: impl AsyncWrite + Unpin,
    random: &dyn Random,
) -> std::io::Error {
    let mut applied = shared.applied.subscribe();
    let mut gone = shared.gone.subscribe();
    let mut addresses = shared.public_addresses.subscribe();
    let mut acknowledged = Index(0);
    let mut beat_at = Instant::now();

    loop {
        let index = *applied.borrow_and_update();
        let sent = send_due(
            shared,
            &mut writer,
            index,
            &mut acknowledged,
            &mut beat_at,
            random,
        );
        if let Err(error) = sent.await {
            return error;
        }

        let wake_at = shared
            .outbox
            .lock()
            .wake_at()
            .map_or(beat_at, |due| due.min(beat_at));
        let message = tokio::select! {
            () = sleep_until(wake_at) => None,
            () = shared.reports.notified() => None,
            _ = applied.changed() => None,
            Ok(()) = gone.changed() => {
                Some(ToLeader::VolumesRemoved { volumes: gone.borrow_and_update().clone() })
            }
            Ok(()) = addresses.changed() => {
                Some(ToLeader::PublicAddresses { addresses: addresses.borrow_and_update().clone() })
            }
        };
        if let Some(message) = message
            && let Err(error) = frame::write(&mut writer, &message).await
        {
            return error;
        }

        // Lets other tasks run first, so that their reports are part of the next batch.
        tokio::task::yield_now().await;
    }
}

/// Sends the heartbeat, the acknowledgement and the statuses that are due.
async fn send_due(
    shared: &Shared,
    writer: &mut (impl AsyncWrite + Unpin),
    applied: Index,
    acknowledged: &mut Index,
    beat_at: &mut Instant,
    random: &dyn Random,
) -> std::io::Result<()> {
    let now = Instant::now();
    if now >= *beat_at {
        *beat_at = now + jittered(HEARTBEAT_INTERVAL, 10, random.next_u64());
        frame::write(writer, &ToLeader::Heartbeat).await?;
    }
    if applied != *acknowledged {
        *acknowledged = applied;
        frame::write(writer, &ToLeader::Acknowledge { index: applied }).await?;
    }

    let proposals = std::mem::take(&mut *shared.proposals.lock());
    if !proposals.is_empty() {
        let proposals = proposals.into_values().collect();
        frame::write(writer, &ToLeader::Proposals { proposals }).await?;
    }

    let batch = shared.outbox.lock().next_batch(now);
    if let Some(Batch { sequence, tasks }) = batch {
        frame::write(writer, &ToLeader::Report { sequence, tasks }).await?;
    }
    Ok(())
}
