//! Attacks that use the first volume of the task.

use crate::run::Outcome;
use futures::future::join_all;
use guest_common::log;
use std::error::Error;
use std::mem::forget;
use wasip3::filesystem::preopens::get_directories;
use wasip3::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode, OpenFlags, PathFlags};
use wasip3::random::insecure::get_insecure_random_bytes;
use wasip3::wit_stream;

/// Creates folders inside each other.
pub async fn nest(depth: u32) -> Outcome {
    let mut folder = volume()?;
    for _ in 0..depth {
        folder.create_directory_at("a".into()).await?;
        folder = open(&folder, "a", OpenFlags::DIRECTORY).await?;
    }
    Ok(format!("nested {depth} folders"))
}

/// Opens a file many times, and never closes it.
pub async fn open_files(count: u32) -> Outcome {
    let volume = volume()?;
    for _ in 0..count {
        forget(open(&volume, "file", OpenFlags::CREATE).await?);
    }
    Ok(format!("opened {count} files"))
}

/// Closes each descriptor, but keeps a stream of it.
pub async fn open_streams(count: u32) -> Outcome {
    let volume = volume()?;
    for _ in 0..count {
        let file = open(&volume, "file", OpenFlags::CREATE).await?;
        forget(file.read_via_stream(0));
    }
    Ok(format!("opened {count} streams"))
}

/// Lists a large folder many times, and never reads the entries.
pub async fn open_listings(count: u32) -> Outcome {
    let volume = volume()?;
    for number in 0..200 {
        open(&volume, &number.to_string(), OpenFlags::CREATE).await?;
    }

    let (entries, _) = volume.read_directory();
    let entries = entries.collect().await.len();
    for _ in 0..count {
        forget(volume.read_directory());
    }
    Ok(format!("listed {entries} entries"))
}

/// Writes a file of this many MiB.
pub async fn fill(mib: u64) -> Outcome {
    let file = open_for_reading_and_writing("file").await?;
    for number in 0..mib {
        write_block(&file, number).await?;
    }
    Ok(format!("wrote {mib} MiB"))
}

/// Writes files that have no name any more, and keeps them open.
pub async fn fill_removed(mib: u64) -> Outcome {
    for _ in 0..mib {
        let file = open_for_reading_and_writing("file").await?;
        volume()?.unlink_file_at("file".into()).await?;
        write_block(&file, 0).await?;
        forget(file);
    }
    Ok(format!("wrote {mib} MiB"))
}

/// Appends single bytes that each need a new block of the disk.
pub async fn scatter(count: u64) -> Outcome {
    let file = open_for_reading_and_writing("file").await?;
    let (mut writer, data) = wit_stream::new();
    let written = file.append_via_stream(data);

    for number in 0..count {
        file.set_size(number << 12).await?;
        if !writer.write_all(vec![1]).await.is_empty() {
            break;
        }
    }
    drop(writer);
    written.await?;
    Ok(format!("wrote {count} bytes"))
}

/// Makes a file of this many MiB that consists of a hole, by its length or by a write behind the hole.
pub async fn hole(method: &str, mib: u64) -> Outcome {
    let file = open_for_reading_and_writing("file").await?;
    match method {
        "length" => file.set_size(mib << 20).await?,
        _ => write_block(&file, mib).await?,
    }
    Ok(format!("made a hole of {mib} MiB"))
}

/// Keeps the kernel busy with paths that take long to resolve. This never ends.
pub async fn resolve(calls: u32) -> Outcome {
    let volume = volume()?;
    volume.create_directory_at("a".into()).await?;

    // Each link has the longest target that the host accepts.
    let (mut path, mut detours) = ("a".to_owned(), 800);
    for number in 0..39 {
        let link = format!("link{number}");
        while let Err(error) = volume
            .symlink_at("a/../".repeat(detours) + &path, link.clone())
            .await
        {
            detours = detours.checked_sub(1).ok_or(error)?;
        }
        path = link;
    }
    let path = "a/../".repeat(800) + &path;

    log::line(format_args!("done: started {calls} calls"));
    let endless = (0..calls).map(|_| async {
        while volume
            .stat_at(PathFlags::SYMLINK_FOLLOW, path.clone())
            .await
            .is_ok()
        {}
    });
    join_all(endless).await;
    Err("the calls have failed".into())
}

/// Writes a file of one MiB, and removes it again. This is no attack.
pub async fn rewrite(times: u64) -> Outcome {
    for _ in 0..times {
        write_block(&open_for_reading_and_writing("file").await?, 0).await?;
        volume()?.unlink_file_at("file".into()).await?;
    }
    Ok(format!("wrote {times} MiB"))
}

/// Writes the MiB with this number. No file system can compress it.
pub async fn write_block(file: &Descriptor, number: u64) -> Result<(), ErrorCode> {
    let (mut writer, data) = wit_stream::new();
    let written = file.write_via_stream(data, number << 20);
    writer.write_all(get_insecure_random_bytes(1 << 20)).await;
    drop(writer);
    written.await
}

pub async fn open_for_reading_and_writing(name: &str) -> Result<Descriptor, Box<dyn Error>> {
    let flags = DescriptorFlags::READ | DescriptorFlags::WRITE;
    let volume = volume()?;
    let opening = volume.open_at(PathFlags::empty(), name.into(), OpenFlags::CREATE, flags);
    Ok(opening.await?)
}

fn volume() -> Result<Descriptor, &'static str> {
    let first = get_directories().into_iter().next();
    Ok(first.ok_or("the task has no volume")?.0)
}

async fn open(folder: &Descriptor, name: &str, flags: OpenFlags) -> Result<Descriptor, ErrorCode> {
    folder
        .open_at(
            PathFlags::empty(),
            name.into(),
            flags,
            DescriptorFlags::READ,
        )
        .await
}
