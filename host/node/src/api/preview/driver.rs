//! The leader's part of previews: it clones, compacts and advances them, and removes those that have expired.
//!
//! It keeps nothing that the next leader needs.

use std::collections::BTreeSet;
use std::sync::Arc;

use minicloud_client::types::{CopyVolume, RunSql};
use minicloud_core::deployment::STACK_LABEL;
use minicloud_core::id::PreviewId;
use minicloud_core::preview::{
    CLONE_LABEL, Preview, PreviewCommand, PreviewState, PreviewStep, VolumeClone,
};
use minicloud_node_consensus::cluster::Cluster;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tracing::{Instrument, debug, info_span};

use super::super::error::ApiError;
use super::super::{Context, sql, volume};
use crate::limits::{
    DEPLOYMENT_CHECK_INTERVAL, PREVIEW_CHORE_PATIENCE, PROGRESS_INTERVAL_MIN, SNAPSHOT_RETRY_DELAY,
};

/// Deleted rows stay in free pages and in the write-ahead log, where the branch could read them.
const COMPACTION: [&str; 2] = ["VACUUM", "PRAGMA wal_checkpoint(TRUNCATE)"];

/// Returns when this node is no manager any more.
pub(in crate::api) async fn run(api: &Arc<Context>, cluster: &Cluster) {
    let mut leadership = cluster.leadership();
    while leadership.wait_for(|now| now.leading).await.is_ok() {
        tokio::select! {
            biased;
            _ = async { leadership.wait_for(|now| !now.leading).await.is_ok() } => {}
            () = lead(api, cluster) => return,
        }
    }
}

async fn lead(api: &Arc<Context>, cluster: &Cluster) {
    let mut changes = cluster.changes();
    let (mut known, mut drivers) = (BTreeSet::new(), JoinSet::new());
    loop {
        changes.borrow_and_update();
        while let Some(Ok(ended)) = drivers.try_join_next() {
            known.remove(&ended);
        }
        for row in cluster.state().previews().filter(|row| has_work(api, row)) {
            if known.insert(row.id) {
                let span = info_span!("preview", stack = row.stack);
                drivers.spawn(drive(api.clone(), cluster.clone(), row.id).instrument(span));
            }
        }

        sleep(PROGRESS_INTERVAL_MIN).await;
        let has_previews = cluster.state().previews().next().is_some();
        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            () = sleep(DEPLOYMENT_CHECK_INTERVAL), if has_previews => {}
        }
    }
}

fn has_work(api: &Context, row: &Preview) -> bool {
    !row.is_settled() || has_expired(api, row)
}

fn has_expired(api: &Context, row: &Preview) -> bool {
    row.state != PreviewState::Removing && api.clock.now() >= row.expires_at
}

async fn drive(api: Arc<Context>, cluster: Cluster, id: PreviewId) -> PreviewId {
    let mut changes = cluster.changes();
    while let Some(row) = cluster
        .state()
        .preview(id)
        .filter(|row| has_work(&api, row))
        .cloned()
    {
        let has_moved = |_: &_| {
            cluster
                .state()
                .preview(id)
                .is_none_or(|now| now.revision != row.revision)
        };
        tokio::select! {
            biased;
            is_open = async { changes.wait_for(has_moved).await.is_ok() } => if !is_open { break },
            () = work(&api, &cluster, &row) => {}
        }
    }
    id
}

/// Works on one revision. Never returns.
async fn work(api: &Arc<Context>, cluster: &Cluster, row: &Preview) {
    let (id, revision, mut changes) = (row.id, row.revision, cluster.changes());
    let fail = |cause| PreviewCommand::Fail {
        id,
        revision,
        cause,
    };
    loop {
        changes.borrow_and_update();
        let step = cluster.state().preview_step(row);
        let command = match step {
            _ if has_expired(api, row) => PreviewCommand::Expire { id },
            PreviewStep::Advance => PreviewCommand::Advance { id, revision },
            PreviewStep::Clone(clone) => match persist(|| self::clone(api, row, &clone)).await {
                Ok(()) => continue,
                Err(cause) => fail(cause),
            },
            PreviewStep::Compact => match persist(|| compact(api, row)).await {
                Ok(()) => PreviewCommand::Advance { id, revision },
                Err(cause) => fail(format!(
                    "cannot remove the scrubbed data from the database: {cause}"
                )),
            },
            _ => {
                let _ = timeout(DEPLOYMENT_CHECK_INTERVAL, changes.changed()).await;
                continue;
            }
        };

        if let Err(error) = cluster.propose(command.into()).await {
            debug!(%error, "cannot record the progress");
        }
        sleep(DEPLOYMENT_CHECK_INTERVAL).await;
    }
}

/// Tries again for a while, because a volume or a task may be moving to another node.
async fn persist<F: Future<Output = Result<(), ApiError>>>(
    chore: impl Fn() -> F,
) -> Result<(), String> {
    let started = Instant::now();
    loop {
        match chore().await {
            Err(error) if error.is_temporary() && started.elapsed() < PREVIEW_CHORE_PATIENCE => {
                sleep(SNAPSHOT_RETRY_DELAY).await;
            }
            result => return result.map_err(ApiError::into_message),
        }
    }
}

async fn clone(api: &Arc<Context>, row: &Preview, clone: &VolumeClone) -> Result<(), ApiError> {
    if api
        .read()
        .await?
        .volume_named(&clone.target)
        .is_some_and(|done| !done.is_filling)
    {
        return Ok(());
    }

    let mut request = CopyVolume::default();
    request
        .labels
        .insert(STACK_LABEL.to_owned(), row.stack.clone());
    request
        .labels
        .insert(CLONE_LABEL.to_owned(), row.id.to_string());
    volume::snapshots::copy_as(api, &clone.source, "clone", clone.target.clone(), request).await
}

async fn compact(api: &Context, row: &Preview) -> Result<(), ApiError> {
    let state = api.read().await?;
    for service in state
        .services_of_preview(row)
        .filter(|service| sql::is_database(api, service))
    {
        for statement in COMPACTION {
            let request = RunSql {
                sql: statement.to_owned(),
                write: true,
            };
            let result = sql::execute(api, &state, service, &request).await?;
            let is_busy = result
                .rows
                .first()
                .and_then(|row| row.first())
                .is_some_and(|busy| busy.as_deref() != Some("0"));
            if is_busy {
                return Err(ApiError::unavailable("a client still reads it"));
            }
        }
    }
    Ok(())
}
