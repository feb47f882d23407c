//! Keeps `volume cp` from separating a SQLite file from the log beside it.
//!
//! A copy without its log would lack commits, so it is refused. The log of a file that is replaced would change the new
//! file when that is opened, so it is emptied. A program that has the old file open would lose its next commits.
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use anyhow::bail;
use minicloud_client::Client;

use super::cp::status_in_volume;

const SUFFIXES: [&str; 2] = ["-wal", "-journal"];
const HEADER: &[u8; 16] = b"SQLite format 3\0";
/// No file can have a longer name.
const FILE_NAME_BYTES: usize = 255;

pub(super) fn check_local_file(path: &Path) -> anyhow::Result<()> {
    match logs_of(path).find(|log| has_content(log)) {
        Some(log) => refuse(&log.display().to_string()),
        None => Ok(()),
    }
}

pub(super) async fn check_file_of_volume(
    client: &Client,
    volume: &str,
    path: &str,
) -> anyhow::Result<()> {
    for log in logs_of(Path::new(path)) {
        if has_content_in(client, volume, &log).await? {
            return refuse(&format!("{volume}:{}", log.display()));
        }
    }
    Ok(())
}

/// Returns the logs in a volume whose databases a copy of `source` to `target` replaces, and which it does not replace itself.
/// Fails if a running service may use such a database.
pub(super) async fn old_logs_in_volume(
    client: &Client,
    source: &Path,
    (volume, target): (&str, &Path),
) -> anyhow::Result<Vec<PathBuf>> {
    let (mut old, mut remaining) = (Vec::new(), vec![(source.to_owned(), target.to_owned())]);
    while let Some((path, name)) = remaining.pop() {
        // The copy reports what it cannot read.
        let Ok(status) = fs::symlink_metadata(&path) else {
            continue;
        };

        if status.is_dir() {
            let entries = fs::read_dir(&path).into_iter().flatten().flatten();
            remaining.extend(entries.map(|it| (it.path(), name.join(it.file_name()))));
        } else if status.is_file() && is_database(&path) {
            if has_content_in(client, volume, &name).await? {
                check_unused(client, volume, &name).await?;
            }

            for (own, log) in logs_of(&path).zip(logs_of(&name)) {
                if !has_content(&own) && has_content_in(client, volume, &log).await? {
                    old.push(log);
                }
            }
        }
    }
    Ok(old)
}

async fn check_unused(client: &Client, volume: &str, name: &Path) -> anyhow::Result<()> {
    let users = client.volume(volume).await?.services;
    let mut services = client.services().await?.into_iter();
    match services.find(|it| it.replicas_running > 0 && users.contains(&it.name)) {
        Some(service) => bail!(
            "cannot replace the database {}, because service {} would lose commits: stop that service first",
            name.display(),
            service.name
        ),
        None => Ok(()),
    }
}

/// Call this with the files that a copy has written below `folder`.
pub(super) fn remove_old_logs(folder: &Path, written: &BTreeSet<PathBuf>) -> io::Result<()> {
    for name in written {
        for log in logs_of(name).filter(|log| !written.contains(log)) {
            if has_content(&folder.join(&log)) && is_database(&folder.join(name)) {
                fs::remove_file(folder.join(log))?;
            }
        }
    }
    Ok(())
}

fn refuse(log: &str) -> anyhow::Result<()> {
    bail!("the database can be incomplete without {log}: copy its folder, which has both")
}

pub(super) fn logs_of(path: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    let logs = SUFFIXES.map(|suffix| {
        let mut log = path.as_os_str().to_owned();
        log.push(suffix);
        PathBuf::from(log)
    });
    let is_possible = |log: &PathBuf| {
        log.file_name()
            .is_some_and(|it| it.len() <= FILE_NAME_BYTES)
    };
    logs.into_iter().filter(is_possible)
}

fn is_database(path: &Path) -> bool {
    let mut start = [0; HEADER.len()];
    let read = File::open(path).and_then(|mut file| file.read_exact(&mut start));
    read.is_ok() && start == *HEADER
}

fn has_content(log: &Path) -> bool {
    fs::metadata(log).is_ok_and(|it| it.is_file() && it.len() > 0)
}

async fn has_content_in(client: &Client, volume: &str, path: &Path) -> anyhow::Result<bool> {
    let found = status_in_volume(client, (volume, &path.to_string_lossy())).await?;
    Ok(found.is_some_and(|it| it.kind == "file" && it.size_bytes > 0))
}
