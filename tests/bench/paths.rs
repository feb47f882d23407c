//! Where the benchmark finds what `cargo xtask bench` has built.
use std::path::{Path, PathBuf};

/// The root folder of the repository.
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .ancestors()
        .nth(2)
        .expect("the package is two folders below the root")
}

/// A file in the folder of the release build.
pub fn release(name: &str) -> PathBuf {
    std::env::current_exe()
        .unwrap_or_default()
        .with_file_name(name)
}

/// A component of the workspace `guests`.
pub fn guest(name: &str) -> PathBuf {
    root().join(format!("guests/target/wasm32-wasip2/release/{name}.wasm"))
}
