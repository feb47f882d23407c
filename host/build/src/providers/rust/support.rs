//! What some crates need to compile for WebAssembly: sockets for tokio, and a C compiler.
#[path = "../../../../../guests/sqlite/compiler/install.rs"]
mod compiler;

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use cargo_config2::{Config, ResolveOptions};
use sha2::{Digest, Sha256};

use super::TARGET;
use crate::Job;
use crate::cache::{hex, lock};

const FCNTL: &str = include_str!("../../../../../guests/common/link/fcntl.rs");

/// With one of these, the user has chosen a C compiler.
const COMPILER_VARIABLES: &str = "CC_wasm32_wasip2 CC_wasm32-wasip2 TARGET_CC WASI_SDK_PATH";

/// The start of a line of `cargo tree` for crates that cannot compile, and what to use instead.
const UNSUPPORTED: &[(&str, &str)] = &[
    ("openssl-sys ", "turn native-tls off, and use wasi:tls"),
    ("reqwest ", "use hyper or ureq"),
    ("socket2 v0.4", "update the crate that needs it"),
    ("socket2 v0.5", "update the crate that needs it"),
];

/// The name and the version of each crate, on a line.
pub(super) struct Dependencies(String);

impl Dependencies {
    /// If Cargo cannot list them, the build itself reports why.
    pub(super) fn of(folder: &Path, args: &BTreeMap<String, String>) -> Dependencies {
        let tree = Command::new("cargo")
            .args([
                "tree",
                "--edges",
                "no-dev,no-proc-macro",
                "--prefix",
                "none",
            ])
            .args(["--target", TARGET])
            .envs(args)
            .current_dir(folder)
            .stdin(Stdio::null())
            .output();
        let lines = tree.map(|tree| tree.stdout).unwrap_or_default();
        Dependencies(String::from_utf8_lossy(&lines).into_owned())
    }

    /// Returns the variables that Cargo needs besides those of the job.
    pub(super) fn variables(
        &self,
        folder: &Path,
        job: &Job,
    ) -> anyhow::Result<Vec<(&'static str, OsString)>> {
        let (args, mut variables) = (&job.args, Vec::new());
        if self.find("mio ").is_some() {
            let flags = flags_for_sockets(folder, job, &job.cache()?)?;
            variables.push(("CARGO_ENCODED_RUSTFLAGS", flags.into()));
        }

        if self.find("cc ").is_some() && !has_own_compiler(&config(folder, args)?, args) {
            // Many crates compile their C code only for other targets.
            match compiler::install(&job.cache()?.join("tools")) {
                Ok(tools) => {
                    variables.extend(tools.into_iter().map(|(name, path)| (name, path.into())))
                }
                Err(error) => job.warn(&error),
            }
        }
        Ok(variables)
    }

    pub(super) fn advice(&self) -> Option<String> {
        UNSUPPORTED.iter().find_map(|(start, advice)| {
            let name = self.find(start)?.trim_end_matches(" (*)");
            Some(format!("{name} does not support WASI: {advice}"))
        })
    }

    fn find(&self, start: &str) -> Option<&str> {
        self.0.lines().find(|line| line.starts_with(start))
    }
}

fn config(folder: &Path, args: &BTreeMap<String, String>) -> anyhow::Result<Config> {
    let args = args.iter().map(|(name, value)| (name.into(), value.into()));
    let options = ResolveOptions::default().env(std::env::vars_os().chain(args));
    Ok(Config::load_with_options(folder, options)?)
}

/// `CC` often names GCC for the machine itself, which cannot compile WebAssembly.
fn has_own_compiler(config: &Config, args: &BTreeMap<String, String>) -> bool {
    let value = |name: &str| {
        let configured = || Some(config.env.get(name)?.value.clone());
        let value = args
            .get(name)
            .map(OsString::from)
            .or_else(|| std::env::var_os(name));
        value.or_else(configured)
    };

    let is_gcc = |program: OsString| program == "cc" || program.to_string_lossy().contains("gcc");
    COMPILER_VARIABLES
        .split(' ')
        .any(|name| value(name).is_some())
        || !value("CC").is_none_or(is_gcc)
}

/// Adds to the flags of the user, wherever those are set.
fn flags_for_sockets(folder: &Path, job: &Job, cache: &Path) -> anyhow::Result<String> {
    let mut flags = config(folder, &job.args)?
        .rustflags(TARGET)?
        .unwrap_or_default();
    let object = fcntl_object(folder, job, cache)?;
    for flag in ["--cfg", "tokio_unstable", "-Clink-arg=--wrap=fcntl"] {
        flags.push(flag);
    }
    flags.push(format!("-Clink-arg={}", object.display()));
    Ok(flags.encode()?)
}

/// Its path stays the same, because other flags would make Cargo compile everything again.
fn fcntl_object(project: &Path, job: &Job, cache: &Path) -> anyhow::Result<PathBuf> {
    let name = format!("fcntl-{}", hex(&Sha256::digest(FCNTL)[..8]));
    let folder = cache.join("tools").join(name);
    let _lock = lock(&folder, job)?;
    let (source, partial, object) = (
        folder.join("fcntl.rs"),
        folder.join("partial.o"),
        folder.join("fcntl.o"),
    );
    if object.exists() {
        return Ok(object);
    }

    let shown = || folder.display().to_string();
    fs::write(&source, FCNTL).with_context(shown)?;
    let status = Command::new("rustc")
        .args([
            "--edition=2024",
            "--crate-type=lib",
            "--emit=obj",
            "-O",
            "--target",
            TARGET,
        ])
        .args([&source, Path::new("-o"), &partial])
        .current_dir(project)
        .status()
        .map_err(super::start_error)?;
    if !status.success() {
        bail!("sockets for tokio need Rust 1.85 or later; run 'rustup update'");
    }

    fs::rename(partial, &object).with_context(shown)?;
    Ok(object)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_flags_of_the_user_stay() {
        let (project, cache) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let job = Job::silent(&[("CARGO_ENCODED_RUSTFLAGS", "--cfg=own")]);
        let flags = flags_for_sockets(project.path(), &job, cache.path()).unwrap();

        let flags = Vec::from_iter(flags.split('\x1f'));
        assert_eq!(flags[..3], ["--cfg=own", "--cfg", "tokio_unstable"]);
        assert!(Path::new(flags[4].trim_start_matches("-Clink-arg=")).is_file());
    }

    #[test]
    fn a_crate_that_cannot_work_is_named() {
        let advice = |tree: &str| Dependencies(tree.to_owned()).advice().unwrap_or_default();
        assert!(
            advice("shop v0.1.0\nreqwest v0.13.1 (*)\n").starts_with("reqwest v0.13.1 does not")
        );
        assert_eq!(advice("shop v0.1.0\nsocket2 v0.6.1\n"), "");
    }
}
