//! Writes a backup.
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use minicloud_backup::archive::{COMPONENTS, IMAGE_NAMES, SEAL_KEY, STATE, SUMMARY, VOLUMES};
use minicloud_client::types::{BackupSummary, ExportVolume};
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::spec::Digest;
use minicloud_core::state::ClusterState;
use minicloud_node_transport::frame;
use minicloud_node_transport::peers::Peers;
use tar::{Archive, Builder, Header};
use tokio::io::AsyncRead;
use tokio::runtime::Handle;
use tokio_util::io::{StreamReader, SyncIoBridge};

use crate::manager::seal::SealKey;
use crate::worker::volumes::LocalVolumes;
use crate::worker::volumes::work::{Job, Work, pieces};

/// What a backup contains.
pub struct Contents {
    pub summary: BackupSummary,
    pub state: ClusterState,
    pub seal_key: Option<SealKey>,
    /// The names of images, as JSON.
    pub image_names: Vec<u8>,
    pub components: Vec<(Digest, PathBuf)>,
    pub volumes: Vec<(VolumeId, VolumeData)>,
}

/// Where the data of a volume comes from.
pub enum VolumeData {
    ThisNode(Arc<LocalVolumes>),
    OtherNode(Peers, NodeId),
}

/// Writes a backup to `output`. The caller must be a blocking thread of Tokio.
pub fn write(contents: Contents, output: impl Write) -> io::Result<()> {
    let mut archive = Builder::new(output);
    let summary = serde_json::to_vec_pretty(&contents.summary)?;
    append(&mut archive, SUMMARY, &summary)?;

    let mut rows = Vec::new();
    for (_, row) in contents.state.rows() {
        rows.extend(frame::to_bytes(&row)?);
    }
    append(&mut archive, STATE, &rows)?;
    if let Some(key) = &contents.seal_key {
        append(&mut archive, SEAL_KEY, key.bytes())?;
    }

    append(&mut archive, IMAGE_NAMES, &contents.image_names)?;
    for (digest, path) in contents.components {
        let name = path.file_name().unwrap_or_default();
        let component = File::open(&path).map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("cannot read component {digest}: {error}"),
            )
        })?;
        let length = component.metadata()?.len();
        append_from(
            &mut archive,
            &Path::new(COMPONENTS).join(name),
            length,
            component,
        )?;
    }

    for (volume, data) in contents.volumes {
        let name = Path::new(VOLUMES).join(volume.to_string());
        let copied = match data {
            VolumeData::ThisNode(volumes) => volumes.copy_to(volume, &mut archive, &name),
            VolumeData::OtherNode(peers, node) => Handle::current()
                .block_on(request(&contents.state, &peers, node, volume))
                .and_then(|stream| copy_archive(stream, &mut archive, &name)),
        };
        copied.map_err(|error| name_volume(&contents.summary, volume, error))?;
    }
    archive.into_inner()?.flush()
}

async fn request(
    state: &ClusterState,
    peers: &Peers,
    node: NodeId,
    volume: VolumeId,
) -> io::Result<impl AsyncRead + Unpin + use<>> {
    let row = state.volumes.get(&volume).ok_or(io::ErrorKind::NotFound)?;
    let export = Work::new(row, Job::Export(ExportVolume::default()));
    let stream = export.send(peers, node).await?;
    Ok(StreamReader::new(Box::pin(pieces(stream))))
}

/// Adds the volume and its node to an error.
fn name_volume(summary: &BackupSummary, id: VolumeId, error: io::Error) -> io::Error {
    // The client has disconnected, so the volume is not the reason.
    if error.kind() == io::ErrorKind::BrokenPipe {
        return error;
    }
    let Some(volume) = summary.volumes.iter().find(|volume| volume.id == id) else {
        return error;
    };
    let node = volume.node.as_deref().unwrap_or("this node");
    let text = format!("cannot read volume '{}' on {node}: {error}", volume.name);
    io::Error::new(error.kind(), text)
}

fn append(archive: &mut Builder<impl Write>, name: &str, content: &[u8]) -> io::Result<()> {
    append_from(archive, Path::new(name), content.len() as u64, content)
}

fn append_from(
    archive: &mut Builder<impl Write>,
    name: &Path,
    length: u64,
    content: impl Read,
) -> io::Result<()> {
    let mut header = Header::new_gnu();
    header.set_size(length);
    header.set_mode(0o600);
    archive.append_data(&mut header, name, content)
}

/// Adds all entries of the archive in `stream`, in the folder `name`.
fn copy_archive(
    stream: impl AsyncRead + Unpin,
    archive: &mut Builder<impl Write>,
    name: &Path,
) -> io::Result<()> {
    let mut stream = SyncIoBridge::new(stream);
    for entry in Archive::new(&mut stream).entries()? {
        let entry = entry?;
        let path = name.join(entry.path()?);
        let mut header = entry.header().clone();
        match entry.link_name()?.map(|target| target.into_owned()) {
            Some(first) if header.entry_type().is_hard_link() => {
                archive.append_link(&mut header, path, name.join(first))?;
            }
            Some(target) => archive.append_link(&mut header, path, target)?,
            None => archive.append_data(&mut header, path, entry)?,
        }
    }

    // This fails if the other node could not read a file.
    io::copy(&mut stream, &mut io::sink())?;
    Ok(())
}
