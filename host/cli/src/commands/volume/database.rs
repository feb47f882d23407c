//! Keeps `volume cp` from separating a SQLite file from the log beside it.
//!
//! A copy without its log lacks commits, and a copy beside the log of another file is damaged when it is opened.
use std::fs;

use anyhow::bail;
use minicloud_client::Client;

use super::cp::status_in_volume;

const SUFFIXES: [&str; 2] = ["-wal", "-journal"];
/// No file can have a longer name.
const FILE_NAME_BYTES: usize = 255;

/// A file that is copied or replaced.
#[derive(Clone, Copy)]
pub enum Place<'a> {
    Local(&'a str),
    /// With the name of the volume.
    Volume(&'a str, &'a str),
}

pub async fn check_source(client: &Client, source: Place<'_>) -> anyhow::Result<()> {
    if let Some(log) = log_of(client, source).await? {
        bail!("the database is incomplete without {log}: copy its folder, which has both");
    }
    Ok(())
}

pub async fn check_target(client: &Client, target: Place<'_>) -> anyhow::Result<()> {
    if let Some(log) = log_of(client, target).await? {
        bail!(
            "{log} belongs to the old database, and would damage the new one: stop the program that uses it, or copy to another name"
        );
    }
    Ok(())
}

/// Returns the name of a log that has content.
async fn log_of(client: &Client, place: Place<'_>) -> anyhow::Result<Option<String>> {
    let (Place::Local(path) | Place::Volume(_, path)) = place;
    for log in SUFFIXES.map(|suffix| format!("{path}{suffix}")) {
        if log.rsplit('/').next().map_or(0, str::len) > FILE_NAME_BYTES {
            continue;
        }

        let has_content = match place {
            Place::Local(_) => fs::metadata(&log).is_ok_and(|it| it.is_file() && it.len() > 0),
            Place::Volume(volume, _) => {
                let found = status_in_volume(client, (volume, &log)).await?;
                found.is_some_and(|it| it.kind == "file" && it.size_bytes > 0)
            }
        };
        if has_content {
            return Ok(Some(match place {
                Place::Local(_) => log,
                Place::Volume(volume, _) => format!("{volume}:{log}"),
            }));
        }
    }
    Ok(None)
}
