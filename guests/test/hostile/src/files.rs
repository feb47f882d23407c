//! Attacks that use the first volume of the task.

use crate::run::Outcome;
use std::mem::forget;
use wasip3::filesystem::preopens::get_directories;
use wasip3::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode, OpenFlags, PathFlags};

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
