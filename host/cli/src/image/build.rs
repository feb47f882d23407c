//! Builds a component from source code or from a ready file, and imports it as an image.
//!
//! [`build`] creates the component and lists its imports. [`import`] uploads it. Only the node
//! knows for certain whether the cluster supports all imports.
mod cargo;
mod componentize;
mod settings;
mod source;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use minicloud_client::Client;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::ImageSummary;

pub use componentize::{World, run as componentize};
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
