//! `cargo xtask demo` builds what DockerCoins needs, and runs it on three nodes. `cargo xtask build` builds the rest.
//!
//! The demo and the tests share one build of the dependencies. Cargo chooses the features of a
//! dependency for the selected packages. `dev-features` adds the features that only tests need, so
//! that the tests do not compile the dependencies again.
mod progress;

use std::collections::BTreeSet;
use std::path::PathBuf;

use anyhow::Context;

use crate::{run, setup};

const PACKAGES: &[&str] = &["--package=minicloud", "--package=dev-features"];
/// These only affect our own packages, which the tests compile again anyway. Decision 14 has the reasons.
const FOR_THE_DEMO: &[&str] = &[
    "--package=minicloud-bundled",
    "--features=minicloud-bundled/dockercoins-only",
    "--config=profile.dev.incremental=false",
    "--config=profile.dev.debug-assertions=false",
    "--config=profile.dev.overflow-checks=false",
];

/// `args` are passed on to `minicloud demo`.
pub(crate) fn demo(args: &[String]) -> anyhow::Result<()> {
    run::announce("Building minicloud for the demo");
    build_with(FOR_THE_DEMO)?;
    run::replace(binary(), "demo", args)
}

/// Builds the whole program, without optimisation.
pub(crate) fn build() -> anyhow::Result<()> {
    run::announce("Building minicloud");
    build_with(&[])?;
    run::announce(&format!("The program is {}", binary().display()));
    Ok(())
}

fn binary() -> PathBuf {
    run::target_dir().join("debug/minicloud")
}

fn build_with(options: &[&str]) -> anyhow::Result<()> {
    setup::build_requirements()?;

    let build = [&["build"], PACKAGES, options].concat();
    let cargo = run::silent_command(".", &run::cargo_program(), &build);
    progress::show(cargo, compiled(PACKAGES)?)
}

/// Every package of a selection with its features. This downloads them.
fn dependencies(selection: &[&str], edges: &str) -> anyhow::Result<BTreeSet<String>> {
    let list = [
        "tree",
        "--quiet",
        "--prefix=none",
        "--format={p} {f}",
        "--edges",
        edges,
    ];
    let mut cargo = run::silent_command(".", &run::cargo_program(), &[&list, selection].concat());
    let output = cargo.stderr(std::process::Stdio::inherit()).output();
    let output = output.context("cannot start Cargo")?;
    anyhow::ensure!(
        output.status.success(),
        "Cargo cannot download the dependencies"
    );

    let text = String::from_utf8_lossy(&output.stdout);
    let lines = text.lines().filter(|line| !line.is_empty());
    Ok(lines
        .map(|line| line.trim_end_matches(" (*)").to_owned())
        .collect())
}

/// The packages that are compiled for a selection, as `NAME@VERSION`.
fn compiled(selection: &[&str]) -> anyhow::Result<BTreeSet<String>> {
    let mut packages = BTreeSet::new();
    for line in dependencies(selection, "normal,build")? {
        let words: Vec<_> = line.split(' ').take(2).collect();
        packages.insert(words.join(" ").replacen(" v", "@", 1));
    }
    Ok(packages)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_demo_is_built_with_the_features_of_the_tests() {
        let demo = dependencies(PACKAGES, "normal,build").unwrap();
        let tests = dependencies(&["--workspace"], "normal,build,dev").unwrap();
        assert!(demo.len() > 100, "cargo tree lists no dependencies");

        let different: Vec<_> = demo.difference(&tests).collect();
        assert!(
            different.is_empty(),
            "tests use other features of these crates, so that they are compiled twice; add the \
             features to host/dev-features/Cargo.toml: {different:#?}"
        );
    }

    /// `dev-features` requires certain versions of some packages. If wasmtime is updated and these
    /// versions are not, the build contains two versions of its compiler.
    #[test]
    fn dev_features_adds_no_packages() {
        let program = compiled(&["--package", "minicloud"]).unwrap();
        let mut added = compiled(PACKAGES).unwrap();
        added.retain(|package| !program.contains(package) && !package.starts_with("dev-features@"));
        assert!(
            added.is_empty(),
            "use the versions of minicloud in host/dev-features/Cargo.toml: {added:#?}"
        );
    }
}
