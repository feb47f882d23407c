//! Writes a line of JSON for each request that the routes of this node answer.
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use minicloud_core::view::Routes;
use minicloud_net::Switch;
use minicloud_net::monitor::{Interest, RequestRecord};
use serde_json::{Value, json};
use tokio::time::sleep;
use tracing::warn;

use crate::limits::{ACCESS_LOG_BYTES_MAX, ACCESS_LOG_DELAY};

const FILE: &str = "access.log";
const PREVIOUS_FILE: &str = "access.log.1";

/// Runs until it is dropped. `dropped` counts the lines that it cannot write.
pub async fn run(
    switch: &Switch,
    folder: PathBuf,
    has_space: fn(&File) -> bool,
    dropped: &AtomicU64,
) {
    let mut watch = switch.monitor().watch(Interest::Routes);
    let folder = Arc::new(folder);
    loop {
        let mut records = vec![watch.next().await];
        sleep(ACCESS_LOG_DELAY).await;
        records.extend(watch.take(usize::MAX));

        let (folder, routes, lines) = (folder.clone(), switch.routes(), records.len() as u64);
        let writing = tokio::task::spawn_blocking(move || {
            let lines = records
                .iter()
                .map(|record| format!("{}\n", entry(record, &routes)));
            append(&folder, &String::from_iter(lines), has_space)
        });
        if let Ok(Err(error)) = writing.await {
            warn!(%error, "cannot write the access log");
            dropped.fetch_add(lines, Ordering::Relaxed);
        }
        dropped.fetch_add(watch.take_missed(), Ordering::Relaxed);
    }
}

pub(crate) fn entry(record: &RequestRecord, routes: &Routes) -> Value {
    let began = jiff::Timestamp::from_millisecond((record.began_us / 1_000) as i64);
    let service = record.service.and_then(|id| routes.services.get(&id));
    json!({
        "time": format!("{:.3}", began.unwrap_or_default()),
        "client": record.client,
        "method": record.method,
        "host": record.host,
        "path": record.path,
        "status": record.status,
        "duration_ms": record.duration_us as f64 / 1e3,
        "service": service.map(|service| &service.name),
        "trace_id": record.span.map(|span| format!("{:032x}", u128::from_be_bytes(span.trace))),
    })
}

/// Opens the file each time, so that another program can move or remove it.
fn append(folder: &Path, lines: &str, has_space: fn(&File) -> bool) -> io::Result<()> {
    std::fs::create_dir_all(folder)?;
    let path = folder.join(FILE);
    let mut file = OpenOptions::new()
        .append(true)
        .create(true)
        .mode(0o600)
        .open(&path)?;
    if !has_space(&file) {
        return Err(io::ErrorKind::StorageFull.into());
    }

    let length = file.metadata()?.len();
    file.write_all(lines.as_bytes())
        .inspect_err(|_| drop(file.set_len(length)))?;
    if length + lines.len() as u64 >= ACCESS_LOG_BYTES_MAX {
        std::fs::rename(path, folder.join(PREVIOUS_FILE))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_log_keeps_two_files_and_spares_a_full_disk() {
        let folder = tempfile::tempdir().unwrap();
        let half = "x".repeat(ACCESS_LOG_BYTES_MAX as usize / 2);
        for lines in [&half, &half, &half, &half, "last\n"] {
            append(folder.path(), lines, |_| true).unwrap();
        }
        assert!(append(folder.path(), "lost\n", |_| false).is_err());

        let size = |name| folder.path().join(name).metadata().unwrap().len();
        assert_eq!([FILE, PREVIOUS_FILE].map(size), [5, ACCESS_LOG_BYTES_MAX]);
    }
}
