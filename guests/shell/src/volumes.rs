//! Gives an empty volume the files that the image has at its path, as Docker does.
//!
//! A marker says that the copy is incomplete, so the next task continues after a crash. No file is ever replaced,
//! because a task that shares the volume can be done, and already use it.
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::Path;

const MARKER: &str = ".minicloud-filling";

pub fn fill(volume: &Path, image: &Path) -> io::Result<()> {
    let is_empty = |folder: &Path| fs::read_dir(folder).map(|mut it| it.next().is_none());
    let marker = volume.join(MARKER);
    if is_empty(image).unwrap_or(true) || !is_empty(volume)? && !marker.exists() {
        return Ok(());
    }

    tolerate(fs::create_dir(&marker), ErrorKind::AlreadyExists)?;
    File::open(volume)?.sync_all()?;
    let temporary = marker.join(wasip2::random::random::get_random_u64().to_string());
    let copied = copy(image, volume, &temporary);
    // Another task has removed the marker, so all files are there.
    if copied.is_err() && !marker.exists() {
        return Ok(());
    }
    copied?;

    fs::remove_dir_all(&marker).ok();
    File::open(volume)?.sync_all()
}

fn copy(from: &Path, to: &Path, temporary: &Path) -> io::Result<()> {
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            tolerate(fs::create_dir(&target), ErrorKind::AlreadyExists)?;
            copy(&entry.path(), &target, temporary)?;
        } else if !target.exists() {
            let mut file = File::create(temporary)?;
            io::copy(&mut File::open(entry.path())?, &mut file)?;
            file.sync_all()?;

            match fs::hard_link(temporary, &target) {
                // Another mount lies in the volume.
                Err(error) if error.kind() == ErrorKind::CrossesDevices => {}
                linked => tolerate(linked, ErrorKind::AlreadyExists)?,
            }
            fs::remove_file(temporary)?;
        }
    }
    Ok(())
}

fn tolerate(result: io::Result<()>, kind: ErrorKind) -> io::Result<()> {
    match result {
        Err(error) if error.kind() == kind => Ok(()),
        other => other,
    }
}
