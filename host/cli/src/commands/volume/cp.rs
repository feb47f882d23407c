//! `volume cp`: copies a file or folder into a volume or out of it, with the rules of `docker cp`.
use std::collections::BTreeSet;
use std::fs;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::task::Context as TaskContext;

use anyhow::{Context, anyhow, bail, ensure};
use bytes::Bytes;
use clap::Args;
use minicloud_backup::archive::Unpacker;
use minicloud_client::types::{ErrorKind, ExportVolume, ListFiles, VolumeFile};
use minicloud_client::{Client, ClientError, Download};
use tar::{Archive, Builder, Header};
use tokio::sync::mpsc;
use tokio_util::io::{StreamReader, SyncIoBridge};

use super::{archive, database};
use crate::terminal::interrupt::Signals;
use crate::terminal::output::warn;

#[derive(Args, Debug)]
#[command(after_help = "\
If the destination is a folder, the source is copied into it. Otherwise the copy gets its name. A source that \
ends with '/.' means the content of a folder. '-' is a tar archive on standard input or output.

Examples:
  minicloud volume cp ./public/. site:/
  minicloud volume cp data:/app.db .
  minicloud volume cp data@before-migration:/app.db old.db")]
pub(crate) struct Cp {
    /// Local path, or VOLUME:PATH
    source: String,
    /// VOLUME:PATH, or local path
    destination: String,
}

/// Fails if a file ends before the limit.
struct Exactly(io::Take<fs::File>);

impl Cp {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match (in_volume(&self.source), in_volume(&self.destination)) {
            (None, Some(target)) if self.source == "-" => {
                archive::import(client, target, Path::new("-"))
                    .await
                    .map(drop)
            }
            (None, Some(target)) => copy_in(client, &self.source, target).await,
            (Some(source), None) => copy_out(client, source, &self.destination).await,
            _ => bail!(
                "exactly one of the two paths must be in a volume: use VOLUME:PATH, and ./PATH for a local name with a colon"
            ),
        }
    }
}

fn in_volume(text: &str) -> Option<(&str, &str)> {
    let is_volume = |name: &str| !name.is_empty() && !name.starts_with('.') && !name.contains('/');
    text.split_once(':').filter(|(name, _)| is_volume(name))
}

/// The name that a copy has inside a folder. `None` if the path means the content of a folder.
fn own_name(path: &str) -> Option<&Path> {
    let is_content = path.trim_end_matches('/').ends_with("/.");
    Path::new(path)
        .file_name()
        .filter(|_| !is_content)
        .map(Path::new)
}

/// Returns `None` if nothing has the path.
async fn is_folder(client: &Client, place: (&str, &str)) -> Result<Option<bool>, ClientError> {
    let found = status_in_volume(client, place).await?;
    Ok(found.map(|file| file.kind == "folder"))
}

pub(super) async fn status_in_volume(
    client: &Client,
    (volume, path): (&str, &str),
) -> Result<Option<VolumeFile>, ClientError> {
    let mut query = ListFiles::default();
    (query.path, query.depth) = (path.to_owned(), Some(0));
    match client.volume_files(volume, &query).await {
        Ok(found) => Ok(found.into_iter().next()),
        Err(ClientError::Api {
            kind: ErrorKind::NotFound,
            ..
        }) => Ok(None),
        Err(error) => Err(error),
    }
}

async fn copy_in(
    client: &Client,
    source: &str,
    (volume, path): (&str, &str),
) -> anyhow::Result<()> {
    let status = fs::symlink_metadata(source).with_context(|| format!("cannot read {source}"))?;
    let exists_as_folder = is_folder(client, (volume, path)).await?;
    ensure!(
        exists_as_folder != Some(false) || !status.is_dir(),
        "cannot copy the folder {source} to the file {path}"
    );

    let is_inside = exists_as_folder == Some(true) || (path.ends_with('/') && !status.is_dir());
    let target = Path::new(path.trim_start_matches('/'));
    let name = match own_name(source).filter(|_| is_inside) {
        Some(name) => target.join(name),
        None => target.to_owned(),
    };
    let source = PathBuf::from(source);
    if status.is_file() {
        database::check_local_file(&source)?;
    }
    let emptied = database::old_logs_in_volume(client, &source, (volume, &name)).await?;

    let in_archive = |name: &PathBuf| Path::new(".").join(name);
    let (name, emptied) = (
        in_archive(&name),
        Vec::from_iter(emptied.iter().map(in_archive)),
    );
    let packing = move |output: &mut _| pack(&source, &name, &emptied, output);
    archive::upload(client, (volume, ""), packing)
        .await
        .map(drop)
}

fn pack(source: &Path, name: &Path, emptied: &[PathBuf], output: impl Write) -> anyhow::Result<()> {
    let mut archive = Builder::new(output);
    archive.follow_symlinks(false);
    let mut remaining = vec![(source.to_owned(), name.to_owned())];

    while let Some((path, name)) = remaining.pop() {
        let mut add = || {
            let kind = fs::symlink_metadata(&path)?.file_type();
            if !(kind.is_file() || kind.is_dir() || kind.is_symlink()) {
                warn(&[format!(
                    "skipped {}: a volume has only files, folders and links",
                    path.display()
                )]);
                return Ok(());
            }

            if kind.is_file() {
                append_file(&mut archive, &path, &name)?;
                let mut logs = database::logs_of(&name).filter(|log| emptied.contains(log));
                return logs.try_for_each(|log| append_empty(&mut archive, &log));
            }
            archive.append_path_with_name(&path, &name)?;
            for entry in kind
                .is_dir()
                .then(|| fs::read_dir(&path))
                .transpose()?
                .into_iter()
                .flatten()
            {
                let entry = entry?;
                remaining.push((entry.path(), name.join(entry.file_name())));
            }
            io::Result::Ok(())
        };
        if let Err(error) = add() {
            // Dropping it would write zeros, which the node could take for the rest of a file.
            std::mem::forget(archive);
            return Err(error).with_context(|| format!("cannot read {}", path.display()));
        }
    }

    Ok(archive.finish()?)
}

/// The crate `tar` would copy more or less than the header says, if another program changes the length.
fn append_file(archive: &mut Builder<impl Write>, path: &Path, name: &Path) -> io::Result<()> {
    let (file, mut header) = (fs::File::open(path)?, Header::new_gnu());
    header.set_metadata(&file.metadata()?);
    let content = Exactly(file.take(header.size()?));
    archive.append_data(&mut header, name, content)
}

fn append_empty(archive: &mut Builder<impl Write>, name: &Path) -> io::Result<()> {
    let mut header = Header::new_gnu();
    header.set_mode(0o600);
    header.set_size(0);
    archive.append_data(&mut header, name, io::empty())
}

async fn copy_out(
    client: &Client,
    (volume, path): (&str, &str),
    destination: &str,
) -> anyhow::Result<()> {
    let mut request = ExportVolume::default();
    path.clone_into(&mut request.path);
    request.name = own_name(path).map(|name| name.to_string_lossy().into_owned());
    let is_file = is_folder(client, (volume, path)).await? == Some(false);
    if is_file {
        database::check_file_of_volume(client, volume, path).await?;
    }
    if destination == "-" {
        return archive::print(client, volume, &request).await;
    }

    // The copy replaces the target of a link, not the link.
    let resolved = match fs::canonicalize(destination) {
        Err(_) if Path::new(destination).is_symlink() => {
            bail!("{destination} is a link that leads to no file; name another destination");
        }
        resolved => resolved.unwrap_or_else(|_| destination.into()),
    };
    let mut folder = resolved.as_path();
    if !folder.is_dir() {
        ensure!(
            !(is_file && destination.ends_with('/')),
            "no such folder: {destination}"
        );
        request.name = folder
            .file_name()
            .map(|name| name.to_string_lossy().into_owned());
        folder = folder
            .parent()
            .filter(|parent| *parent != Path::new(""))
            .unwrap_or(Path::new("."));
    }

    let unpacker =
        Unpacker::new(folder).with_context(|| format!("cannot open {}", folder.display()))?;
    let download = client.export_volume(volume, &request).await?;
    let written = receive(download, unpacker, request.name.unwrap_or_default().into()).await?;
    database::remove_old_logs(folder, &written)
        .context("cannot remove the log of a replaced database")
}

/// The archive may have only entries below `name`. Returns their paths.
async fn receive(
    mut download: Download,
    mut unpacker: Unpacker,
    name: PathBuf,
) -> anyhow::Result<BTreeSet<PathBuf>> {
    let (sender, mut pieces) = mpsc::channel::<Bytes>(4);
    // A complete archive ends before its pieces do.
    let next = move |cx: &mut TaskContext<'_>| {
        let is_cut = || io::Error::from(io::ErrorKind::UnexpectedEof);
        pieces
            .poll_recv(cx)
            .map(|piece| Some(piece.ok_or_else(is_cut)))
    };
    let received = SyncIoBridge::new(StreamReader::new(futures::stream::poll_fn(next)));

    let unpacking = tokio::task::spawn_blocking(move || {
        let mut written = BTreeSet::new();
        for entry in Archive::new(received).entries()? {
            let mut entry = entry?;
            let is_linked = entry.header().entry_type().is_hard_link();
            let first = entry.link_name()?.filter(|_| is_linked);
            let is_inside = entry.path()?.starts_with(&name)
                && first.is_none_or(|first| first.starts_with(&name));
            ensure!(is_inside, "the node has sent a file that was not requested");
            unpacker.unpack(&mut entry)?;
            if entry.header().entry_type().is_file() {
                written.insert(entry.path()?.into_owned());
            }
        }
        Ok(written)
    });

    let mut signals = Signals::listen()?;
    let downloading = async move {
        while let Some(piece) = download.next().await
            && sender.send(piece?).await.is_ok()
        {}
        Ok(())
    };
    let downloaded = tokio::select! {
        downloaded = downloading => downloaded,
        _ = signals.next() => Err(anyhow!("the command was interrupted")),
    };

    // After a failure, the thread removes the incomplete file.
    let unpacked = unpacking.await?;
    downloaded.and(unpacked)
}

impl Read for Exactly {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        match self.0.read(buffer)? {
            0 if self.0.limit() > 0 && !buffer.is_empty() => {
                Err(io::Error::other("it has become shorter while it was read"))
            }
            count => Ok(count),
        }
    }
}
