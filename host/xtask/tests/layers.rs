//! Checks that packages, and the folders of `host/node`, use only what is below them.
//!
//! Cargo and the compiler do not enforce such an order. This test reads the source code, and fails
//! if an import breaks the order in the tables below.
#![expect(clippy::unwrap_used, reason = "a test that cannot continue fails")]

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

/// Each package of the host, with the others that it may use.
const PACKAGES: &[(&str, &[&str])] = &[
    ("core", &[]),
    ("client", &["core"]),
    ("compose", &["core"]),
    ("heap", &[]),
    ("net", &["core", "heap"]),
    ("engine", &["core", "heap", "net"]),
    ("node", &["core", "client", "heap", "net"]),
    (
        "cli",
        &["core", "client", "compose", "net", "engine", "node"],
    ),
    ("main", &["cli"]),
];

/// The folders of `host/node/src`, from top to bottom. A module may use those of lower layers, and
/// those of its own folder.
const NODE_LAYERS: &[&[&str]] = &[
    &["node"],
    &["api"],
    &["backup"],
    &["worker"],
    &["manager"],
    &["network", "consensus"],
    &["transport"],
    // Every folder above may use these modules.
    &["addresses", "env", "backoff", "client_limit", "open_files"],
    &["disk"],
    &["limits"],
];

/// Modules for tests, which may use everything and which only tests use.
const FOR_TESTS: &[&str] = &["testing", "test_routes"];

fn host() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn rust_files(folder: &Path) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for entry in std::fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            files.extend(rust_files(&path));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            files.push(path);
        }
    }
    files
}

/// The identifiers that follow `prefix` in the code of a file, without comments and unit tests.
fn names_after(prefix: &str, file: &Path) -> BTreeSet<String> {
    let text = std::fs::read_to_string(file).unwrap();
    let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap();

    let mut names = BTreeSet::new();
    for line in text
        .lines()
        .filter(|line| !line.trim_start().starts_with("//"))
    {
        for part in line.split(prefix).skip(1) {
            let end = part.find(|next: char| !next.is_alphanumeric() && next != '_');
            names.insert(part[..end.unwrap_or(part.len())].to_owned());
        }
    }
    names
}

#[test]
fn packages_use_only_those_below_them() {
    let mut checked = 0;
    for (package, allowed) in PACKAGES {
        for file in rust_files(&host().join(package).join("src")) {
            for used in names_after("minicloud_", &file) {
                let is_package = PACKAGES.iter().any(|(name, _)| *name == used);
                checked += usize::from(is_package);
                assert!(
                    !is_package || used == *package || allowed.contains(&used.as_str()),
                    "{} uses minicloud_{used}, but '{package}' may only use {allowed:?}",
                    file.display()
                );
            }
        }
    }
    assert!(checked > 100, "only {checked} imports were found");
}

fn layer(module: &str) -> Option<usize> {
    NODE_LAYERS.iter().position(|layer| layer.contains(&module))
}

#[test]
fn folders_of_the_node_use_only_those_below_them() {
    let source = host().join("node/src");
    let mut checked = 0;
    for file in rust_files(&source) {
        let path = file.strip_prefix(&source).unwrap();
        let module = path.iter().next().unwrap().to_str().unwrap();
        let module = module.trim_end_matches(".rs");
        let is_test = path.ends_with("tests.rs") || path.iter().any(|part| part == "tests");
        if module == "lib" || module == "v0_2" || FOR_TESTS.contains(&module) || is_test {
            continue;
        }
        let own = layer(module).unwrap_or_else(|| {
            panic!(
                "'{module}' has no layer: add it to NODE_LAYERS in {}",
                file!()
            )
        });

        for used in names_after("crate::", &file) {
            assert!(
                !used.is_empty(),
                "{}: write one `use` for each module",
                path.display()
            );
            let Some(below) = layer(&used) else { continue };
            checked += 1;
            assert!(
                used == module || below > own,
                "{} uses crate::{used}, which is not below '{module}'",
                path.display()
            );
        }
    }
    assert!(checked > 100, "only {checked} imports were found");
}
