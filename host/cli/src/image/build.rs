//! Builds a component from source code or from a ready file, and imports it as an image.
//!
//! [`build`] creates the component. [`import`] uploads it. Only the node
//! knows for certain whether the cluster supports all imports.
mod adapter;
mod cache;
mod cargo;
mod componentize;
mod dockerignore;
mod folder;
mod migrations;
mod private;
mod settings;
mod site;
mod source;
mod tools;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use minicloud_client::Client;
use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_client::types::ImageSummary;
use minicloud_core::image_sections;
use minicloud_core::spec::Digest;
use minicloud_node::worker::images::digest_of;

use adapter::Adapted;
use cache::Work;
pub use componentize::{World, run as componentize};
pub use private::keep_out;
pub use source::find as find_source;
use source::{Kind, Source};

const COMPONENT_HEADER: &[u8] = b"\0asm\x0d\0\x01\0";

/// The result of a build.
pub struct Built {
    pub component: Bytes,
    /// Known if the component had to be converted.
    world: Option<World>,
    /// Default settings for the services that use this image.
    pub defaults: ImageDefaults,
}

/// What the build tools have made.
enum Output {
    /// A component, a core module or their text.
    File(PathBuf),
    Image(Vec<u8>),
}

impl Output {
    /// Cargo normally writes a component. Its conversion would only delay each reload.
    fn of_cargo(path: PathBuf) -> Output {
        match std::fs::read(&path) {
            Ok(bytes) if bytes.starts_with(COMPONENT_HEADER) => Output::Image(bytes),
            _ => Output::File(path),
        }
    }
}

impl Built {
    /// The interfaces that the component imports and exports.
    pub async fn world(&self, client: &Client) -> anyhow::Result<World> {
        if let Some(world) = &self.world {
            return Ok(world.clone());
        }

        let sections = image_sections::split(&self.component).map_err(anyhow::Error::msg)?;
        let code = sections.map_or_else(|| self.component.to_vec(), |split| split.code.concat());
        Ok(componentize::run(&code, client.data_dir()).await?.1)
    }

    pub fn digest(&self) -> Digest {
        digest_of(&self.component)
    }
}

/// Builds a component from `context`, which is a file or a directory: see [`source::find`].
///
/// Build tools get `args` as environment variables. Their output goes to standard error.
pub async fn build(
    client: &Client,
    context: &Path,
    args: &BTreeMap<String, String>,
) -> anyhow::Result<Built> {
    let (context, args) = (context.to_owned(), args.clone());
    let data_dir = client.data_dir().to_owned();
    let compiling = tokio::task::spawn_blocking(move || compile(&context, &args, &data_dir));
    let (output, defaults) = compiling.await.context("the build panicked")??;

    let (component, world) = match output {
        Output::Image(image) => (image, None),
        Output::File(path) => {
            let input = std::fs::read(&path).with_context(|| path.display().to_string())?;
            let (component, world) = componentize::run(&input, client.data_dir())
                .await
                .with_context(|| path.display().to_string())?;
            (component, Some(world))
        }
    };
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

/// The file that the build command of a directory writes, if it has one.
pub fn command_output(context: &Path) -> Option<PathBuf> {
    match source::find(context) {
        Ok(Source::Command { folder, build, .. }) => Some(folder.join(build.output)),
        _ => None,
    }
}

/// Runs the build tools, if any are needed.
fn compile(
    context: &Path,
    args: &BTreeMap<String, String>,
    data_dir: &Path,
) -> anyhow::Result<(Output, ImageDefaults)> {
    match source::find(context)? {
        Source::File { path, defaults } => Ok((Output::File(path), defaults)),
        Source::Cargo { folder, defaults } => {
            let artifact = cargo::build(&folder, args, data_dir)?;
            let defaults = defaults.unwrap_or(artifact.defaults);
            Ok((Output::of_cargo(artifact.path), defaults))
        }
        Source::Command {
            folder,
            build,
            defaults,
        } => Ok((
            Output::File(settings::run(&folder, &build, args)?),
            defaults,
        )),
        Source::Detected {
            folder,
            kind,
            mut defaults,
        } => {
            let work = || Work::open(data_dir, &folder);

            let image = match kind {
                Kind::Migrations => migrations::build(&folder)?,
                Kind::Site => site::build(&folder, &work()?, &mut defaults)?,
                Kind::Application(language) => {
                    let work = work()?;
                    match adapter::build(language, &work, args)? {
                        Adapted::Image(image) => image,
                        Adapted::Site(output) => site::build(&output, &work, &mut defaults)?,
                    }
                }
            };
            Ok((Output::Image(image), defaults))
        }
    }
}
