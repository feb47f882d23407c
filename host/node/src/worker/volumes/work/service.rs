//! Does the work that a manager has requested.
use std::fs::File;
use std::io::{self, BufReader, BufWriter, Write};
use std::path::Path;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_client::types::{
    BucketAccess, ErrorBody, ErrorKind, ExportVolume, ImportedFiles, ListFiles, VolumeFile,
};
use minicloud_core::id::{TaskId, VolumeId};
use minicloud_core::time::Timestamp;
use minicloud_mount::Recorder;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, frame};
use minicloud_node_volumes::limits::VOLUME_ACCESS_WAIT;
use minicloud_node_volumes::{Access, Copies};
use serde::Serialize;
use tar::Builder;
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::time::{sleep, timeout};
use tokio_util::io::SyncIoBridge;
use tokio_util::sync::CancellationToken;
use tracing::debug;

use super::super::archive::{Selection, pack_instant};
use super::super::folder::relative;
use super::super::{LocalVolumes, import, listing};
use super::{Answer, Downloaded, Job, PIECE_BYTES, Work};

pub(crate) struct WorkService(pub(crate) Arc<LocalVolumes>);

/// One request without its job.
struct Request<'a> {
    volumes: &'a LocalVolumes,
    volume: VolumeId,
    epoch: Option<u64>,
    is_snapshot: bool,
    /// Ends the blocking work.
    cancelled: CancellationToken,
}

/// Discards what is written after a failure, so that the archive does not get the mark of its end.
struct Output<W>(Option<W>);

#[async_trait]
impl StreamService for WorkService {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        if let Err(error) = self.answer(stream).await {
            debug!(node = %peer.node, %error, "work on a volume has ended early");
        }
    }
}

impl WorkService {
    pub(crate) async fn answer(&self, mut stream: BoxStream) -> io::Result<()> {
        let work: Work = timeout(QUERY_TIMEOUT, frame::expect(&mut stream)).await??;
        let (mut input, mut output) = tokio::io::split(stream);
        let request = Request {
            volumes: &self.0,
            volume: work.volume,
            epoch: work.epoch,
            is_snapshot: work.is_snapshot,
            cancelled: CancellationToken::new(),
        };
        let _cancels = request.cancelled.drop_guard_ref();

        if let Job::Import { path } = &work.job {
            let imported = request.import(path, work.size_bytes, &mut input).await;
            send(&mut output, imported).await?;
        } else {
            tokio::select! {
                sent = request.run(work.job, &mut output) => sent?,
                ended = input.read_u8() => return ended.map(drop),
            }
        }

        // Until the manager has read the answer, its writes must not fail.
        output.shutdown().await?;
        timeout(
            QUERY_TIMEOUT,
            tokio::io::copy(&mut input, &mut tokio::io::sink()),
        )
        .await
        .ok();
        Ok(())
    }
}

impl Request<'_> {
    async fn run(&self, job: Job, output: &mut WriteHalf<BoxStream>) -> io::Result<()> {
        match job {
            Job::Export(request) => {
                let exported = self.export(request, output).await;
                send(output, exported.map(|()| 0)).await
            }
            Job::List(request) => send(output, self.list(request).await).await,
            Job::Verify { trusted } => {
                let verifying = async { self.access().await?.verify(trusted).await };
                send(output, verifying.await).await
            }
            Job::CopyTo { target } => send(output, self.copy_to(target, false).await).await,
            Job::CopyToPreview { target } => send(output, self.copy_to(target, true).await).await,
            Job::Restore { bucket, at } => send(output, self.restore(*bucket, at).await).await,
            Job::VerifyBackup { bucket } => {
                let verifying = async {
                    let (volume, cancelled) = (self.access().await?, self.cancelled.clone());
                    self.copies()?
                        .verify_backup(volume, &bucket, cancelled)
                        .await
                };
                send(output, verifying.await).await
            }
            Job::Import { .. } => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    fn copies(&self) -> io::Result<&Arc<Copies>> {
        Ok(self.volumes.copies().ok_or(io::ErrorKind::Unsupported)?)
    }

    async fn access(&self) -> io::Result<Access> {
        let access = self.copies()?.access(self.volume, self.epoch).await?;
        // A volume that never had a folder is empty, but a snapshot is lost.
        if self.is_snapshot && !tokio::fs::try_exists(self.volumes.path(self.volume)).await? {
            return Err(io::Error::other("its folder is missing"));
        }
        Ok(access)
    }

    async fn export(
        &self,
        request: ExportVolume,
        output: &mut WriteHalf<BoxStream>,
    ) -> io::Result<()> {
        let path = relative(Path::new(&request.path))?;
        let name = relative(Path::new(&request.name.unwrap_or_default()))?;
        let (access, top) = (self.access().await?, self.volumes.path(self.volume));

        let (mut packed, sink) = tokio::io::duplex(PIECE_BYTES);
        let (sink, cancelled) = (SyncIoBridge::new(sink), self.cancelled.clone());
        let packing = blocking(move || {
            let selection = Selection {
                path: &path,
                name: &name,
                has_own_entry: name.file_name().is_some(),
            };
            let mut archive =
                Builder::new(Output(Some(BufWriter::with_capacity(PIECE_BYTES, sink))));
            if let Err(error) = pack_instant(&access, &top, selection, &mut archive, &cancelled) {
                archive.get_mut().0.take().map(BufWriter::into_parts);
                return Err(error);
            }
            archive.into_inner()?.flush()
        });

        let mut piece = vec![0; PIECE_BYTES];
        while let length @ 1.. = packed.read(&mut piece).await? {
            send(output, Ok(length)).await?;
            output.write_all(&piece[..length]).await?;
        }
        packing.await
    }

    async fn list(&self, request: ListFiles) -> io::Result<Vec<VolumeFile>> {
        let path = relative(Path::new(&request.path))?;
        self.access().await?;
        let top = self.volumes.path(self.volume);
        blocking(move || {
            std::fs::create_dir_all(&top)?;
            listing::list(&File::open(top)?, &path, request.depth.unwrap_or(1))
        })
        .await
    }

    async fn copy_to(&self, target: VolumeId, is_preview: bool) -> io::Result<()> {
        // If the new volume is removed meanwhile, the removal waits for this.
        let path = self.volumes.path(target);
        let filling = self
            .volumes
            .holders
            .wait_and_take(target, TaskId(0), &path)
            .await;

        let (access, cancelled) = (self.access().await?, self.cancelled.clone());
        blocking(move || {
            let _filling = filling;
            let staged = match is_preview {
                true => access.snapshot_for_preview(&cancelled)?,
                false => access.snapshot(Path::new(""), &cancelled)?,
            };
            staged.keep_as(target)
        })
        .await
    }

    async fn restore(&self, bucket: BucketAccess, at: Option<Timestamp>) -> io::Result<Downloaded> {
        let (volume, path) = (self.volume, self.volumes.path(self.volume));
        let filling = self
            .volumes
            .holders
            .wait_and_take(volume, TaskId(0), &path)
            .await;

        let (copies, cancelled) = (Arc::clone(self.copies()?), self.cancelled.clone());
        blocking(move || {
            let _filling = filling;
            let restored = copies.restore(&bucket, at, &cancelled)?;
            restored.staged.keep_as(volume)?;
            Ok(Downloaded {
                at: restored.at,
                size_bytes: restored.size_bytes,
            })
        })
        .await
    }

    async fn import(
        &self,
        path: &str,
        limit_bytes: Option<u64>,
        input: &mut ReadHalf<BoxStream>,
    ) -> io::Result<ImportedFiles> {
        let (path, top) = (relative(Path::new(path))?, self.volumes.path(self.volume));
        let _only = self
            .volumes
            .importers
            .wait_and_take(self.volume, TaskId(0), &top)
            .await;
        let access = self.access().await?;
        let hold = Arc::new(access.hold().await?);

        let (mut sink, archive) = tokio::io::duplex(PIECE_BYTES);
        let archive = BufReader::with_capacity(PIECE_BYTES, SyncIoBridge::new(archive));
        let own = Arc::clone(&hold);
        let importing = blocking(move || import::import(&own, (&top, limit_bytes), &path, archive));
        let mut importing = std::pin::pin!(importing);

        // If the input fails, the import finds the end of the archive too early.
        let interrupted = async {
            let feeding = async move {
                tokio::io::copy(input, &mut sink).await.ok();
                drop(sink);
                std::future::pending().await
            };
            tokio::select! {
                () = feeding => {}
                () = access.ending() => {}
                () = stalled(&*hold) => {}
            }
        };
        let imported = tokio::select! {
            imported = &mut importing => imported?,
            () = interrupted => {
                if timeout(QUERY_TIMEOUT, &mut importing).await.is_err() {
                    hold.close();
                    importing.await.ok();
                }
                return Err(unavailable());
            }
        };

        if let Some(synced) = hold.sync() {
            timeout(VOLUME_ACCESS_WAIT, synced)
                .await
                .map_err(|_| unavailable())?;
        }
        Ok(imported)
    }
}

/// Resolves when a task would have been suspended for long.
async fn stalled(volume: &dyn Recorder) {
    loop {
        if let Some(resumed) = volume.suspension()
            && timeout(VOLUME_ACCESS_WAIT, resumed).await.is_err()
        {
            return;
        }
        sleep(QUERY_TIMEOUT).await;
    }
}

fn unavailable() -> io::Error {
    io::Error::other(
        "it is moving, or too few of its copies are reachable; import the archive again",
    )
}

/// The work starts at once, and continues if the future is dropped.
fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> io::Result<T> + Send + 'static,
) -> impl Future<Output = io::Result<T>> {
    let running = tokio::task::spawn_blocking(work);
    async { running.await? }
}

async fn send<T: Serialize>(
    output: &mut WriteHalf<BoxStream>,
    result: io::Result<T>,
) -> io::Result<()> {
    let answer: Answer<T> = result.map_err(|error| ErrorBody {
        kind: match error.kind() {
            io::ErrorKind::NotFound => ErrorKind::NotFound,
            io::ErrorKind::InvalidInput => ErrorKind::Invalid,
            _ => ErrorKind::Unavailable,
        },
        error: error.to_string(),
    });
    output.write_all(&frame::to_bytes(&answer)?).await
}

impl<W: Write> Write for Output<W> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0
            .as_mut()
            .map_or(Ok(bytes.len()), |output| output.write(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.as_mut().map_or(Ok(()), Write::flush)
    }
}
