//! Attacks that use the first volume of the task.

use crate::run::Outcome;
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
