//! Restores a backup into a temporary folder, and compares it with the volume while the task runs.
//!
//! The volume is read as a snapshot, and the restore stops at the position of that snapshot. Only the hashes of the
//! snapshot are kept, so the disk needs room for one copy of the data.
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;

use minicloud_backup::continuous::Catalog;
use minicloud_backup::s3::while_busy;
use minicloud_client::types::{BucketAccess, VerifiedBackup};
use tokio_util::sync::CancellationToken;

use super::restore::{Restore, Until, choose};
use super::{Bucket, Upload};
use crate::Access;
use crate::disk::{Disk, RealDisk};
use crate::host::blocking;
use crate::limits::{FINDINGS_MAX, PIECE_BYTES};
use crate::record::Kind;
use crate::snapshot;
use crate::stage::Staged;
use crate::tree::Step;

/// Longer paths are cut, because a task can nest folders deeply.
const PATH_CHARS_MAX: usize = 200;

/// Each entry with the start of its path, and the hash of the whole path.
type Listing = BTreeMap<(String, [u8; blake3::OUT_LEN]), Entry>;

#[derive(PartialEq, Eq)]
struct Entry {
    kind: Kind,
    length: u64,
    hash: blake3::Hash,
}

/// `upload` is that of the volume. It uploads everything again if the backup is damaged.
pub(crate) async fn compare(
    volume: Access,
    upload: Option<Arc<Upload>>,
    access: &BucketAccess,
    cancelled: CancellationToken,
) -> io::Result<VerifiedBackup> {
    let bucket = Bucket::open(access)?;
    if let Some(upload) = &upload {
        upload.flush().await;
    }
    let live_run = upload.as_ref().and_then(|upload| upload.run_with_base());

    // This base is complete before the snapshot begins.
    let catalog = while_busy(|| Catalog::read(&bucket)).await?;
    let base = choose(&catalog, Until::End);

    let comparing = async {
        let base = base?;
        let (own, stop) = (volume.clone(), cancelled.clone());
        let (expected, position) = blocking(move || {
            let (staged, position) = snapshot::take(&own.lead, &own.stages, &[], false, &stop)?;
            Ok((list(&staged, &stop)?, position))
        })
        .await?;

        let until = match &upload {
            Some(upload) if live_run == Some(base.run) => {
                upload.reach(base.run, position).await?;
                Until::Position(position)
            }
            _ => Until::End,
        };
        blocking(move || {
            let restore = Restore::new(&bucket, &cancelled);
            let restored = restore.base(&volume.stages, base, until)?;
            let found = list(&restored.staged, &cancelled)?;
            let mut result = differences(&expected, &found);
            result.at_ms = restored.at;
            Ok(result)
        })
        .await
    };
    let mut result: io::Result<VerifiedBackup> = comparing.await;

    let Some(upload) = upload else {
        return result;
    };
    if let Ok(result) = &mut result {
        result.problem = upload.progress().problem;
    }
    let Some(run) = live_run else {
        return result;
    };
    match &mut result {
        Ok(result) if result.different_files > 0 => {
            upload.distrust(run, "its files differ from those of the volume".to_owned());
            result.is_repairing = true;
        }
        Err(error) if is_damage(error) => {
            upload.distrust(run, error.to_string());
            *error = io::Error::other(format!("{error}; the node uploads the volume again"));
        }
        _ => {}
    }
    result
}

fn is_damage(error: &io::Error) -> bool {
    use io::ErrorKind::{InvalidData, NotFound};
    matches!(error.kind(), InvalidData | NotFound)
}

fn list(staged: &Staged, cancelled: &CancellationToken) -> io::Result<Listing> {
    let disk = RealDisk::for_stage(&staged.folder(), staged.folder());
    let (tree, _) = disk.scan()?;

    let (mut listing, mut path) = (Listing::new(), Vec::new());
    let mut folders = vec![(String::new(), [0; blake3::OUT_LEN])];
    for step in tree.walk() {
        let Step::Entry { at, node, .. } = step else {
            path.pop();
            folders.pop();
            continue;
        };
        path.push(at.name.clone());
        let (above, hash) = folders.last().expect("each entry is in a folder");
        let shown = format!("{above}/{}", String::from_utf8_lossy(&at.name));
        let shown = format!("{:.PATH_CHARS_MAX$}", shown.trim_start_matches('/'));
        let key = (shown, *blake3::keyed_hash(hash, &at.name).as_bytes());

        let (mut hasher, mut length) = (blake3::Hasher::new(), 0);
        if node.kind == Kind::File {
            let file = disk.open_in_folder(&path)?;
            length = node.length;
            for offset in (0..length).step_by(PIECE_BYTES as usize) {
                if cancelled.is_cancelled() {
                    return Err(io::Error::other("the request was cancelled"));
                }
                let count = PIECE_BYTES.min(length - offset);
                hasher.update(&file.read(offset, count as usize)?);
            }
        }

        let (kind, hash) = (node.kind.clone(), hasher.finalize());
        listing.insert(key.clone(), Entry { kind, length, hash });
        match node.kind {
            Kind::Folder => folders.push(key),
            _ => _ = path.pop(),
        }
    }
    Ok(listing)
}

fn differences(expected: &Listing, found: &Listing) -> VerifiedBackup {
    let mut result = VerifiedBackup {
        files: found.len() as u64,
        bytes: found.values().map(|entry| entry.length).sum(),
        ..VerifiedBackup::default()
    };
    for path in BTreeSet::from_iter(expected.keys().chain(found.keys())) {
        if expected.get(path) == found.get(path) {
            continue;
        }
        result.different_files += 1;
        if result.different_paths.len() < FINDINGS_MAX {
            result.different_paths.push(path.0.clone());
        }
    }
    result
}
