//! The file commands, which read and write through streams. `copy`, `append` and `symlink` work in the
//! volume at `/data`, the other commands in any folder.

use crate::run::Outcome;
use guest_common::log;
use wasip3::filesystem::preopens::get_directories;
use wasip3::filesystem::types::{Descriptor, DescriptorFlags, OpenFlags, PathFlags};
use wasip3::wit_bindgen::StreamResult;
use wasip3::wit_stream;

const READ_BYTES: usize = 100_000;

/// Copies a file in chunks.
pub async fn copy(from: &str, to: &str) -> Outcome {
    let source = open(from, OpenFlags::empty(), DescriptorFlags::READ).await?;
    let target = open(to, OpenFlags::CREATE, DescriptorFlags::WRITE).await?;
    let (mut reader, read) = source.read_via_stream(0);
    let (mut writer, data) = wit_stream::new();
    let written = target.write_via_stream(data, 0);
    let mut buffer = Vec::with_capacity(READ_BYTES);
    let mut total = 0;

    loop {
        let (result, chunk) = reader.read(buffer).await;
        total += chunk.len();
        buffer = writer.write_all(chunk).await;
        if !buffer.is_empty() || result == StreamResult::Dropped {
            break;
        }
    }

    drop(writer);
    written.await?;
    read.await?;

    log::line(format_args!("copied {total} bytes"));
    Ok(())
}

/// Appends a file to another one. The host copies the bytes, so they do not pass through this
/// program.
pub async fn append(from: &str, to: &str) -> Outcome {
    let source = open(from, OpenFlags::empty(), DescriptorFlags::READ).await?;
    let target = open(to, OpenFlags::CREATE, DescriptorFlags::WRITE).await?;
    let (reader, read) = source.read_via_stream(0);
    target.append_via_stream(reader).await?;
    read.await?;
    log::line("appended");
    Ok(())
}

pub async fn symlink(target: &str, name: &str) -> Outcome {
    let folder = open(
        ".",
        OpenFlags::DIRECTORY,
        DescriptorFlags::READ | DescriptorFlags::MUTATE_DIRECTORY,
    )
    .await?;
    Ok(folder.symlink_at(target.into(), name.into()).await?)
}

async fn open(
    path: &str,
    open_flags: OpenFlags,
    flags: DescriptorFlags,
) -> Result<Descriptor, Box<dyn std::error::Error>> {
    let (volume, _) = get_directories()
        .into_iter()
        .find(|(_, path)| path == "/data")
        .ok_or("there is no volume at /data")?;

    Ok(volume
        .open_at(PathFlags::empty(), path.to_owned(), open_flags, flags)
        .await?)
}

pub async fn cat(path: &str) -> Outcome {
    let file = find(path, OpenFlags::empty(), DescriptorFlags::READ).await?;
    let (content, outcome) = file.read_via_stream(0);
    let content = String::from_utf8(content.collect().await)?;
    outcome
        .await
        .map_err(|code| format!("cannot read {path}: {code:?}"))?;

    content.lines().for_each(log::line);
    Ok(())
}

/// Replaces the content of a file with one line.
pub async fn write(path: &str, text: &str) -> Outcome {
    let file = find(
        path,
        OpenFlags::CREATE | OpenFlags::TRUNCATE,
        DescriptorFlags::WRITE,
    )
    .await?;

    let (mut writer, data) = wit_stream::new();
    let written = file.write_via_stream(data, 0);
    writer.write_all(format!("{text}\n").into_bytes()).await;
    drop(writer);
    written
        .await
        .map_err(|code| format!("cannot write {path}: {code:?}").into())
}

/// Prints the size of a file without opening it.
pub async fn size(path: &str) -> Outcome {
    let (folder, rest) = folder_of(path)?;
    let stat = folder.stat_at(PathFlags::empty(), rest).await;
    let stat = stat.map_err(|code| format!("cannot stat {path}: {code:?}"))?;
    log::line(format_args!("{} bytes", stat.size));
    Ok(())
}

pub async fn list(path: &str) -> Outcome {
    let folder = find(path, OpenFlags::DIRECTORY, DescriptorFlags::READ).await?;
    let (entries, outcome) = folder.read_directory();
    for entry in entries.collect().await {
        log::line(entry.name);
    }

    outcome
        .await
        .map_err(|code| format!("cannot list {path}: {code:?}").into())
}

async fn find(
    path: &str,
    open_flags: OpenFlags,
    flags: DescriptorFlags,
) -> Result<Descriptor, Box<dyn std::error::Error>> {
    let (folder, rest) = folder_of(path)?;
    let opened = folder
        .open_at(PathFlags::empty(), rest, open_flags, flags)
        .await;
    opened.map_err(|code| format!("cannot open {path}: {code:?}").into())
}

/// Returns the preopened folder with the longest path that contains `path`, and the path inside it.
fn folder_of(path: &str) -> Result<(Descriptor, String), Box<dyn std::error::Error>> {
    let mut found: Option<(usize, Descriptor, &str)> = None;

    for (folder, folder_path) in get_directories() {
        let Some(rest) = path.strip_prefix(folder_path.trim_end_matches('/')) else {
            continue;
        };
        // `/database` is not inside `/data`.
        let Some(inner_path) = rest.strip_prefix('/').or(rest.is_empty().then_some("")) else {
            continue;
        };

        let length = folder_path.len();
        if found
            .as_ref()
            .is_none_or(|(longest, ..)| length >= *longest)
        {
            found = Some((length, folder, inner_path));
        }
    }

    let (_, folder, inner_path) = found.ok_or_else(|| format!("no folder contains {path}"))?;
    let inner_path = if inner_path.is_empty() {
        "."
    } else {
        inner_path
    };
    Ok((folder, inner_path.to_owned()))
}
