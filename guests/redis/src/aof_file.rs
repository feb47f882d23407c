//! The append-only file in the volume at `/data`. It uses the file system of WASI 0.3, which does
//! not block other clients.

use crate::engine::Engine;
use crate::journal::Replay;
use std::rc::Rc;
use wasip3::filesystem::preopens::get_directories;
use wasip3::filesystem::types::{Descriptor, DescriptorFlags, ErrorCode, OpenFlags, PathFlags};
use wasip3::wit_bindgen::StreamResult;
use wasip3::wit_stream;

pub const VOLUME: &str = "/data";
const NAME: &str = "appendonly.aof";
const TEMPORARY_NAME: &str = "appendonly.aof.new";
/// The number of bytes that one read asks for.
const READ_BYTES: usize = 256 * 1024;

/// An open append-only file.
pub struct AofFile {
    directory: Rc<Descriptor>,
    file: Rc<Descriptor>,
    length: u64,
}

impl AofFile {
    /// Opens the file and creates it if needed. Returns `None` if no volume is mounted.
    pub async fn open() -> Result<Option<Self>, String> {
        let volume = get_directories()
            .into_iter()
            .find(|(_, path)| path == VOLUME);
        let Some((directory, _)) = volume else {
            return Ok(None);
        };

        let file = open_at(&directory, NAME, OpenFlags::CREATE).await;
        let file = file.map_err(|code| format!("cannot open {VOLUME}/{NAME}: {code:?}"))?;

        Ok(Some(Self {
            directory: Rc::new(directory),
            file: Rc::new(file),
            length: 0,
        }))
    }

    pub fn length(&self) -> u64 {
        self.length
    }

    /// Replays the file in the engine and removes an incomplete end. Returns the length of the
    /// removed part.
    pub async fn load(&mut self, engine: &mut Engine) -> Result<u64, String> {
        let replayed = self.replay(engine).await;
        let replay = replayed.map_err(|error| format!("cannot load {VOLUME}/{NAME}: {error}"))?;
        engine.end_replay();

        self.length = replay.complete();
        if replay.incomplete() > 0 {
            let truncated = self.file.set_size(self.length).await;
            truncated.map_err(|code| format!("cannot truncate {VOLUME}/{NAME}: {code:?}"))?;
        }
        Ok(replay.incomplete())
    }

    async fn replay(&self, engine: &mut Engine) -> Result<Replay, String> {
        let mut replay = Replay::default();
        let mut command_error = None;
        let (mut reader, outcome) = self.file.read_via_stream(0);
        let mut buffer = Vec::with_capacity(READ_BYTES);

        loop {
            let (result, chunk) = reader.read(buffer).await;

            let apply = |request: Vec<Vec<u8>>| {
                if command_error.is_none() {
                    command_error = engine.replay(&request).err();
                }
            };
            replay.feed(&chunk, apply).map_err(|error| error.0)?;
            if let Some(error) = command_error {
                return Err(format!("{error} (before byte {})", replay.complete()));
            }

            if result == StreamResult::Dropped {
                break;
            }

            buffer = chunk;
            buffer.clear();
        }

        drop(reader);
        outcome.await.map_err(|code| format!("{code:?}"))?;
        Ok(replay)
    }

    /// Appends `bytes` to the file. After an error, `bytes` contains the part that is not written
    /// yet.
    pub async fn append(&mut self, bytes: &mut Vec<u8>) -> Result<(), ErrorCode> {
        let total = bytes.len();
        let (mut writer, reader) = wit_stream::new();
        let outcome = self.file.append_via_stream(reader);
        *bytes = writer.write_all(std::mem::take(bytes)).await;
        drop(writer);

        self.length += (total - bytes.len()) as u64;
        outcome.await
    }

    /// Removes the partly written data that a failed append can leave at the end of the file.
    pub async fn repair(&self) -> Result<(), ErrorCode> {
        self.file.set_size(self.length).await
    }

    /// Creates an empty temporary file in the same folder.
    pub async fn create_temporary(&self) -> Result<Self, ErrorCode> {
        let flags = OpenFlags::CREATE | OpenFlags::TRUNCATE;
        let file = open_at(&self.directory, TEMPORARY_NAME, flags).await?;
        Ok(Self {
            directory: Rc::clone(&self.directory),
            file: Rc::new(file),
            length: 0,
        })
    }

    /// Frees the space of a rewrite that has failed or was interrupted. Usually there is no such file.
    pub async fn remove_temporary(&self) {
        let _ = self
            .directory
            .unlink_file_at(TEMPORARY_NAME.to_owned())
            .await;
    }

    /// Syncs the temporary file `new` to disk and renames it to the name of this file.
    pub async fn replace_with(&self, new: &Self) -> Result<(), ErrorCode> {
        new.file.sync_data().await?;

        self.directory
            .rename_at(TEMPORARY_NAME.to_owned(), &self.directory, NAME.to_owned())
            .await?;
        // The new name must survive a power failure. Errors are ignored, because some file systems
        // cannot sync a folder.
        let _ = self.directory.sync().await;
        Ok(())
    }

    /// The file itself, for syncing it to disk.
    pub fn handle(&self) -> Rc<Descriptor> {
        Rc::clone(&self.file)
    }
}

async fn open_at(
    directory: &Descriptor,
    name: &str,
    flags: OpenFlags,
) -> Result<Descriptor, ErrorCode> {
    let access = DescriptorFlags::READ | DescriptorFlags::WRITE;
    directory
        .open_at(PathFlags::empty(), name.to_owned(), flags, access)
        .await
}
