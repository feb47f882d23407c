//! Compiled components on disk. Each version and configuration of the compiler has its own folder, which
//! the nodes of a machine share.
//!
//! An entry consists of `<digest>.cwasm`, the compiled code, and `<digest>.sum`, its BLAKE3
//! checksum, which is written last. If an entry is missing, incomplete, corrupt or made by another
//! engine, the component is compiled again. A lock ensures that a machine compiles each component
//! only once for each configuration.
//!
//! Only `loader.rs` uses the cache, on a thread that may block.
use std::fs::{self, DirBuilder, File};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use minicloud_core::spec::Digest;

use super::{config, precompiled};
use crate::error::EngineError;
use crate::guest::capability::files::has_space;
use crate::limits::{CACHE_BYTES_MAX, CACHE_FILES_MAX};

/// The last release that has changed what `epoch_checks` makes of a component. The key of an engine covers the
/// version and the settings of wasmtime. A release that changes neither keeps the compiled code.
const REWRITE_VERSION: &str = "0.5.0";

/// The folder of one engine configuration.
pub(super) struct Cache {
    folder: PathBuf,
    engine: wasmtime::Engine,
}

/// Where a component came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Cached,
    Compiled,
}

impl Cache {
    /// Opens the folder that belongs to `engine` under `cache_dir`, and creates it if necessary.
    pub(super) fn open(cache_dir: &Path, engine: &wasmtime::Engine) -> Result<Cache, EngineError> {
        let folder = cache_dir.join(format!(
            "wasmtime-{REWRITE_VERSION}-{}",
            config::cache_key(engine)
        ));
        let cache_error = |reason: String| EngineError::Cache {
            path: folder.clone(),
            reason,
        };

        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&folder)
            .map_err(|error| cache_error(error.to_string()))?;

        // The files in this folder are executed as machine code, so nobody else may write them.
        let metadata = fs::metadata(&folder).map_err(|error| cache_error(error.to_string()))?;
        if metadata.uid() != rustix::process::geteuid().as_raw() {
            let reason = "it belongs to another user: use a folder of your own";
            return Err(cache_error(reason.to_owned()));
        }
        if metadata.mode() & 0o022 != 0 {
            let reason = "other users can write to it: run 'chmod go-w' on it";
            return Err(cache_error(reason.to_owned()));
        }

        Ok(Cache {
            folder,
            engine: engine.clone(),
        })
    }

    /// Loads the component with this digest from the cache. If it is not there, calls `compile`
    /// and stores the result.
    pub(super) fn get_or_compile(
        &self,
        digest: Digest,
        compile: impl FnOnce() -> Result<Vec<u8>, EngineError>,
    ) -> Result<(wasmtime::component::Component, Origin), EngineError> {
        let entry = self.entry(digest);
        if let Some(component) = entry.load(&self.engine) {
            return Ok((component, Origin::Cached));
        }

        // Another node may have compiled the component while this one waited for the lock.
        let _lock = self.lock(&entry);
        if let Some(component) = entry.load(&self.engine) {
            return Ok((component, Origin::Cached));
        }

        let code = compile()?;
        // This fails if an instance of the component does not fit into the pool.
        let component = precompiled::from_code(&self.engine, &code).map_err(|error| {
            let reason = format!("{error:#}");
            EngineError::TooComplex { reason }
        })?;

        let shared = self.store(&entry, &code);
        Ok((shared.unwrap_or(component), Origin::Compiled))
    }

    pub(super) fn has(&self, digest: Digest) -> bool {
        self.entry(digest).sum.exists()
    }

    fn entry(&self, digest: Digest) -> Entry {
        let name = digest.to_string().replace(':', "-");
        let path = |extension: &str| self.folder.join(format!("{name}.{extension}"));
        Entry {
            code: path("cwasm"),
            sum: path("sum"),
            lock: path("lock"),
        }
    }

    /// Takes the lock that is held while a component is compiled.
    ///
    /// Returns `None` if the file system has no locks. Two nodes may then compile the same
    /// component.
    fn lock(&self, entry: &Entry) -> Option<File> {
        let locked = File::create(&entry.lock).and_then(|file| file.lock().map(|()| file));
        match locked {
            Ok(file) => Some(file),
            Err(error) => {
                tracing::warn!("cannot lock {}: {error}", entry.lock.display());
                None
            }
        }
    }

    /// Writes the compiled code to disk, and returns the component as loaded from that file. All
    /// nodes of the machine share the memory pages of the file.
    fn store(&self, entry: &Entry, code: &[u8]) -> Option<wasmtime::component::Component> {
        if let Err(error) = entry.write(code) {
            tracing::warn!("cannot write {}: {error}", entry.code.display());
            return None;
        }

        self.prune();
        entry.load(&self.engine)
    }

    /// Removes the oldest entries if there are too many of them, or if they are too large together.
    fn prune(&self) {
        let Ok(listing) = fs::read_dir(&self.folder) else {
            return;
        };

        let mut codes = Vec::new();
        for file in listing.flatten() {
            let path = file.path();
            if path
                .extension()
                .is_none_or(|extension| extension != "cwasm")
            {
                continue;
            }
            if let Ok(metadata) = fs::metadata(&path) {
                codes.push((metadata.modified().ok(), metadata.len(), path));
            }
        }
        codes.sort();

        let mut total_bytes = 0;
        for (newer, (_, bytes, code)) in codes.iter().rev().enumerate() {
            total_bytes += bytes;
            if newer < CACHE_FILES_MAX && total_bytes <= CACHE_BYTES_MAX {
                continue;
            }

            for extension in ["sum", "cwasm", "lock"] {
                // Another node may have removed the file already.
                fs::remove_file(code.with_extension(extension)).ok();
            }
        }
    }
}

/// The files of one component.
struct Entry {
    code: PathBuf,
    sum: PathBuf,
    lock: PathBuf,
}

impl Entry {
    /// Loads the component if the entry is complete, intact and made for this engine.
    fn load(&self, engine: &wasmtime::Engine) -> Option<wasmtime::component::Component> {
        let sum = fs::read_to_string(&self.sum).ok()?;
        let code = fs::read(&self.code).ok()?;
        let path = self.code.display();
        if sum.trim() != sum_of(&code) {
            tracing::warn!("{path} is corrupt: compiling the component again");
            return None;
        }

        // A file system that is mounted with noexec cannot map the file as code.
        let mapped = precompiled::load(engine, &self.code);
        match mapped.or_else(|_| precompiled::from_code(engine, &code)) {
            Ok(component) => Some(component),
            Err(error) => {
                tracing::warn!("cannot load {path}, compiling the component again: {error:#}");
                None
            }
        }
    }

    /// Writes the checksum after the code. Each file appears complete or not at all.
    fn write(&self, code: &[u8]) -> io::Result<()> {
        write_atomically(&self.code, code)?;
        write_atomically(&self.sum, sum_of(code).as_bytes())
    }
}

fn write_atomically(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let partial = path.with_extension(format!("partial-{}", std::process::id()));
    let written = write_synced(&partial, bytes).and_then(|()| fs::rename(&partial, path));
    if written.is_err() {
        fs::remove_file(&partial).ok();
    }
    written
}

fn write_synced(path: &Path, bytes: &[u8]) -> io::Result<()> {
    let mut file = File::create(path)?;
    if !has_space(&file) {
        return Err(io::ErrorKind::StorageFull.into());
    }
    file.write_all(bytes)?;
    file.sync_data()
}

fn sum_of(code: &[u8]) -> String {
    blake3::hash(code).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_of_the_rewrite_discards_the_compiled_code() {
        let source = concat!(
            include_str!("compiler/epoch_checks.rs"),
            include_str!("compiler/epoch_checks/calls.rs")
        );
        let sum = hex_of(source);
        assert_eq!(
            (REWRITE_VERSION, sum.as_str()),
            ("0.5.0", "3f12051fe08ab7fd"),
            "if the change alters the rewritten components, set REWRITE_VERSION to the next release"
        );
    }

    fn hex_of(text: &str) -> String {
        use sha2::Digest as _;
        let sum = sha2::Sha256::digest(text);
        sum[..8].iter().map(|byte| format!("{byte:02x}")).collect()
    }
}
