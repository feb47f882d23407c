//! Chooses the directory for compiled components.
//!
//! All nodes of a user on this machine share one. If it cannot be used, for example because the home
//! directory is read-only, each node has its own in its data directory.
use std::env::var_os;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::{DirBuilderExt, MetadataExt};
use std::path::{Path, PathBuf};

use anyhow::Context;
use minicloud_engine::{Engine, EngineError, EngineOptions};

/// The name of the cache in a data directory.
const OWN_CACHE: &str = "cache";
/// The name of the folder for builds in a cache.
const BUILDS: &str = "minicloud-builds";

/// Creates an engine with the first cache that it can use. `options` returns its options for a cache.
pub fn engine(
    data_dir: &Path,
    options: impl Fn(PathBuf) -> EngineOptions,
) -> anyhow::Result<Engine> {
    if let Some(folder) = variable("MINICLOUD_CACHE_DIR") {
        return match Engine::new(options(folder)) {
            Err(error @ EngineError::Cache { .. }) => {
                Err(error).context("change or unset MINICLOUD_CACHE_DIR")
            }
            created => Ok(created?),
        };
    }

    if let Some(folder) = shared_cache() {
        let reason = match check_writable(&folder) {
            Err(error) => format!("cannot write to {}: {error}", folder.display()),
            Ok(()) => match Engine::new(options(folder)) {
                Err(error @ EngineError::Cache { .. }) => error.to_string(),
                created => return Ok(created?),
            },
        };
        tracing::info!(reason, "compiled components are kept in the data directory");
    }
    Ok(Engine::new(options(data_dir.join(OWN_CACHE)))?)
}

/// Returns the folder for the tools and the intermediate results of `minicloud build`, and creates it.
pub fn build_cache(data_dir: &Path) -> anyhow::Result<PathBuf> {
    let shared = || shared_cache().filter(|folder| check_writable(folder).is_ok());
    let cache = variable("MINICLOUD_CACHE_DIR").or_else(shared);
    let folder = cache
        .unwrap_or_else(|| data_dir.join(OWN_CACHE))
        .join(BUILDS);

    let advice = || format!("cannot use {}: set MINICLOUD_CACHE_DIR", folder.display());
    check_writable(&folder).with_context(advice)?;

    // The tools in this folder are executed.
    let metadata = fs::metadata(&folder).with_context(advice)?;
    if metadata.uid() != rustix::process::geteuid().as_raw() || metadata.mode() & 0o022 != 0 {
        anyhow::bail!("{}, because other users can write there", advice());
    }
    std::path::absolute(&folder).with_context(advice)
}

/// Whether this entry of a data directory is a cache, and contains no files of the user.
pub fn is_own_cache(entry: &Path) -> bool {
    let is_of_an_engine = |inner: fs::DirEntry| {
        let name = inner.file_name();
        name.as_encoded_bytes().starts_with(b"wasmtime-") || name == BUILDS
    };
    entry.ends_with(OWN_CACHE)
        && fs::read_dir(entry).is_ok_and(|inner| inner.flatten().all(is_of_an_engine))
}

fn shared_cache() -> Option<PathBuf> {
    if rustix::process::geteuid().is_root() {
        return Some("/var/cache/minicloud".into());
    }
    let caches = variable("XDG_CACHE_HOME").or_else(|| Some(variable("HOME")?.join(".cache")))?;
    Some(caches.join("minicloud"))
}

/// A folder that exists can still be read-only. The node would then compile at each start.
fn check_writable(folder: &Path) -> io::Result<()> {
    DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(folder)?;
    tempfile::tempfile_in(folder).map(drop)
}

fn variable(name: &str) -> Option<PathBuf> {
    var_os(name)
        .filter(|value| !value.is_empty())
        .map(PathBuf::from)
}
