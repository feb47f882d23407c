//! One run of a backup: uploads its log and its bases, checks them, and removes what is too old.
use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use minicloud_backup::continuous::{BaseName, Catalog, Run};
use minicloud_core::time::Timestamp;
use minicloud_node_transport::frame;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::super::base::Pieces;
use super::super::inventory::Inventory;
use super::super::{Base, Bucket};
use super::Upload;
use crate::host::blocking;
use crate::lead::{Lead, Overflow, Tap};
use crate::limits::{
    BACKUP_BASE_INTERVAL, BACKUP_INTERVAL, BACKUP_LISTING_INTERVAL, BACKUP_OWNER_INTERVAL,
    PIECE_BYTES,
};
use crate::record::encode;

/// A new base is due when the log since the last one is so many times as large as the volume.
const LOG_FACTOR_MAX: u64 = 4;
/// A smaller log is never a reason for a base.
const LOG_BYTES_MIN: u64 = 256 << 20;

pub(super) struct Running<'a> {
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
    inventory: Inventory,
}

impl<'a> Running<'a> {
    pub(super) async fn start(upload: &'a Upload, bucket: Bucket, run: Run) -> io::Result<Self> {
        let lead = Arc::clone(&upload.lead);
        let (tap, _, position) = blocking(move || Tap::open(&lead, Overflow::TapFails)).await?;
        Ok(Running {
            upload,
            bucket,
            run,
            tap: Arc::new(tap),
            uploaded: watch::Sender::new(position),
            log_bytes: AtomicU64::new(0),
            has_base: AtomicBool::new(false),
            inventory: Inventory::default(),
        })
    }

    /// Returns when the run is so old that another one must replace it.
    pub(super) async fn work(self) -> io::Result<()> {
        tokio::select! {
            Err(error) = self.upload_log() => Err(error),
            ended = self.upload_bases() => ended,
            Err(error) = self.watch_path() => Err(error),
            reason = self.distrusted() => Err(self.upload.lose_run(&reason)),
        }
    }

    async fn upload_log(&self) -> io::Result<Infallible> {
        let (upload, lead) = (self.upload, &self.upload.lead);
        let interval_ms = upload.progress.borrow().interval_ms;
        let interval = interval_ms.map_or(BACKUP_INTERVAL, Duration::from_millis);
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
                let version = upload.insist(|| self.bucket.put(&name, log.clone())).await;
                self.inventory.add(name, Some(version));
                self.log_bytes
                    .fetch_add(log.len() as u64, Ordering::Relaxed);
                self.uploaded.send_replace(last.position);
            }
            if self.has_base.load(Ordering::Relaxed) {
                upload.edit(|progress| progress.saved_at_ms = Some(now));
            }

            let pause = interval.saturating_sub(began.elapsed());
            tokio::select! {
                () = sleep(pause) => {}
                () = upload.hurry.notified() => {}
                () = self.tap.filled() => {}
            }
        }
    }

    async fn upload_bases(&self) -> io::Result<()> {
        let retention = self.upload.settings.retention();
        loop {
            let (began, mut checked) = (Instant::now(), None);
            let (end, used_bytes) = self.upload_base().await?;
            let log_bytes_max = LOG_BYTES_MIN.max(used_bytes.saturating_mul(LOG_FACTOR_MAX));

            let is_due = || {
                let is_old = began.elapsed() >= retention.min(BACKUP_BASE_INTERVAL);
                let is_long = self.log_bytes.load(Ordering::Relaxed) > log_bytes_max;
                *self.uploaded.borrow() > end && (is_old || is_long)
            };
            loop {
                let interval = BACKUP_LISTING_INTERVAL.min(retention / 2);
                if checked.is_none_or(|at: Instant| at.elapsed() >= interval) {
                    checked = Some(Instant::now());
                    let catalog = self.check().await?;
                    self.prune(&catalog, retention).await;
                }
                sleep(BACKUP_INTERVAL).await;
                if is_due() {
                    break;
                }
                // A lifecycle rule would remove the only base of an idle volume. A further base in this run
                // would have the same pieces.
                if began.elapsed() >= retention.max(BACKUP_BASE_INTERVAL) {
                    return Ok(());
                }
            }
        }
    }

    /// Notices a take-over or a lost key soon, also during the upload of a base.
    async fn watch_path(&self) -> io::Result<Infallible> {
        let interval = BACKUP_OWNER_INTERVAL.min(self.upload.settings.retention() / 2);
        loop {
            sleep(interval).await;
            self.upload.check_path(&self.bucket).await?;
        }
    }

    async fn distrusted(&self) -> String {
        let mut changes = self.upload.distrusted.subscribe();
        loop {
            let distrusted = changes.borrow_and_update().clone();
            if let Some((_, reason)) = distrusted.filter(|(run, _)| *run == self.run) {
                return reason;
            }
            changes.changed().await.ok();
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
        let list = || async { Catalog::read(bucket).await?.pieces(bucket).await };
        let known = match upload.is_repairing.load(Ordering::Relaxed) {
            true => Default::default(),
            false => upload.insist(list).await,
        };
        let uploader = Pieces {
            bucket,
            tap: &self.tap,
            folder: self.run.pieces(first_log),
            known: Mutex::new(known),
            stored: Mutex::default(),
        };
        let report = |percent| upload.edit(|progress| progress.upload_percent = Some(percent));
        let pieces = upload.insist(|| uploader.upload(&tree, report)).await;
        let mut objects = uploader.versions_of(&pieces);

        let tap = Arc::clone(&self.tap);
        let look = move || tap.look(|_, end| (end, tap.lead.host.wall_time()));
        let (end, at) = blocking(look).await?;
        upload.hurry.notify_one();
        let mut uploaded = self.uploaded.subscribe();
        uploaded.wait_for(|uploaded| *uploaded >= end).await.ok();

        // A leader that was replaced must not complete a run that is newer than that of its successor.
        upload.check_path(bucket).await?;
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
        let base_name = BaseName::new(run, first_log, at);
        let name = base_name.name();
        let version = upload.insist(|| bucket.put(&name, base.clone())).await;
        info!(name, "uploaded a base of the backup");
        objects.insert(name, Some(version));
        self.inventory.set_base(base_name, objects);

        self.has_base.store(true, Ordering::Relaxed);
        upload.is_repairing.store(false, Ordering::Relaxed);
        *upload.current.lock() = Some((run, uploaded));
        upload.edit(|progress| {
            (progress.upload_percent, progress.problem) = (None, None);
            progress.saved_at_ms = progress.saved_at_ms.max(Some(at));
            progress.oldest_ms.get_or_insert(at);
        });
        upload.hurry.notify_one();
        Ok((end, tree.used_bytes()))
    }

    /// Fails unless a restore would find this run, and all that it needs. Nothing may be removed otherwise.
    async fn check(&self) -> io::Result<Catalog> {
        let (upload, bucket) = (self.upload, &self.bucket);
        let catalog = upload.insist(|| Catalog::read(bucket)).await;
        upload.check_path(bucket).await?;
        // Version 0.4 ignores the owner.
        if catalog.bases.last().is_some_and(|last| last.run > self.run) {
            return Err(upload.other_writer("another volume"));
        }

        let now = upload.lead.host.wall_time();
        let checking = || self.inventory.check(bucket, now.0);
        if let Some(damage) = upload.insist(checking).await {
            return Err(upload.lose_run(&damage));
        }
        upload.guard.renew(bucket, now).await;
        Ok(catalog)
    }

    /// A failure delays no upload. The credentials may forbid removals on purpose.
    async fn prune(&self, catalog: &Catalog, retention: Duration) {
        let now = self.upload.lead.host.wall_time();
        let oldest = Timestamp(now.0.saturating_sub(retention.as_millis() as u64));
        match catalog.prune(&self.bucket, self.run, oldest).await {
            Ok(first) => self.upload.edit(|progress| progress.oldest_ms = first),
            Err(error) => warn!(%error, "cannot remove the old objects of a backup"),
        }
    }
}
