//! Loads compiled components.
//!
//! Only `cache.rs` calls it, with code that this program has compiled.
use std::path::Path;

/// Maps a compiled component into memory.
///
/// The file contains machine code that is executed as it is, so it must come from
/// `Component::serialize` with the same version and settings of wasmtime. wasmtime rejects other
/// versions and settings, but not malicious bytes.
///
/// `cache.rs` guarantees the origin of the file: the folder belongs to this user, nobody else can
/// write to it, and the file matches the checksum that was written after it was complete.
#[expect(
    unsafe_code,
    reason = "the compiler cannot check compiled code; the comment above says why it is sound"
)]
pub(super) fn load(
    engine: &wasmtime::Engine,
    file: &Path,
) -> wasmtime::Result<wasmtime::component::Component> {
    // SAFETY: the only caller is `cache.rs`, which passes files from its own folder after it has
    // verified their checksum.
    unsafe { wasmtime::component::Component::deserialize_file(engine, file) }
}

/// Like [`load`], for code that the compiler has just returned, or that `cache.rs` has read and verified.
#[expect(unsafe_code, reason = "the compiler cannot check compiled code")]
pub(super) fn from_code(
    engine: &wasmtime::Engine,
    code: &[u8],
) -> wasmtime::Result<wasmtime::component::Component> {
    // SAFETY: the code is the complete output of wasmtime, in this process or in a child process that
    // runs the same program and has ended successfully. Or it comes from the cache, as for `load`.
    unsafe { wasmtime::component::Component::deserialize(engine, code) }
}
