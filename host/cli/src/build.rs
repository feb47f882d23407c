//! `minicloud build`: builds a component from source code or from a ready file, and imports it as
//! an image.
//!
//! [`build`] creates the component and lists its imports. [`import`] uploads it. Only the node
//! knows for certain whether the cluster supports all imports.
mod cargo;
mod componentize;
mod report;
mod settings;
mod source;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::ImageSummary;

use crate::output::say;
pub use componentize::{World, run as componentize};
pub use report::by_package;
use source::Source;
pub use source::find as find_source;

/// The result of a build.
pub struct Built {
    pub component: Bytes,
    /// The interfaces that the component imports and exports.
    pub world: World,
    /// Default settings for the services that use this image.
    pub defaults: ImageDefaults,
}

/// Builds a component from `context`: a `.wasm` or `.wat` file, or a directory with a Cargo.toml, a
/// minicloud.toml or a single such file.
///
/// Build tools get `args` as environment variables. Their output goes to standard error.
pub async fn build(
    client: &Client,
    context: &Path,
    args: &BTreeMap<String, String>,
) -> anyhow::Result<Built> {
    let (context, args) = (context.to_owned(), args.clone());
    let (path, defaults) = tokio::task::spawn_blocking(move || compile(&context, &args))
        .await
        .context("the build panicked")??;

    let input = std::fs::read(&path).with_context(|| path.display().to_string())?;
    let (component, world) = componentize::run(&input, client.data_dir())
        .await
        .with_context(|| path.display().to_string())?;
    Ok(Built {
        component: component.into(),
        world,
        defaults,
    })
}

/// Imports a built component as an image on the node. It replaces an image with the same name.
/// Fails if the node cannot run the component.
pub async fn import(
    client: &Client,
    reference: &Reference,
    context: &Path,
    built: &Built,
) -> anyhow::Result<ImageSummary> {
    let name = reference.to_string();
    client
        .import_named_image(&name, &built.defaults, built.component.clone())
        .await
        .with_context(|| context.display().to_string())
}

/// Runs the build tool, if one is needed. Returns the path of the built file.
fn compile(
    context: &Path,
    args: &BTreeMap<String, String>,
) -> anyhow::Result<(PathBuf, ImageDefaults)> {
    match source::find(context)? {
        Source::File { path, defaults } => Ok((path, defaults)),
        Source::Cargo { folder, defaults } => {
            let artifact = cargo::build(&folder, args)?;
            Ok((artifact.path, defaults.unwrap_or(artifact.defaults)))
        }
        Source::Command {
            folder,
            build,
            defaults,
        } => Ok((settings::run(&folder, &build, args)?, defaults)),
    }
}

const EXAMPLES: &str = "\
Examples:
  minicloud build -t web:v1 .                      build a Cargo project
  minicloud build -t 127.0.0.1:5000/web:v1 ./web   for 'minicloud push'
  minicloud build -t hello hello.wat               import a .wasm or .wat file

PATH is a file, or a directory with a Cargo.toml or a minicloud.toml. Cargo projects are built for
wasm32-wasip2. A minicloud.toml contains the build command:
  [build]
  command = \"jco componentize app.js --wit wit -o app.wasm\"
  output = \"app.wasm\"
  [image]
  concurrency = 4";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Build {
    /// Name of the image; can be repeated
    #[arg(short, long, value_name = "NAME[:TAG]", required = true, value_parser = |text: &str| text.parse::<Reference>())]
    tag: Vec<Reference>,
    /// Set an environment variable for the build: NAME=VALUE, or NAME to copy it from the current
    /// environment
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = build_arg)]
    build_arg: Vec<(String, String)>,
    /// Suppress the build report, and print only the digest
    #[arg(short, long)]
    quiet: bool,
    /// Directory with source code, or a WebAssembly file
    path: PathBuf,
}

impl Build {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let built = build(client, &self.path, &self.build_arg.into_iter().collect()).await?;

        let mut digest = String::new();
        for reference in &self.tag {
            let image = import(client, reference, &self.path, &built).await?;
            digest = image.digest.to_string();
            if !self.quiet {
                say!("{}", report::text(reference, &image, &built));
            }
        }
        if self.quiet {
            say!("{digest}");
        }
        Ok(())
    }
}

/// Parses `NAME=VALUE`, or `NAME` with the value from the environment.
fn build_arg(text: &str) -> Result<(String, String), String> {
    let (name, value) = match text.split_once('=') {
        Some((name, value)) => (name, value.to_owned()),
        None => {
            let value = std::env::var(text)
                .map_err(|_| format!("the variable {text} is not set: use {text}=VALUE"))?;
            (text, value)
        }
    };
    if name.is_empty() || value.contains('\0') {
        return Err(format!("invalid variable '{text}': use NAME=VALUE"));
    }
    Ok((name.to_owned(), value))
}
