//! Keeps the backup of one volume up to date while this node leads it.
//!
//! The task never waits for the bucket. If too many changes accumulate, or if the bucket has lost an object, a new
//! run begins. `running` does the work of one run. If the path belongs to another volume, the uploads end.
mod running;

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use minicloud_backup::continuous::{Catalog, Run};
use minicloud_client::types::{BACKUP_PAUSED, BackupProgress};
use minicloud_core::copies::ContinuousBackup;
use minicloud_node_base::backoff::Backoff;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep};
use tracing::warn;

use super::Bucket;
use super::guard::{Finding, Guard};
use crate::lead::Lead;
use crate::limits::{BACKUP_INTERVAL, SCAN_RETRY_DELAY};
use running::Running;

/// Each attempt to list too many files pauses the task.
const TOO_MANY_FILES_DELAY: Duration = Duration::from_secs(3_600);
/// The kind of the errors that only a take-over ends.
const NOT_OWNER: io::ErrorKind = io::ErrorKind::AddrInUse;

pub(crate) struct Upload {
    lead: Arc<Lead>,
    settings: Arc<ContinuousBackup>,
    /// Returns the size limit of the volume.
    size_bytes: Box<dyn Fn() -> Option<u64> + Send + Sync>,
    progress: watch::Sender<BackupProgress>,
    /// Starts the next round of the log at once.
    hurry: Notify,
    guard: Guard,
    /// Why the passphrase cannot open the backup. The uploads continue meanwhile.
    key_problem: Mutex<Option<String>>,
    /// The run that has a base, and the position up to which the bucket has its log.
    current: Mutex<Option<(Run, watch::Receiver<u64>)>>,
    /// A run that a verification could not restore, and the reason.
    distrusted: watch::Sender<Option<(Run, String)>>,
    /// Whether the next base must not copy pieces inside the bucket, because they can be damaged.
    is_repairing: AtomicBool,
}

impl Upload {
    pub(crate) fn new(
        lead: Arc<Lead>,
        settings: Arc<ContinuousBackup>,
        size_bytes: impl Fn() -> Option<u64> + Send + Sync + 'static,
    ) -> Arc<Upload> {
        Arc::new(Upload {
            lead,
            guard: Guard::new(settings.access.id),
            settings,
            size_bytes: Box::new(size_bytes),
            progress: watch::Sender::default(),
            hurry: Notify::new(),
            key_problem: Mutex::default(),
            current: Mutex::default(),
            distrusted: watch::Sender::default(),
            is_repairing: AtomicBool::new(false),
        })
    }

    pub(crate) fn progress(&self) -> BackupProgress {
        let mut progress = self.progress.borrow().clone();
        if let Some(problem) = self.key_problem.lock().clone() {
            progress.saved_at_ms = None;
            progress.problem.get_or_insert(problem);
        }
        progress
    }

    /// Waits until the bucket has all changes so far, or has failed.
    pub(crate) async fn flush(&self) {
        let now = Some(self.lead.host.wall_time());
        let mut progress = self.progress.subscribe();
        self.hurry.notify_one();
        let is_over = |new: &BackupProgress| new.saved_at_ms >= now || new.problem.is_some();
        progress.wait_for(is_over).await.ok();
    }

    pub(super) fn run_with_base(&self) -> Option<Run> {
        let current = self.current.lock();
        let (run, uploaded) = current.as_ref()?;
        uploaded.has_changed().is_ok().then_some(*run)
    }

    /// Waits until the bucket has the log of a run up to a position.
    pub(super) async fn reach(&self, run: Run, position: u64) -> io::Result<()> {
        let ended = || io::Error::other("its upload has started again; try again");
        let current = self.current.lock().clone().filter(|(own, _)| *own == run);
        let (_, mut uploaded) = current.ok_or_else(ended)?;
        let mut progress = self.progress.subscribe();
        self.hurry.notify_one();

        tokio::select! {
            biased;
            reached = uploaded.wait_for(|uploaded| *uploaded >= position) => {
                reached.map(drop).map_err(|_| ended())
            }
            failed = progress.wait_for(|new| new.problem.is_some()) => {
                let problem = failed.ok().and_then(|new| new.problem.clone());
                Err(problem.map_or_else(ended, io::Error::other))
            }
        }
    }

    /// Ends a run that cannot be restored, so that the whole volume is uploaded again.
    pub(super) fn distrust(&self, run: Run, reason: String) {
        self.distrusted.send_replace(Some((run, reason)));
    }

    pub(crate) async fn run(self: Arc<Self>) {
        let mut backoff = Backoff::new(Duration::from_secs(1), SCAN_RETRY_DELAY);
        loop {
            let began = Instant::now();
            let running = async { self.one_run(self.connect().await?).await };
            let Err(error) = Box::pin(running).await;
            if error.kind() == NOT_OWNER {
                self.edit(|progress| {
                    *progress = BackupProgress::default();
                    progress.needs_take_over = true;
                });
                self.report(Some(&error));
                // The node reads the progress for as long as this exists.
                return std::future::pending().await;
            }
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
        let access = match lead.host.bucket(lead.volume(), &self.settings).await {
            Err(error) if error.to_string() == BACKUP_PAUSED => {
                return Err(io::Error::new(NOT_OWNER, BACKUP_PAUSED));
            }
            access => access?,
        };

        if let Some(key) = &access.encrypted_key {
            self.guard.expect_key(key.0.clone());
        }
        self.edit(|progress| progress.interval_ms = access.interval_ms);
        Bucket::open(&access)
    }

    /// Returns why the run has failed. The run of an idle volume is replaced now and then.
    pub(crate) async fn one_run(&self, bucket: Bucket) -> io::Result<Infallible> {
        loop {
            self.check_path(&bucket).await?;
            let catalog = self.insist(|| Catalog::read(&bucket)).await;
            let run = catalog.next_run(self.lead.epoch(), self.lead.host.wall_time());
            self.edit(|progress| progress.oldest_ms = catalog.bases.first().map(|base| base.at));
            Running::start(self, bucket.clone(), run)
                .await?
                .work()
                .await?;
        }
    }

    /// Checks the owner and the key. Fails if the path belongs to another volume.
    async fn check_path(&self, bucket: &Bucket) -> io::Result<()> {
        let mut key_problem = None;
        match self.insist(|| self.guard.check(bucket)).await {
            Finding::Intact => {}
            Finding::Repaired(name) => self.note_repair(&format!("the object {name} is missing")),
            Finding::BadKey(problem) => key_problem = Some(problem),
            Finding::Foreign(owner) => return Err(self.other_writer(&owner.shown())),
        }
        let old = std::mem::replace(&mut *self.key_problem.lock(), key_problem.clone());
        if let Some(problem) = key_problem.filter(|new| old.as_ref() != Some(new)) {
            warn!(problem, url = self.settings.url, "a backup has a problem");
        }
        Ok(())
    }

    fn other_writer(&self, other: &str) -> io::Error {
        let url = &self.settings.url;
        io::Error::new(NOT_OWNER, format!("{other} writes its backup to {url}"))
    }

    /// Returns the error that ends a run which cannot be restored.
    fn lose_run(&self, reason: &str) -> io::Error {
        self.is_repairing.store(true, Ordering::Relaxed);
        self.edit(|progress| progress.saved_at_ms = None);
        self.note_repair(reason);
        io::Error::other(format!("{reason}; the node uploads the volume again"))
    }

    fn note_repair(&self, reason: &str) {
        warn!(reason, url = self.settings.url, "repairing a backup");
        let now = self.lead.host.wall_time();
        self.edit(|progress| progress.damaged_at_ms = Some(now));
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
