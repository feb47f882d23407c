//! One session of a follower with its leader: stores what arrives, and answers each message.
//!
//! The session ends only between two operations on the disk, so the keeper never finds one in progress.
mod inbox;

use std::convert::Infallible;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use minicloud_core::copies::CopySet;
use minicloud_core::id::VolumeId;
use minicloud_node_transport::{BoxStream, frame};
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::warn;

use crate::disk::Disk;
use crate::host::blocking;
use crate::limits::{COPY_LEASE_INTERVAL, PATROL_INTERVAL, SEGMENTS_BUSY};
use crate::message::{ToFollower, ToLeader};
use crate::record::{decode, invalid};
use crate::store::{Applying, Repair, Store, check_space};
use crate::tree::Tree;
use inbox::Inbox;

/// Why a copy does not follow until the cluster lists its snapshot.
pub(crate) const SET_ASIDE: &str = "its old data is becoming a snapshot";

/// A store for asynchronous code.
#[derive(Clone)]
pub(crate) struct SharedStore(Arc<Mutex<Store>>);

pub(crate) struct Session<'a> {
    pub store: &'a SharedStore,
    pub disk: &'a Arc<dyn Disk>,
    pub roles: Arc<CopySet>,
    /// The id of the snapshot that the copy becomes, if it is too good to be overwritten.
    pub snapshot: VolumeId,
    pub patrols: &'a Semaphore,
    /// See `Grants::process`.
    pub process: u64,
    /// The size limit of the volume.
    pub limit_bytes: &'a AtomicU64,
    pub interrupted: CancellationToken,
}

/// What the leader may send next.
enum Stage {
    /// The tree of a repair so far.
    Greeted(Tree),
    Repairing(Box<Repair>),
    Following,
}

/// The work on full segments.
type Background = Option<tokio::task::JoinHandle<io::Result<()>>>;

impl SharedStore {
    pub(crate) fn new(disk: Arc<dyn Disk>) -> SharedStore {
        SharedStore(Arc::new(Mutex::new(Store::new(disk))))
    }

    pub(crate) fn run<T: Send + 'static, F>(
        &self,
        work: F,
    ) -> impl Future<Output = io::Result<T>> + use<T, F>
    where
        F: FnOnce(&mut Store) -> io::Result<T> + Send + 'static,
    {
        let store = Arc::clone(&self.0);
        blocking(move || store.lock().attempt(work))
    }

    fn apply(&self, applying: Applying) -> tokio::task::JoinHandle<io::Result<()>> {
        let store = Arc::clone(&self.0);
        minicloud_node_base::env::spawn_blocking(move || applying.run(&store))
    }
}

impl Session<'_> {
    /// Returns why the session has ended.
    pub(crate) async fn run(self, mut stream: BoxStream) -> io::Error {
        let mut background = None;
        let Err(error) = self.follow(&mut stream, &mut background).await;

        if !self.interrupted.is_cancelled() {
            refuse(stream, error.to_string()).await;
        }
        if let Some(work) = background {
            work.await.ok();
        }
        error
    }

    async fn follow(
        &self,
        stream: &mut BoxStream,
        background: &mut Background,
    ) -> io::Result<Infallible> {
        let disk = Arc::clone(self.disk);
        blocking(move || check_space(&*disk)).await?;
        let copy = self.store.run(Store::current_state).await?;
        if !copy.accepts(self.roles.epoch) {
            return Err(io::Error::other("it has a newer leader"));
        }

        let (reader, mut writer) = tokio::io::split(stream);
        let mut inbox = Inbox::new(reader);
        let welcome = ToLeader::Welcome {
            copy,
            process: self.process,
            unpacks: true,
        };
        let (mut answer, mut unanswered) = (welcome, 1);
        let mut stage = Stage::Greeted(Tree::default());
        loop {
            let answering = async {
                for _ in 0..unanswered {
                    frame::write(&mut writer, &answer).await?;
                }
                io::Result::Ok(())
            };
            self.unless_interrupted(answering).await??;
            let message;
            (message, unanswered) = self.receive(&mut inbox, &stage).await?;

            if matches!(message, ToFollower::BeginRepair { .. }) && copy.may_be_better(&self.roles)
            {
                return Err(self.set_aside().await);
            }

            let (epoch, limit_bytes) = (self.roles.epoch, self.limit_bytes.load(Ordering::Relaxed));
            let is_idle = background.as_ref().is_none_or(|work| work.is_finished());
            if is_idle && let Some(work) = background.take() {
                work.await??;
            }

            let step = self.store.run(move |store| {
                let (stage, answer) = stage.handle(store, message, epoch, limit_bytes)?;
                let is_following = matches!(stage, Stage::Following);
                let applying = (is_following && is_idle).then(|| store.begin_applying());
                let applying = applying.transpose()?.flatten();
                Ok((stage, answer, applying, store.segment_count()?))
            });
            let (applying, segments);
            (stage, answer, applying, segments) = inbox.receive_during(step).await?;

            if let Some(applying) = applying {
                *background = Some(self.store.apply(applying));
            }
            if segments >= SEGMENTS_BUSY
                && let Some(work) = background.take()
            {
                inbox.receive_during(work).await??;
            }
        }
    }

    /// Waits for the next message. An idle follower checks its files meanwhile.
    async fn receive(
        &self,
        inbox: &mut Inbox<'_>,
        stage: &Stage,
    ) -> io::Result<(ToFollower, usize)> {
        let is_following = matches!(stage, Stage::Following);
        loop {
            let turn = async {
                sleep(PATROL_INTERVAL).await;
                self.patrols.acquire().await
            };
            tokio::select! {
                biased;
                received = self.unless_interrupted(inbox.next()) => return received?,
                _permit = turn, if is_following => self.store.run(Store::patrol).await?,
            }
        }
    }

    async fn unless_interrupted<T>(&self, work: impl Future<Output = T>) -> io::Result<T> {
        let result = self.interrupted.run_until_cancelled(work).await;
        Ok(result.ok_or(io::ErrorKind::Interrupted)?)
    }

    /// Returns why the session ends.
    async fn set_aside(&self) -> io::Error {
        let snapshot = self.snapshot;
        match self.store.run(move |store| store.set_aside(snapshot)).await {
            Ok(()) => {
                warn!(%snapshot, "set this copy aside, because it may have changes that the volume lacks");
                io::Error::other(SET_ASIDE)
            }
            Err(error) => io::Error::other(format!("it cannot be set aside: {error}")),
        }
    }
}

impl Stage {
    fn handle(
        self,
        store: &mut Store,
        message: ToFollower,
        epoch: u64,
        limit_bytes: u64,
    ) -> io::Result<(Stage, ToLeader)> {
        Ok(match (self, message) {
            (Stage::Greeted(_), ToFollower::Resume { position }) => {
                store.resume(epoch, position)?;
                (Stage::Following, ToLeader::Stored(position))
            }
            (
                Stage::Following,
                ToFollower::Entries {
                    after,
                    entries,
                    committed,
                },
            ) => {
                let position = store.append(after, &entries, limit_bytes)?;
                store.commit(committed)?;
                (Stage::Following, ToLeader::Stored(position))
            }

            (Stage::Greeted(mut tree), ToFollower::Tree(records)) => {
                // A volume can be above a limit that was lowered. Only its growth is refused.
                for record in decode(&records)? {
                    tree.apply(&record)?;
                }
                (Stage::Greeted(tree), ToLeader::Done)
            }
            // The positions that follow must not overflow.
            (Stage::Greeted(tree), ToFollower::BeginRepair { position })
                if position < u64::MAX / 2 =>
            {
                let repair = store.begin_repair(epoch, position, tree)?;
                (
                    Stage::Repairing(Box::new(repair)),
                    ToLeader::Received(position),
                )
            }
            (Stage::Repairing(repair), ToFollower::FinishRepair) => {
                let position = store.finish_repair(*repair)?;
                (Stage::Following, ToLeader::Stored(position))
            }
            (Stage::Repairing(mut repair), message) => {
                let answer = continue_repair(&mut repair, message, limit_bytes)?;
                (Stage::Repairing(repair), answer)
            }
            _ => {
                return Err(io::Error::other(
                    "the leader has sent an unexpected message",
                ));
            }
        })
    }
}

fn continue_repair(
    repair: &mut Repair,
    message: ToFollower,
    limit_bytes: u64,
) -> io::Result<ToLeader> {
    match message {
        ToFollower::Entries { after, entries, .. } => {
            repair.apply(after, &entries, limit_bytes)?;
            Ok(ToLeader::Received(repair.position()))
        }
        ToFollower::Compare(spans) => Ok(ToLeader::Hashes(repair.hash(&spans)?)),
        ToFollower::Blocks(blocks) => repair.write(&blocks).map(|()| ToLeader::Done),
        _ => Err(invalid("the leader has sent an unexpected message")),
    }
}

/// Tells the leader why the stream ends.
pub(crate) async fn refuse(mut stream: BoxStream, reason: String) {
    let sending = async {
        frame::write(&mut stream, &ToLeader::Refused(reason)).await?;
        stream.shutdown().await?;
        // Until the leader has read the reason, its writes must not fail.
        tokio::io::copy(&mut stream, &mut tokio::io::sink()).await
    };
    timeout(COPY_LEASE_INTERVAL, sending).await.ok();
}
