//! Turns the bytes of a component into a [`Component`]: compiles it or finds it in the cache, and links it.
//!
//! Only `components.rs` uses the loader, on a thread that may block.
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};

use minicloud_core::spec::Digest;

use super::cache::{Cache, Origin};
use super::compiler::Compiler;
use super::config::{Allocation, Engines};
use crate::error::EngineError;
use crate::guest::component::{Component, ComponentKind, WasiVersion};
use crate::guest::linker::GuestLinker;
use crate::memory::recycling;

pub(crate) struct Loader {
    engines: Engines,
    compiler: Compiler,
    cache_dir: PathBuf,
    general: Target,
    /// Most nodes never need this.
    recycling: OnceLock<Result<Target, EngineError>>,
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

/// What each engine has of its own.
struct Target {
    linker: GuestLinker,
    cache: Cache,
}

impl Loader {
    pub(crate) fn new(
        engines: Engines,
        cache_dir: PathBuf,
        compiler: Compiler,
    ) -> Result<Loader, EngineError> {
        Ok(Loader {
            general: Target::new(&engines.general, &cache_dir)?,
            recycling: OnceLock::new(),
            compiler,
            engines,
            cache_dir,
            compiled: AtomicU64::new(0),
            from_cache: AtomicU64::new(0),
        })
    }

    /// `read` returns the bytes of the component. It is only called if they must be compiled.
    pub(crate) fn load(
        &self,
        digest: Digest,
        read: impl Fn() -> Result<Vec<u8>, EngineError>,
    ) -> Result<Component, EngineError> {
        // Every component is loaded for the pool first, which checks the sizes of its instances.
        let compile = || self.compiler.compile(self.engines.allocation, &read);
        let (compiled, origin) = self.general.cache.get_or_compile(digest, compile)?;
        match origin {
            Origin::Compiled => self.compiled.fetch_add(1, Ordering::Relaxed),
            Origin::Cached => self.from_cache.fetch_add(1, Ordering::Relaxed),
        };

        let pooled = Component::link(digest, &self.general.linker, &compiled)?;
        // A recycled memory needs as many addresses as one in the pool.
        let is_recycled = self.engines.allocation == Allocation::Pool
            && pooled.kind() == ComponentKind::Http(WasiVersion::P2)
            && recycling::suits(&compiled);
        if !is_recycled {
            return Ok(pooled);
        }

        match self.load_for_recycling(digest, read) {
            Ok(recycled) => Ok(recycled),
            Err(error) => {
                tracing::debug!(%digest, %error, "the instances of a component are not recycled");
                Ok(pooled)
            }
        }
    }

    /// Reports whether this digest was compiled before. Its entry in the cache can still be damaged.
    pub(crate) fn is_cached(&self, digest: Digest) -> bool {
        self.general.cache.has(digest)
    }

    pub(crate) fn check_cached(&self, digest: Digest) -> Result<(), EngineError> {
        if self.is_cached(digest) {
            return Ok(());
        }
        Err(EngineError::Cache {
            path: self.cache_dir.clone(),
            reason: "the compiled code cannot be stored there".to_owned(),
        })
    }

    pub(crate) fn stats(&self) -> EngineStats {
        EngineStats {
            compiled: self.compiled.load(Ordering::Relaxed),
            from_cache: self.from_cache.load(Ordering::Relaxed),
        }
    }

    /// Fails if the component uses asynchronous functions, exceptions or garbage collection.
    fn load_for_recycling(
        &self,
        digest: Digest,
        read: impl Fn() -> Result<Vec<u8>, EngineError>,
    ) -> Result<Component, EngineError> {
        let new_target = || Target::new(&self.engines.recycling, &self.cache_dir);
        let target = self.recycling.get_or_init(new_target);
        let target = target.as_ref().map_err(|error| EngineError::Setup {
            reason: error.to_string(),
        })?;

        let compile = || self.compiler.compile(Allocation::Recycling, read);
        let (compiled, _) = target.cache.get_or_compile(digest, compile)?;

        // The code for the pool can be smaller, because the compiler merges overlapping data there.
        if !recycling::suits(&compiled) {
            let reason = "it has too much data".to_owned();
            return Err(EngineError::TooComplex { reason });
        }
        Component::link(digest, &target.linker, &compiled)
    }
}

impl Target {
    fn new(engine: &wasmtime::Engine, cache_dir: &Path) -> Result<Target, EngineError> {
        Ok(Target {
            linker: GuestLinker::new(engine)?,
            cache: Cache::open(cache_dir, engine)?,
        })
    }
}
