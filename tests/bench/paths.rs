//! Where the benchmark finds what `cargo xtask bench` has built.
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

/// The root folder of the repository.
pub(crate) fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the package is two folders below the root")
}

static PROGRAM: OnceLock<PathBuf> = OnceLock::new();

/// The binary to measure.
pub(crate) fn program() -> PathBuf {
    PROGRAM.get_or_init(|| release("minicloud")).clone()
}

/// Selects another binary than that of `cargo build --release`. Only the first call has an effect.
pub(crate) fn set_program(path: PathBuf) {
    let _ = PROGRAM.set(path);
}

static BASELINE: OnceLock<PathBuf> = OnceLock::new();

/// An older binary to compare with.
pub(crate) fn baseline() -> Option<PathBuf> {
    BASELINE.get().cloned()
}

pub(crate) fn set_baseline(path: PathBuf) {
    let _ = BASELINE.set(path);
}

/// A file in the folder of the release build.
pub(crate) fn release(name: &str) -> PathBuf {
    std::env::current_exe()
        .unwrap_or_default()
        .with_file_name(name)
}

/// A component of the workspace `guests`.
pub(crate) fn guest(name: &str) -> PathBuf {
    root().join(format!("guests/target/wasm32-wasip2/release/{name}.wasm"))
}

/// Whether the binary is that of `cargo build --release`, and not that of the packages.
pub(crate) fn is_plain() -> bool {
    program() == release("minicloud")
}
