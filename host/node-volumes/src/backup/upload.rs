//! Keeps the backup of one volume up to date while this node leads it.
//!
//! The task never waits for the bucket. If too many changes accumulate, a new run begins.
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use minicloud_client::types::BackupProgress;
use minicloud_core::copies::ContinuousBackup;
use minicloud_core::time::Timestamp;
use minicloud_node_base::backoff::Backoff;
use minicloud_node_transport::frame;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::base::Pieces;
use super::catalog::{BaseName, Catalog, Run};
use super::{Base, Bucket};
use crate::host::blocking;
use crate::lead::{Lead, Overflow, Tap};
use crate::limits::{BACKUP_BASE_INTERVAL, BACKUP_INTERVAL, PIECE_BYTES, SCAN_RETRY_DELAY};
use crate::record::encode;

/// A new base is due when the log since the last one is so many times as large as the volume.
const LOG_FACTOR_MAX: u64 = 4;
/// A smaller log is never a reason for a base.
const LOG_BYTES_MIN: u64 = 256 << 20;
/// Each attempt to list too many files pauses the task.
const TOO_MANY_FILES_DELAY: Duration = Duration::from_secs(3_600);
const PRUNE_INTERVAL: Duration = Duration::from_secs(3_600);

pub struct Upload {
    lead: Arc<Lead>,
    settings: Arc<ContinuousBackup>,
    /// Returns the size limit of the volume.
    size_bytes: Box<dyn Fn() -> Option<u64> + Send + Sync>,
    progress: watch::Sender<BackupProgress>,
    /// Starts the next round of the log at once.
    hurry: Notify,
}

struct Running<'a> {
    upload: &'a Upload,
    bucket: Bucket,
    run: Run,
    tap: Arc<Tap>,
    /// The bucket has the log up to this position.
    uploaded: watch::Sender<u64>,
    /// The size of the log since the last base began.
    log_bytes: AtomicU64,
    /// Whether the run has a base, so that its log can be used.
    has_base: AtomicBool,
}

impl Upload {
    pub fn new(
        lead: Arc<Lead>,
        settings: Arc<ContinuousBackup>,
        size_bytes: impl Fn() -> Option<u64> + Send + Sync + 'static,
    ) -> Arc<Upload> {
        Arc::new(Upload {
            lead,
            settings,
            size_bytes: Box::new(size_bytes),
            progress: watch::Sender::default(),
            hurry: Notify::new(),
        })
    }

    pub fn progress(&self) -> BackupProgress {
        self.progress.borrow().clone()
    }

    /// Waits until the bucket has all changes so far, or has failed.
    pub async fn flush(&self) {
        let now = Some(self.lead.host.wall_time());
        let mut progress = self.progress.subscribe();
        self.hurry.notify_one();
        let is_over = |new: &BackupProgress| new.saved_at_ms >= now || new.problem.is_some();
        progress.wait_for(is_over).await.ok();
    }

    pub async fn run(self: Arc<Self>) {
        let mut backoff = Backoff::new(Duration::from_secs(1), SCAN_RETRY_DELAY);
        loop {
            let began = Instant::now();
            let running = async { self.one_run(self.connect().await?).await };
            let Err(error) = Box::pin(running).await;
            self.report(Some(&error));
            self.edit(|progress| progress.upload_percent = None);

            if began.elapsed() > SCAN_RETRY_DELAY {
                backoff.reset();
            }
            sleep(match error.kind() {
                io::ErrorKind::QuotaExceeded => TOO_MANY_FILES_DELAY,
                _ => backoff.next_delay(),
            })
            .await;
        }
    }

    async fn connect(&self) -> io::Result<Bucket> {
        let lead = &self.lead;
        lead.wait_until(Lead::may_run).await;
        Bucket::open(&lead.host.bucket(lead.volume(), &self.settings).await?)
    }

    pub(crate) async fn one_run(&self, bucket: Bucket) -> io::Result<Infallible> {
        let (lead, host) = (Arc::clone(&self.lead), &self.lead.host);
        let catalog = self.insist(|| Catalog::read(&bucket)).await;
        let run = catalog.next_run(lead.epoch(), host.wall_time());
        self.edit(|progress| progress.oldest_ms = catalog.bases.first().map(|base| base.at));

        let (tap, _, position) = blocking(move || Tap::open(&lead, Overflow::TapFails)).await?;
        let running = Running {
            upload: self,
            bucket,
            run,
            tap: Arc::new(tap),
            uploaded: watch::Sender::new(position),
            log_bytes: AtomicU64::new(0),
            has_base: AtomicBool::new(false),
        };
        tokio::select! {
            ended = running.upload_log() => ended,
            ended = running.upload_bases() => ended,
        }
    }

    /// Repeats work on the bucket until it succeeds.
    async fn insist<T, F: Future<Output = io::Result<T>>>(&self, work: impl Fn() -> F) -> T {
        let mut has_failed = false;
        loop {
            match work().await {
                Ok(value) => {
                    if has_failed {
                        self.report(None);
                    }
                    return value;
                }
                Err(error) => self.report(Some(&error)),
            }
            has_failed = true;
            sleep(BACKUP_INTERVAL).await;
        }
    }

    fn report(&self, error: Option<&io::Error>) {
        let problem = error.map(ToString::to_string);
        self.edit(|progress| {
            if problem.is_some() && progress.problem != problem {
                warn!(problem, url = self.settings.url, "a backup is delayed");
            }
            progress.problem = problem;
        });
    }

    fn edit(&self, edit: impl FnOnce(&mut BackupProgress)) {
        self.progress.send_modify(edit);
    }
}

impl Running<'_> {
    async fn upload_log(&self) -> io::Result<Infallible> {
        let (upload, lead) = (self.upload, &self.upload.lead);
        loop {
            let (began, now) = (Instant::now(), lead.host.wall_time());
            let end = lead.read(|protocol| protocol.end());
            lead.request_sync();
            lead.synced(end).await;

            while let entries = self.tap.take(end, PIECE_BYTES)?
                && let Some(last) = entries.last()
            {
                let (name, log) = (
                    self.run.log(*self.uploaded.borrow()),
                    frame::encode(&entries)?,
                );
                upload.insist(|| self.bucket.put(&name, log.clone())).await;
                self.log_bytes
                    .fetch_add(log.len() as u64, Ordering::Relaxed);
                self.uploaded.send_replace(last.position);
            }
            if self.has_base.load(Ordering::Relaxed) {
                upload.edit(|progress| progress.saved_at_ms = Some(now));
            }

            let pause = BACKUP_INTERVAL.saturating_sub(began.elapsed());
            tokio::select! {
                () = sleep(pause) => {}
                () = upload.hurry.notified() => {}
                () = self.tap.filled() => {}
            }
        }
    }

    async fn upload_bases(&self) -> io::Result<Infallible> {
        let retention = self.upload.settings.retention();
        loop {
            let (began, mut pruned) = (Instant::now(), None);
            let (end, used_bytes) = self.upload_base().await?;
            let log_bytes_max = LOG_BYTES_MIN.max(used_bytes.saturating_mul(LOG_FACTOR_MAX));

            let is_due = || {
                let is_old = began.elapsed() >= retention.min(BACKUP_BASE_INTERVAL);
                let is_long = self.log_bytes.load(Ordering::Relaxed) > log_bytes_max;
                *self.uploaded.borrow() > end && (is_old || is_long)
            };
            loop {
                let interval = PRUNE_INTERVAL.min(retention / 2);
                if pruned.is_none_or(|at: Instant| at.elapsed() >= interval) {
                    pruned = Some(Instant::now());
                    self.prune(retention).await;
                }
                sleep(BACKUP_INTERVAL).await;
                if is_due() {
                    break;
                }
            }
        }
    }

    /// Returns the position at which the base is complete, and the size of the volume.
    async fn upload_base(&self) -> io::Result<(u64, u64)> {
        let (upload, bucket) = (self.upload, &self.bucket);
        let first_log = *self.uploaded.borrow();
        self.log_bytes.store(0, Ordering::Relaxed);
        upload.edit(|progress| progress.upload_percent = Some(0));

        let tap = Arc::clone(&self.tap);
        let look = move || tap.look(|folder, end| (folder.tree.clone(), end));
        let (tree, position) = blocking(look).await?;
        let known = upload.insist(|| async { Catalog::read(bucket).await?.pieces(bucket).await });
        let pieces = Pieces {
            bucket,
            tap: &self.tap,
            folder: self.run.pieces(first_log),
            known: Mutex::new(known.await),
        };
        let report = |percent| upload.edit(|progress| progress.upload_percent = Some(percent));
        let pieces = upload.insist(|| pieces.upload(&tree, report)).await;

        let tap = Arc::clone(&self.tap);
        let look = move || tap.look(|_, end| (end, tap.lead.host.wall_time()));
        let (end, at) = blocking(look).await?;
        upload.hurry.notify_one();
        let mut uploaded = self.uploaded.subscribe();
        uploaded.wait_for(|uploaded| *uploaded >= end).await.ok();

        // A leader that was replaced must not complete a run that is newer than that of its successor.
        upload.lead.request_sync();
        upload.lead.synced(end).await;
        upload.lead.wait_until(Lead::may_run).await;

        let base = frame::encode(&Base {
            tree: encode(&tree.records()),
            position,
            end,
            at,
            pieces,
            size_bytes: (upload.size_bytes)(),
        })?;
        let run = self.run;
        let name = BaseName { run, first_log, at }.name();
        upload.insist(|| bucket.put(&name, base.clone())).await;

        info!(name, "uploaded a base of the backup");
        self.has_base.store(true, Ordering::Relaxed);
        upload.edit(|progress| {
            (progress.upload_percent, progress.problem) = (None, None);
            progress.saved_at_ms = progress.saved_at_ms.max(Some(at));
            progress.oldest_ms.get_or_insert(at);
        });
        upload.hurry.notify_one();
        Ok((end, tree.used_bytes()))
    }

    /// A failure delays no upload. The credentials may forbid removals on purpose.
    async fn prune(&self, retention: Duration) {
        let now = self.upload.lead.host.wall_time();
        let oldest = Timestamp(now.0.saturating_sub(retention.as_millis() as u64));
        let pruning = async {
            let catalog = Catalog::read(&self.bucket).await?;
            catalog.prune(&self.bucket, self.run, oldest).await
        };
        match pruning.await {
            Ok(first) => self.upload.edit(|progress| progress.oldest_ms = first),
            Err(error) => warn!(%error, "cannot remove the old objects of a backup"),
        }
    }
}
