//! Turns the bytes of a component into a [`Component`]: compiles it or finds it in the cache, and links it.
//!
//! Only `components.rs` uses the loader, on a thread that may block.
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};

use minicloud_core::spec::Digest;

use super::cache::{Cache, Origin};
use super::compiler::Compiler;
use super::config::Allocation;
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::linker::GuestLinker;

pub struct Loader {
    allocation: Allocation,
    compiler: Compiler,
    linker: GuestLinker,
    cache: Cache,
    compiled: AtomicU64,
    from_cache: AtomicU64,
}

/// What an engine has done since its start.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EngineStats {
    /// Number of components compiled.
    pub compiled: u64,
    /// Number of components loaded from the cache folder.
    pub from_cache: u64,
}

impl Loader {
    pub fn new(
        engine: &wasmtime::Engine,
        allocation: Allocation,
        cache_dir: &Path,
        compiler: Compiler,
    ) -> Result<Loader, EngineError> {
        Ok(Loader {
            allocation,
            compiler,
            linker: GuestLinker::new(engine)?,
            cache: Cache::open(cache_dir, engine)?,
            compiled: AtomicU64::new(0),
            from_cache: AtomicU64::new(0),
        })
    }

    /// `read` returns the bytes of the component. It is only called if they must be compiled.
    pub fn load(
        &self,
        digest: Digest,
        read: impl Fn() -> Result<Vec<u8>, EngineError>,
    ) -> Result<Component, EngineError> {
        let compile = || self.compiler.compile(self.allocation, read);
        let (compiled, origin) = self.cache.get_or_compile(digest, compile)?;
        match origin {
            Origin::Compiled => self.compiled.fetch_add(1, Ordering::Relaxed),
            Origin::Cached => self.from_cache.fetch_add(1, Ordering::Relaxed),
        };

        Component::link(digest, &self.linker, &compiled)
    }

    /// Reports whether this digest was compiled before. Its entry in the cache can still be damaged.
    pub fn is_cached(&self, digest: Digest) -> bool {
        self.cache.has(digest)
    }

    pub fn stats(&self) -> EngineStats {
        EngineStats {
            compiled: self.compiled.load(Ordering::Relaxed),
            from_cache: self.from_cache.load(Ordering::Relaxed),
        }
    }
}
