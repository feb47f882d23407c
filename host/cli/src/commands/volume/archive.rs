//! `volume export` and `volume import`, and the transfer of archives that `volume cp` shares with them.
use std::fs::File;
use std::io::{self, BufRead, BufReader, BufWriter, IsTerminal, Read, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use bytes::Bytes;
use clap::Args;
use flate2::Compression;
use flate2::bufread::GzDecoder;
use flate2::write::GzEncoder;
use minicloud_client::types::{ExportVolume, ImportedFiles, VolumePath};
use minicloud_client::{Client, Download};
use minicloud_core::units::format_size;
use tokio::sync::{mpsc, oneshot};

use crate::backup::{GZIP_START, Output, Place};
use crate::terminal::interrupt::Signals;
use crate::terminal::output::{self, warn};

const PIECE_BYTES: usize = 256 << 10;
const PIECES_WAITING_MAX: usize = 4;
/// The first bytes of other formats, and a program that turns each into a tar archive.
const OTHER_FORMATS: [(&[u8], &str); 3] = [
    (b"\x28\xb5\x2f\xfd", "zstd"),
    (b"\xfd7zXZ\0", "xz"),
    (b"BZh91AY", "bzip2"),
];

#[derive(Args, Debug)]
#[command(
    after_help = "The archive has the volume as it is at one instant, also while its task runs.

Examples:
  minicloud volume export -o data.tar.gz data
  minicloud volume export data@before-migration | tar t"
)]
pub(crate) struct Export {
    /// Write to this file instead of standard output; compressed if it ends with .gz or .tgz
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// Volume or snapshot
    volume: String,
}

#[derive(Args, Debug)]
#[command(
    after_help = "Files with the same paths are replaced, and the others remain. The task can run meanwhile.

Examples:
  minicloud volume import data data.tar.gz
  tar c -C public . | minicloud volume import site -"
)]
pub(crate) struct Import {
    /// Name or ID of the volume
    volume: String,
    /// Tar archive, which may be compressed with gzip; '-' is standard input
    #[arg(default_value = "-")]
    file: PathBuf,
}

/// Sends what is written to it. Fails when the request has ended.
pub(super) struct Pieces(mpsc::Sender<io::Result<Bytes>>);

/// Decompresses the members of a gzip file. Unlike the decoder of `flate2`, it skips the zeros with which
/// bsdtar fills its last block in a pipe. It is `None` at the end.
struct Gzip<R>(Option<GzDecoder<R>>);

impl Export {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let request = ExportVolume::default();
        let Some(path) = self.output.filter(|path| path != Path::new("-")) else {
            return print(client, &self.volume, &request).await;
        };

        let is_compressed = path
            .extension()
            .is_some_and(|end| end == "gz" || end == "tgz");
        let (place, mut signals) = (Place::File(path), Signals::listen()?);
        let saving = async {
            let output = place.create().await?;
            let download = client.export_volume(&self.volume, &request).await?;
            save(download, output, is_compressed).await
        };
        tokio::select! {
            saved = saving => saved,
            _ = signals.next() => bail!("the command was interrupted"),
        }
    }
}

/// Writes an archive to standard output.
pub(super) async fn print(
    client: &Client,
    volume: &str,
    request: &ExportVolume,
) -> anyhow::Result<()> {
    if output::is_terminal() {
        bail!("an archive is not for a terminal; redirect the output, or name a file");
    }
    let mut download = client.export_volume(volume, request).await?;
    while let Some(piece) = download.next().await {
        output::raw(&piece?)?;
    }
    Ok(())
}

async fn save(
    mut download: Download,
    mut output: Output,
    is_compressed: bool,
) -> anyhow::Result<()> {
    const FAILURE: &str = "cannot write the archive";
    let mut compressor = is_compressed.then(|| GzEncoder::new(Vec::new(), Compression::fast()));
    while let Some(piece) = download.next().await {
        let mut piece = piece?;
        if let Some(compressor) = &mut compressor {
            compressor.write_all(&piece)?;
            piece = std::mem::take(compressor.get_mut()).into();
        }
        output.write(&piece).await.context(FAILURE)?;
    }

    if let Some(compressor) = compressor {
        output.write(&compressor.finish()?).await.context(FAILURE)?;
    }
    output.finish().await.context(FAILURE)
}

impl Import {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let imported = import(client, (&self.volume, ""), &self.file).await?;
        let noun = if imported.entries == 1 {
            "entry"
        } else {
            "entries"
        };
        eprintln!(
            "Imported {} {noun}, {}",
            imported.entries,
            format_size(imported.size_bytes)
        );
        Ok(())
    }
}

/// Unpacks the archive in a file or on standard input into a folder of a volume.
pub(super) async fn import(
    client: &Client,
    target: (&str, &str),
    file: &Path,
) -> anyhow::Result<ImportedFiles> {
    let input: Box<dyn Read + Send> = if file != Path::new("-") {
        Box::new(File::open(file).with_context(|| format!("cannot open {}", file.display()))?)
    } else if io::stdin().is_terminal() {
        bail!("name a tar archive, or pass one on standard input");
    } else {
        Box::new(io::stdin())
    };

    let sending = move |output: &mut BufWriter<Pieces>| {
        let copied = decompressed(input).and_then(|mut archive| io::copy(&mut archive, output));
        copied.map(drop).context("cannot read the archive")
    };
    upload(client, target, sending).await
}

fn decompressed(mut input: impl Read + 'static) -> io::Result<Box<dyn BufRead>> {
    let mut start = Vec::new();
    input.by_ref().take(8).read_to_end(&mut start)?;
    if let Some((_, program)) = OTHER_FORMATS
        .iter()
        .find(|(mark, _)| start.starts_with(mark))
    {
        return Err(io::Error::other(format!(
            "its compression is not supported; use '{program} -dc FILE | minicloud volume import VOLUME'"
        )));
    }

    let is_gzip = start.starts_with(&GZIP_START);
    let input = BufReader::with_capacity(PIECE_BYTES, io::Cursor::new(start).chain(input));
    Ok(match is_gzip {
        true => Box::new(BufReader::new(Gzip(Some(GzDecoder::new(input))))),
        false => Box::new(input),
    })
}

/// Imports the archive that `write` produces on a thread of its own.
pub(super) async fn upload(
    client: &Client,
    (volume, path): (&str, &str),
    write: impl FnOnce(&mut BufWriter<Pieces>) -> anyhow::Result<()> + Send + 'static,
) -> anyhow::Result<ImportedFiles> {
    let ((pieces, mut received), (outcome, mut written)) =
        (mpsc::channel(PIECES_WAITING_MAX), oneshot::channel());
    std::thread::spawn(move || {
        let mut output = BufWriter::with_capacity(PIECE_BYTES, Pieces(pieces));
        let written = write(&mut output).and_then(|()| Ok(output.flush()?));
        let (Pieces(pieces), _) = output.into_parts();
        let has_failed = written.is_err() && !pieces.is_closed();
        outcome.send(written.err().filter(|_| has_failed)).ok();
    });

    let mut folder = VolumePath::default();
    path.clone_into(&mut folder.path);
    let archive = futures::stream::poll_fn(move |cx| received.poll_recv(cx));
    let imported = client.import_volume(volume, &folder, archive).await;

    // The end of a compressed archive has its checksum. Otherwise the node may have failed first.
    let failure = match imported {
        Ok(_) => written.await.ok().flatten(),
        Err(_) => written.try_recv().ok().flatten(),
    };
    failure.map_or(Ok(()), Err)?;
    let imported = imported?;
    warn(&imported.warnings);
    Ok(imported)
}

impl<R: BufRead> Read for Gzip<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        while let Some(member) = &mut self.0 {
            let count = member.read(buffer)?;
            if count > 0 || buffer.is_empty() {
                return Ok(count);
            }

            let rest = member.get_mut().fill_buf()?;
            match rest.iter().take_while(|byte| **byte == 0).count() {
                0 if rest.is_empty() => self.0 = None,
                0 => self.0 = self.0.take().map(|old| GzDecoder::new(old.into_inner())),
                zeros => member.get_mut().consume(zeros),
            }
        }
        Ok(0)
    }
}

impl Write for Pieces {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let sent = self.0.blocking_send(Ok(Bytes::copy_from_slice(bytes)));
        sent.map(|()| bytes.len())
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
