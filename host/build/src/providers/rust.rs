//! Builds a Cargo project for wasm32-wasip2.
mod support;

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use anyhow::{Context, bail};
use minicloud_client::image::ImageDefaults;
use minicloud_node_base::text_file;
use serde::Deserialize;

use super::{Project, Provider, Tools};
use crate::{Job, Output, Plan};
use support::Dependencies;

pub(super) const MANIFEST: &str = "Cargo.toml";
const TARGET: &str = "wasm32-wasip2";
const COMPONENT_HEADER: &[u8] = b"\0asm\x0d\0\x01\0";

pub(super) struct Rust;

/// The fields that this module needs from a line of `cargo build --message-format json`.
#[derive(Deserialize)]
struct Message {
    reason: String,
    manifest_path: Option<PathBuf>,
    target: Option<Target>,
    #[serde(default)]
    filenames: Vec<PathBuf>,
}

#[derive(Deserialize)]
struct Target {
    kind: Vec<String>,
}

impl Provider for Rust {
    fn name(&self) -> &'static str {
        "Rust"
    }

    fn usual_sign(&self) -> Option<&'static str> {
        Some(MANIFEST)
    }

    /// The defaults in a `minicloud.toml` replace those in the manifest.
    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        if !project.has(MANIFEST) {
            return Ok(None);
        }

        let steps = [
            "if a dependency has C code, install a C compiler with npm, once",
            &format!("run 'cargo build --release --target {TARGET}' on this machine"),
        ];
        let own = defaults(&project.folder.join(MANIFEST))?;
        Ok(Some(Plan {
            needs: Some("Rust with the target wasm32-wasip2"),
            defaults: project.settings.image.clone().unwrap_or(own),
            ..Plan::new(&Rust, project, MANIFEST, &steps)
        }))
    }

    fn install(&self, plan: &Plan, job: &Job) -> anyhow::Result<Tools> {
        let folder = plan.real_folder()?;
        require_target(&folder)?;
        Ok(Tools {
            variables: Dependencies::of(&folder, &job.args).variables(&folder, job)?,
            ..Tools::default()
        })
    }

    fn build(&self, plan: &mut Plan, tools: &Tools, job: &Job) -> anyhow::Result<Output> {
        let folder = plan.real_folder()?;
        let mut cargo = Command::new("cargo");
        cargo.args(["build", "--release", "--target", TARGET]);
        cargo.args(["--message-format", "json-render-diagnostics"]);
        cargo.envs(&job.args).envs(tools.variables.iter().cloned());
        cargo.current_dir(&folder).stdout(Stdio::piped());

        let running = cargo.spawn().map_err(start_error)?;
        let output = running.wait_with_output().context("cargo")?;
        if !output.status.success() {
            bail!(
                "cargo failed to build {} ({})",
                folder.display(),
                output.status
            );
        }

        // Cargo normally writes a component. Its conversion would only delay each reload.
        let path = artifact(
            &String::from_utf8_lossy(&output.stdout),
            &folder.join(MANIFEST),
        )?;
        Ok(match std::fs::read(&path) {
            Ok(bytes) if bytes.starts_with(COMPONENT_HEADER) => Output::Image(bytes),
            _ => Output::File(path),
        })
    }

    fn generated(&self, folder: &Path) -> Vec<&'static str> {
        Vec::from_iter(folder.join(MANIFEST).is_file().then_some("/target/"))
    }

    fn advice(&self, plan: &Plan, job: &Job) -> Option<String> {
        Dependencies::of(&plan.folder, &job.args).advice()
    }
}

/// Fails if the Rust target is not installed. Without this check, Cargo would fail with a long
/// error.
fn require_target(folder: &Path) -> anyhow::Result<()> {
    let rustc = Command::new("rustc")
        .args(["--print", "target-libdir", "--target", TARGET])
        .current_dir(folder)
        .output();
    let output = rustc.map_err(start_error)?;
    let libraries = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim());
    if output.status.success() && !libraries.is_dir() {
        bail!(
            "the Rust target {TARGET} is not installed; install it with 'rustup target add {TARGET}'"
        );
    }
    Ok(())
}

fn start_error(error: std::io::Error) -> anyhow::Error {
    match error.kind() {
        std::io::ErrorKind::NotFound => anyhow::anyhow!(
            "cargo is not installed; to build a Cargo project, install Rust from https://rustup.rs"
        ),
        _ => anyhow::Error::new(error).context("cannot start cargo"),
    }
}

/// The component that Cargo has built from the package with this manifest.
fn artifact(messages: &str, manifest: &Path) -> anyhow::Result<PathBuf> {
    let mut components = Vec::new();
    for line in messages.lines() {
        let Ok(message) = serde_json::from_str::<Message>(line) else {
            continue;
        };
        let is_own = message.reason == "compiler-artifact"
            && message.manifest_path.as_deref() == Some(manifest);
        let is_component = message.target.is_some_and(|target| {
            target
                .kind
                .iter()
                .any(|kind| kind == "bin" || kind == "cdylib")
        });
        if !is_own || !is_component {
            continue;
        }

        for file in message.filenames {
            if file
                .extension()
                .is_some_and(|extension| extension == "wasm")
            {
                components.push(file);
            }
        }
    }

    match &components[..] {
        [path] => Ok(path.clone()),
        [] => bail!(
            "{} builds no component: the package needs a binary, or a library with crate-type = [\"cdylib\"]; for a workspace, use the directory of one package",
            manifest.display()
        ),
        several => bail!(
            "{} builds {} components: remove all but one, or choose one with a minicloud.toml ([build] command and output)",
            manifest.display(),
            several.len()
        ),
    }
}

/// The settings in `[package.metadata.minicloud]` of the manifest.
fn defaults(manifest: &Path) -> anyhow::Result<ImageDefaults> {
    const KEYS: &[&str] = &[
        "args",
        "env",
        "concurrency",
        "http-port",
        "ports",
        "volumes",
    ];
    let text = text_file::read(manifest).with_context(|| manifest.display().to_string())?;
    let manifest_table: toml::Table = text
        .parse()
        .with_context(|| manifest.display().to_string())?;

    let metadata = manifest_table
        .get("package")
        .and_then(|package| package.get("metadata")?.get("minicloud"));
    let mut defaults = metadata
        .and_then(toml::Value::as_table)
        .cloned()
        .unwrap_or_default();
    defaults.retain(|key, _| KEYS.contains(&key));

    let place = || format!("[package.metadata.minicloud] in {}", manifest.display());
    let defaults: ImageDefaults = defaults.try_into().with_context(place)?;
    defaults
        .check()
        .map_err(anyhow::Error::msg)
        .with_context(place)?;
    Ok(defaults)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(manifest: &str, kind: &str, file: &str) -> String {
        format!(
            r#"{{"reason":"compiler-artifact","manifest_path":"{manifest}","target":{{"kind":["{kind}"],"name":"x"}},"filenames":["{file}"]}}"#
        )
    }

    #[test]
    fn the_component_of_the_package_is_found() {
        let dependency = message("/dep/Cargo.toml", "bin", "/t/dep.wasm");
        let library = message("/app/Cargo.toml", "lib", "/t/libapp.rlib");
        let program = message("/app/Cargo.toml", "bin", "/t/app.wasm");
        let lines = [
            dependency.as_str(),
            "not JSON",
            library.as_str(),
            program.as_str(),
        ]
        .join("\n");

        let manifest = Path::new("/app/Cargo.toml");
        assert_eq!(
            artifact(&lines, manifest).unwrap(),
            Path::new("/t/app.wasm")
        );

        assert!(
            artifact(&library, manifest)
                .unwrap_err()
                .to_string()
                .contains("cdylib")
        );

        let twice = [program.as_str(), program.as_str()].join("\n");
        assert!(
            artifact(&twice, manifest)
                .unwrap_err()
                .to_string()
                .contains("builds 2 components")
        );
    }

    #[test]
    fn defaults_come_from_the_manifest() {
        let folder = tempfile::tempdir().unwrap();
        let manifest = folder.path().join("Cargo.toml");
        let text = "[package.metadata.minicloud]\nkind = \"http\"\nconcurrency = 1\n";
        for file in text_file::as_editors_save(text) {
            std::fs::write(&manifest, file).unwrap();
            assert_eq!(defaults(&manifest).unwrap().concurrency, Some(1));
        }

        std::fs::write(
            &manifest,
            "[package.metadata.minicloud]\nconcurrency = \"one\"\n",
        )
        .unwrap();
        assert!(
            format!("{:#}", defaults(&manifest).unwrap_err())
                .contains("package.metadata.minicloud")
        );
    }
}
