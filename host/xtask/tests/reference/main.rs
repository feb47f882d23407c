//! Generates the pages of `docs/reference` whose definitions are spread over all packages, and that of the
//! benchmarks. It reads the source code as text, so it needs none of them to be built.
#![expect(clippy::unwrap_used, reason = "a test that cannot continue fails")]

mod benchmarks;
mod environment;
mod limits;
#[path = "../../../../tests/reference/page.rs"]
mod page;

use std::path::{Path, PathBuf};

/// The arguments of `cargo xtask test` that run this program.
const TESTS: &str = "reference";

/// The Rust files in `src` of each package in a folder of the repository, without files of tests.
fn sources(folder: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for package in std::fs::read_dir(page::root().join(folder)).unwrap() {
        let package = package.unwrap().path();
        if !package.ends_with("xtask") {
            add_sources(&package.join("src"), &mut files);
        }
    }
    files.sort();
    files
}

fn add_sources(path: &Path, files: &mut Vec<PathBuf>) {
    if path.file_stem().is_some_and(|name| name == "tests") {
        return;
    }

    if path.is_dir() {
        for entry in std::fs::read_dir(path).unwrap() {
            add_sources(&entry.unwrap().path(), files);
        }
    } else if path.extension().is_some_and(|ending| ending == "rs") {
        files.push(path.to_owned());
    }
}

/// The text of a file, without the tests at its end.
fn read(file: &Path) -> String {
    let text = std::fs::read_to_string(file).unwrap();
    let code = text.split("#[cfg(test)]\nmod tests {").next();
    code.unwrap().to_owned()
}
