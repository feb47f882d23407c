//! `cargo xtask demo`: builds minicloud and runs DockerCoins on three nodes.
//!
//! The demo and the tests share one build of the dependencies. Cargo chooses the features of a
//! dependency for the selected packages. `dev-features` adds the features that only tests need, so
//! that the tests do not compile the dependencies again.
use crate::{run, setup};

/// The packages that Cargo builds for the demo.
const PACKAGES: &[&str] = &["--package", "minicloud", "--package", "dev-features"];

/// `args` are passed on to `minicloud demo`.
pub fn demo(args: &[String]) -> anyhow::Result<()> {
    let binary = run::target_dir().join("debug/minicloud");
    setup::build_requirements()?;

    if !binary.exists() {
        run::announce(
            "The first build compiles more than 500 packages. It takes about 19 minutes on 2 cores of 2 GHz.",
        );
    }
    run::announce("Building minicloud");
    run::cargo(&[&["build"], PACKAGES].concat())?;
    run::replace(binary, "demo", args)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    /// Every dependency with its features.
    fn dependencies(selection: &[&str]) -> BTreeSet<String> {
        let list = [
            "tree", "--locked", "--prefix", "none", "--format", "{p} {f}",
        ];
        let list = [&list, selection].concat();

        let output = run::output(&run::cargo_program(), &list).expect("cargo tree succeeds");
        let lines = output.lines().map(|line| line.trim_end_matches(" (*)"));
        lines
            .filter(|line| !line.is_empty())
            .map(str::to_owned)
            .collect()
    }

    #[test]
    fn the_demo_is_built_with_the_features_of_the_tests() {
        let demo = dependencies(&[PACKAGES, &["--edges", "normal,build"]].concat());
        let tests = dependencies(&["--workspace", "--edges", "normal,build,dev"]);
        assert!(demo.len() > 100, "cargo tree lists no dependencies");

        let different: Vec<_> = demo.difference(&tests).collect();
        assert!(
            different.is_empty(),
            "tests use other features of these crates, so that they are compiled twice; add the \
             features to host/dev-features/Cargo.toml: {different:#?}"
        );
    }

    /// The packages that are compiled for a selection, with their versions.
    fn compiled(selection: &[&str]) -> BTreeSet<String> {
        let mut packages = BTreeSet::new();
        for line in dependencies(&[selection, &["--edges", "normal,build"]].concat()) {
            let words: Vec<_> = line.split(' ').take(2).collect();
            packages.insert(words.join(" "));
        }
        packages
    }

    /// `dev-features` requires certain versions of some packages. If wasmtime is updated and these
    /// versions are not, the build contains two versions of its compiler.
    #[test]
    fn dev_features_adds_no_packages() {
        let program = compiled(&["--package", "minicloud"]);
        let mut added = compiled(PACKAGES);
        added.retain(|package| !program.contains(package) && !package.starts_with("dev-features "));
        assert!(
            added.is_empty(),
            "use the versions of minicloud in host/dev-features/Cargo.toml: {added:#?}"
        );
    }
}
