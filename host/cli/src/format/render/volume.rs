//! Shows the copies and the backup of a volume, for `volume inspect` and `service ps`.
use std::time::Duration;

use minicloud_client::types::{DeletedVolume, VolumeBackup, VolumeCopy, VolumeDetail};
use minicloud_core::units::format_size;

use super::{ago, duration, iso_time, table};

const COLUMNS: [&str; 5] = ["VOLUME", "NODE", "STATE", "BEHIND", "PROBLEM"];

pub(crate) fn summary(volume: &VolumeDetail) -> String {
    let (in_sync, copies) = (volume.summary.copies_in_sync, volume.summary.copies);
    let mut text = format!(
        "{in_sync} of {copies} in sync, at least {}",
        volume.min_copies
    );
    if let Some(label) = &volume.spread {
        text += &format!(", spread over {label}");
    }
    text
}

/// Says how long the data of a removed volume is kept. `command` brings it back.
pub(crate) fn kept(volume: &DeletedVolume, command: &str) -> String {
    let time = duration(volume.expires_at_ms.since(volume.deleted_at_ms)).to_lowercase();
    let name = &volume.name;
    format!("The old data of {name} is kept for {time}. To bring it back, run '{command} {name}'.")
}

pub(crate) fn copies(volume: &VolumeDetail, now_ms: u64) -> String {
    let rows = volume.copy_details.iter().map(|copy| cells(copy, now_ms));
    table(&COLUMNS[1..], rows.collect())
}

pub(crate) fn copies_of_all(volumes: &[VolumeDetail], now_ms: u64) -> String {
    let mut rows = Vec::new();
    for volume in volumes {
        for copy in &volume.copy_details {
            rows.push([vec![volume.summary.name.clone()], cells(copy, now_ms)].concat());
        }
    }
    table(&COLUMNS, rows)
}

fn cells(copy: &VolumeCopy, now_ms: u64) -> Vec<String> {
    let state = match copy.repair_percent {
        Some(percent) => format!("{} ({percent} %)", copy.state),
        None => copy.state.clone(),
    };
    let behind = match copy.behind_since_ms {
        Some(since) => format!("since {}", ago(since, now_ms)),
        None => copy.behind_bytes.map(format_size).unwrap_or_default(),
    };
    let problem = copy.problem.clone().unwrap_or_default();
    vec![copy.node.clone(), state, behind, problem]
}

pub(crate) fn backup(backup: &VolumeBackup, now_ms: u64) -> Vec<(&'static str, String)> {
    let progress = &backup.progress;
    let retention = duration(Duration::from_millis(backup.retention_ms)).to_lowercase();
    let mut state = Vec::from_iter(
        progress
            .saved_at_ms
            .map(|at| format!("saved {}", ago(at, now_ms))),
    );
    state.extend(
        progress
            .upload_percent
            .map(|percent| format!("uploading all files ({percent} %)")),
    );
    state.extend(
        progress
            .problem
            .as_ref()
            .map(|problem| match progress.needs_take_over {
                true => format!("ended: {problem}"),
                false => format!("delayed: {problem}"),
            }),
    );
    if let Some(at) = progress.damaged_at_ms {
        state.push(format!("found damaged {}", ago(at, now_ms)));
    }
    if state.is_empty() {
        state.push("waits for the volume".to_owned());
    }

    let mut facts = vec![
        ("Backup", format!("{}, kept for {retention}", backup.url)),
        ("Backup state", state.join("; ")),
    ];
    if let Some(interval) = progress.interval_ms.map(Duration::from_millis) {
        facts.push(("Backup interval", duration(interval).to_lowercase()));
    }
    facts.extend(
        progress
            .oldest_ms
            .map(|at| ("Backup begins", iso_time(at.0))),
    );
    facts
}

#[cfg(test)]
mod tests {
    use minicloud_core::time::Timestamp;

    use super::*;

    #[test]
    fn a_copy_shows_its_lag_and_the_progress_of_its_repair() {
        let mut copy = VolumeCopy::default();
        (copy.node, copy.state) = ("node2".into(), "in sync".into());
        copy.behind_bytes = Some(3 << 20);
        assert_eq!(cells(&copy, 0), ["node2", "in sync", "3 MiB", ""]);

        (copy.state, copy.repair_percent) = ("repairing".into(), Some(40));
        copy.behind_since_ms = Some(Timestamp(0));
        assert_eq!(
            cells(&copy, 300_000)[1..3],
            ["repairing (40 %)", "since 5 minutes ago"]
        );
    }
}
