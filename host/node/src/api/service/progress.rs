//! Streams the progress of a service.
use std::pin::pin;
use std::time::Duration;

use axum::response::Response;
use bytes::Bytes;
use minicloud_client::types::{ErrorBody, Progress};
use minicloud_core::id::ServiceId;
use minicloud_node_consensus::cluster::Cluster;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::super::error::ApiError;
use super::super::{State, lines};
use super::find_any;
use crate::limits::PROGRESS_INTERVAL_MIN;
use crate::manager::pacing::pause_between_reports;
use crate::manager::progress::{RunTimes, progress};

/// Streams the progress of a service: first the current one, then a line after each change. The
/// stream ends when the progress is final, or with an error if the cluster loses its quorum.
pub(super) async fn watch(api: State, name: &str) -> Result<Response, ApiError> {
    let cluster = api.cluster()?;
    let service = find_any(&cluster.read().await?, name)?.id;
    let run_times = RunTimes::since(api.clock.now());
    let ending = api.ending.clone();
    Ok(lines::response(move |sender| {
        send_progress(cluster, service, run_times, sender, ending)
    }))
}

async fn send_progress(
    cluster: Cluster,
    service: ServiceId,
    mut run_times: RunTimes,
    sender: mpsc::Sender<Bytes>,
    ending: CancellationToken,
) {
    let mut changes = cluster.changes();
    let mut quorum_lost = pin!(cluster.quorum_lost());
    let mut last = None;
    loop {
        let started = Instant::now();
        changes.borrow_and_update();
        let state = cluster.state();
        run_times.update(&state, service);
        let current = progress(&state, service, &run_times);
        let verify_ms = current.verify_ms;

        let mut pause = Duration::ZERO;
        if last.as_ref() != Some(&current) {
            if sender.send(lines::line(&current)).await.is_err() || is_final(&current) {
                return;
            }
            last = Some(current);
            pause = PROGRESS_INTERVAL_MIN;
        }
        pause_between_reports(started, pause).await;

        tokio::select! {
            () = sleep(Duration::from_millis(verify_ms)), if verify_ms > 0 => {}
            changed = changes.changed() => if changed.is_err() { return },
            error = &mut quorum_lost => {
                let error = ErrorBody::from(ApiError::from(error));
                let _ = sender.send(lines::line(&error)).await;
                return;
            }
            () = sender.closed() => return,
            () = ending.cancelled() => return,
            () = cluster.ended() => return,
        }
    }
}

/// Whether the stream ends, because the progress cannot change without a new request.
fn is_final(progress: &Progress) -> bool {
    progress.removed || progress.converged || progress.is_paused() || progress.cannot_converge()
}
