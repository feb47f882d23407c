//! The continuous backup of a folder that changes all the time, in a bucket in memory.
use std::fs;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures::TryStreamExt;
use minicloud_core::certificate::SealedKey;
use minicloud_core::copies::ContinuousBackup;
use minicloud_core::time::Timestamp;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::real_task::{LARGE, RealTask, list};
use crate::Access;
use crate::backup::{Bucket, Restored, Upload, restore};
use crate::host::blocking;
use crate::limits::TAP_BYTES_MAX;

const FOR_EVER: u64 = 1 << 40;

struct Backup {
    task: Arc<RealTask>,
    store: Arc<InMemory>,
}

pub(super) fn upload(volume: &Access, retention_ms: u64) -> Arc<Upload> {
    let access = SealedKey {
        id: Default::default(),
        data: Default::default(),
        sealed_with: [0; 32],
    };
    let settings = ContinuousBackup::new(String::new(), retention_ms, access);
    Upload::new(volume.lead.clone(), settings.into(), || None)
}

impl Backup {
    async fn of(seed: u64, large_bytes: usize) -> Backup {
        let (task, store) = (RealTask::start(seed, large_bytes).await, Arc::default());
        Backup { task, store }
    }

    fn bucket(&self) -> Bucket {
        Bucket::new(self.store.clone(), &[7; 32]).unwrap()
    }

    /// Starts a run. Its result is the reason why it has ended.
    fn run(&self, retention_ms: u64) -> (Arc<Upload>, AbortOnDropHandle<io::Error>) {
        let upload = upload(&self.task.access, retention_ms);
        let (own, bucket) = (upload.clone(), self.bucket());
        let running = tokio::spawn(async move { own.one_run(bucket).await.unwrap_err() });
        (upload, AbortOnDropHandle::new(running))
    }

    async fn restore(&self, at: Option<u64>) -> io::Result<Restored> {
        let (bucket, stages) = (self.bucket(), self.task.access.stages.clone());
        blocking(move || {
            restore(
                &bucket,
                &stages,
                at.map(Timestamp),
                &CancellationToken::new(),
            )
        })
        .await
    }

    async fn check(&self, at: u64) {
        let restored = self.restore(Some(at)).await.unwrap();
        let folder = restored.staged.folder();
        assert_eq!(
            list(&folder),
            self.task.instants.lock()[at as usize],
            "at {at}"
        );
        assert!(
            fs::read(folder.join(LARGE)).unwrap() == fs::read(self.task.top.join(LARGE)).unwrap()
        );
    }

    async fn names(&self, part: &str) -> Vec<Path> {
        let objects: Vec<_> = self.store.list(None).try_collect().await.unwrap();
        let names = objects.into_iter().map(|object| object.location);
        names.filter(|name| name.as_ref().contains(part)).collect()
    }

    async fn wait_until(&self, condition: impl AsyncFn() -> bool) {
        let waiting = async {
            while !condition().await {
                sleep(Duration::from_millis(20)).await;
            }
        };
        timeout(Duration::from_secs(120), waiting).await.unwrap();
    }
}

#[tokio::test]
async fn a_restore_finds_the_volume_of_any_time_in_any_run() {
    let (backup, mut times) = (Backup::of(1, 5 << 20).await, Vec::new());
    for _ in 0..3 {
        backup.task.change(100);
        let (upload, _running) = backup.run(FOR_EVER);
        backup.task.during(upload.flush()).await;
        let first = backup.task.now().0;
        for _ in 0..3 {
            backup.task.change(40);
            upload.flush().await;
        }
        times.extend([first, first + 1, first + 57, backup.task.now().0]);
    }

    for at in times {
        backup.check(at).await;
    }
    let latest = backup.restore(None).await.unwrap();
    assert_eq!(list(&latest.staged.folder()), list(&backup.task.top));
    let early = backup.restore(Some(5)).await.err().unwrap();
    assert!(
        early.to_string().starts_with("the backup begins at"),
        "{early}"
    );
}

#[tokio::test]
async fn objects_are_removed_only_when_no_time_within_the_retention_needs_them() {
    let backup = Backup::of(2, 300_000).await;
    backup
        .store
        .put(&"notes/of-a-user".into(), "".into())
        .await
        .unwrap();
    for _ in 0..4 {
        let (upload, _running) = backup.run(150);
        upload.flush().await;
        backup.task.change(100);
        upload.flush().await;
    }

    // The bases are at 0, 100, 200 and 300. This run adds one at 400, and then one at 700.
    let (upload, _running) = backup.run(150);
    upload.flush().await;
    backup
        .wait_until(async || upload.progress().oldest_ms == Some(Timestamp(200)))
        .await;
    backup.check(250).await;
    assert_eq!(backup.names("run-000002").await, []);

    backup.task.change(300);
    upload.flush().await;
    backup
        .wait_until(async || backup.names("-700").await.len() == 1)
        .await;
    backup.task.change(200);
    upload.flush().await;
    backup
        .wait_until(async || upload.progress().oldest_ms == Some(Timestamp(700)))
        .await;
    for at in [750, 900] {
        backup.check(at).await;
    }
    assert_eq!(backup.names("/log/").await.len(), 1);
    assert_eq!(backup.names("notes/").await.len(), 1);
}

#[tokio::test]
async fn a_damaged_or_missing_object_is_an_error_that_names_a_time_to_restore() {
    let backup = Backup::of(3, 300_000).await;
    let (upload, running) = backup.run(FOR_EVER);
    for _ in 0..4 {
        upload.flush().await;
        backup.task.change(50);
    }
    drop(running);

    let logs = backup.names("/log/").await;
    backup.store.copy(&logs[2], &logs[1]).await.unwrap();
    for expected in ["is damaged", "a part of the log is missing"] {
        let error = backup.restore(None).await.err().unwrap().to_string();
        assert!(error.contains(expected), "{error}");
        let (_, time) = error.split_once("complete until ").unwrap();
        backup
            .check(time.parse::<jiff::Timestamp>().unwrap().as_millisecond() as u64)
            .await;
        backup.store.delete(&logs[1]).await.unwrap();
    }

    backup
        .store
        .put(&backup.names("/pieces-").await[0], "".into())
        .await
        .unwrap();
    assert!(backup.restore(Some(0)).await.is_err());
}

#[tokio::test]
async fn a_task_does_not_wait_for_a_slow_bucket() {
    let backup = Backup::of(4, 0).await;
    let (upload, running) = backup.run(FOR_EVER);
    upload.flush().await;

    // The upload cannot continue, because it shares this thread.
    for _ in 0..=TAP_BYTES_MAX >> 18 {
        backup.task.append(&[0; 1 << 18]);
    }
    let error = running.await.unwrap();
    assert!(error.to_string().contains("writes faster"), "{error}");
}
