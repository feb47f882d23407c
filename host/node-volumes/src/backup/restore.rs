//! Builds a folder from a backup, as the volume was at one time.
use std::io;
use std::path::Path;

use futures::{Stream, StreamExt, stream};
use minicloud_backup::continuous::{BaseName, Catalog, numbers};
use minicloud_backup::s3::{through_outages, while_busy};
use minicloud_client::types::BucketAccess;
use minicloud_core::time::Timestamp;
use minicloud_node_transport::frame;
use tokio::runtime::Handle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use super::{Base, Bucket};
use crate::lead::Tapped;
use crate::limits::TRANSFERS_MAX;
use crate::record::{decode, invalid};
use crate::stage::{Stage, Staged, Stages};
use crate::tree::Tree;

pub struct Restored {
    pub staged: Staged,
    /// The time of the last change that it contains, or of its base.
    pub at: Timestamp,
    /// The size limit that the volume had.
    pub size_bytes: Option<u64>,
}

pub(super) struct Restore<'a> {
    bucket: &'a Bucket,
    cancelled: &'a CancellationToken,
}

/// Where a restore stops.
#[derive(Clone, Copy)]
pub(super) enum Until {
    End,
    Time(Timestamp),
    /// A position in the log of the run. The bucket must have it.
    Position(u64),
}

/// Without a time, this restores all that the bucket has. The caller must be a blocking thread of Tokio.
pub(crate) fn restore(
    bucket: &Bucket,
    stages: &Stages,
    at: Option<Timestamp>,
    cancelled: &CancellationToken,
) -> io::Result<Restored> {
    let restore = Restore::new(bucket, cancelled);
    let until = at.map_or(Until::End, Until::Time);
    let catalog = restore.wait(while_busy(|| Catalog::read(bucket)))??;
    restore.base(stages, choose(&catalog, until)?, until)
}

/// Restores the end of a backup into a folder of volumes that no node uses. The caller must be a blocking thread
/// of Tokio.
pub fn download(access: &BucketAccess, volumes: &Path) -> io::Result<Restored> {
    let stages = Stages::new(volumes.to_owned(), 0);
    restore(
        &Bucket::open(access)?,
        &stages,
        None,
        &CancellationToken::new(),
    )
}

pub(super) fn choose(catalog: &Catalog, until: Until) -> io::Result<BaseName> {
    let chosen = catalog.bases.iter().rfind(|base| base.at <= until.time());
    chosen.copied().ok_or_else(|| {
        let reason = match catalog.bases.first() {
            Some(first) => format!(
                "the backup begins at {}; choose a later time",
                shown(first.at)
            ),
            None => "the path has no complete backup of a volume".to_owned(),
        };
        io::Error::new(io::ErrorKind::NotFound, reason)
    })
}

impl Until {
    fn time(self) -> Timestamp {
        match self {
            Until::Time(time) => time,
            Until::End | Until::Position(_) => Timestamp(u64::MAX),
        }
    }
}

impl<'a> Restore<'a> {
    pub(super) fn new(bucket: &'a Bucket, cancelled: &'a CancellationToken) -> Self {
        Restore { bucket, cancelled }
    }

    /// Restores a base, and applies the log after it.
    pub(super) fn base(
        &self,
        stages: &Stages,
        name: BaseName,
        until: Until,
    ) -> io::Result<Restored> {
        let object = name.name();
        let base = self.wait(through_outages(|| self.bucket.get(&object)))??;
        let base: Base = frame::decode(&base)?;

        let mut tree = Tree::default();
        for record in decode(&base.tree)? {
            tree.apply(&record)?;
        }
        let mut stage = stages.create(tree)?;
        self.write_pieces(&mut stage, name, &base)?;
        let at = self.apply_log(&mut stage, name, &base, until)?;

        let tree = std::mem::take(&mut stage.tree);
        Ok(Restored {
            staged: stage.finish(&tree)?,
            at,
            size_bytes: base.size_bytes,
        })
    }

    fn write_pieces(&self, stage: &mut Stage, name: BaseName, base: &Base) -> io::Result<()> {
        let folder = name.run.pieces(name.first_log);
        let names = base
            .pieces
            .iter()
            .map(|piece| format!("{folder}/{}", piece.name));
        let mut contents = self.download(names.collect());

        for piece in &base.pieces {
            let content = self.wait(contents.next())?.transpose()?.unwrap_or_default();
            let mut rest = &content[..];
            for span in &piece.spans {
                let split = rest.split_at_checked(span.count as usize);
                let (bytes, after) = split.ok_or_else(|| invalid("a piece is too short"))?;
                let file = stage.file(span.id, span.count.into())?;
                file.write(span.offset, bytes)?;
                rest = after;
            }
        }
        Ok(())
    }

    /// Returns the time that the stage has reached.
    fn apply_log(
        &self,
        stage: &mut Stage,
        name: BaseName,
        base: &Base,
        until: Until,
    ) -> io::Result<Timestamp> {
        let last = match until {
            Until::Position(position) => Some(position),
            Until::End | Until::Time(_) => None,
        };
        let (until, folder) = (until.time(), name.run.logs());
        let (_, logs) = self.wait(through_outages(|| self.bucket.children(&folder)))??;
        let logs = logs.iter().filter_map(|log| numbers(log, ""));
        let mut logs = Vec::from_iter(logs.filter(|[after]| *after >= name.first_log));
        logs.sort_unstable();
        let mut contents = self.download(logs.iter().map(|[after]| name.run.log(*after)).collect());

        let (mut position, mut reached) = (base.position, base.at);
        let incomplete = |position, reached, reason: &str| {
            invalid(match position >= base.end {
                true => format!("{reason}; the backup is complete until {}", shown(reached)),
                false => format!("{reason}; choose a time before {}", shown(reached)),
            })
        };
        while last != Some(position)
            && let Some(content) = self.wait(contents.next())?
        {
            let entries = content.and_then(|content| frame::decode::<Vec<Tapped>>(&content));
            let entries = match entries {
                Err(_) if position >= base.end && reached >= until => return Ok(reached),
                Err(error) if error.kind() == io::ErrorKind::InvalidData => {
                    return Err(incomplete(position, reached, &error.to_string()));
                }
                entries => entries?,
            };

            for next in entries.iter().filter(|next| next.position > base.position) {
                if position >= base.end
                    && next.at > until
                    && (next.position == position + 1 || reached >= until)
                {
                    return Ok(reached);
                }
                if next.position != position + 1 {
                    return Err(incomplete(
                        position,
                        reached,
                        "a part of the log is missing",
                    ));
                }
                stage.apply(&next.entry, |_| true)?;
                (position, reached) = (next.position, reached.max(next.at));
                if last == Some(position) {
                    break;
                }
            }
        }

        if position < base.end.max(last.unwrap_or(0)) {
            return Err(incomplete(
                position,
                reached,
                "a part of the log is missing",
            ));
        }
        Ok(reached)
    }

    /// Some downloads continue while the caller writes.
    fn download(&self, names: Vec<String>) -> impl Stream<Item = io::Result<Vec<u8>>> + Unpin {
        let start = |name: String| {
            let bucket = self.bucket.clone();
            let getting = async move { through_outages(|| bucket.get(&name)).await };
            AbortOnDropHandle::new(tokio::spawn(getting))
        };
        let downloads = stream::iter(names).map(start).buffered(TRANSFERS_MAX);
        downloads.map(|joined| joined?)
    }

    fn wait<T>(&self, work: impl Future<Output = T>) -> io::Result<T> {
        let done = Handle::current().block_on(self.cancelled.run_until_cancelled(work));
        done.ok_or_else(|| io::Error::other("the request was cancelled"))
    }
}

fn shown(time: Timestamp) -> String {
    let time = i64::try_from(time.0)
        .ok()
        .map(jiff::Timestamp::from_millisecond);
    time.and_then(Result::ok).unwrap_or_default().to_string()
}
