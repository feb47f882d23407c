//! The IMAGE argument of commands: the name of an image, or the path of a component file. A file is
//! uploaded to the cluster. A core module and WebAssembly text are converted first, as by `build`.
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use minicloud_client::Client;
use minicloud_client::image::Reference;

use super::transfer;

/// Maximum size of a component in bytes. A larger file is probably not a component.
const COMPONENT_BYTES_MAX: u64 = 512 << 20;
/// The first bytes of a core module.
const MODULE_HEADER: &[u8] = b"\0asm\x01\0\0\0";

/// The argument as the user typed it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum ImageArgument {
    Name(String),
    File(PathBuf),
}

/// The image as the API expects it.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct ResolvedImage {
    pub image: String,
    /// The name to show if `image` is a digest.
    pub name: Option<String>,
}

impl ImageArgument {
    /// Decides whether `text` is a name or a path. A word of letters, digits, `-` and `_` is always
    /// a name. A path begins with `/`, `.` or `~`, ends with `.wasm`, refers to an existing file,
    /// or has a `/` but is not a valid name.
    pub(crate) fn new(text: &str) -> Self {
        let is_word = text
            .bytes()
            .all(|c| c.is_ascii_alphanumeric() || c == b'-' || c == b'_');
        if is_word || text.starts_with("sha256:") {
            return ImageArgument::Name(text.to_owned());
        }

        let is_path = text.starts_with(['/', '.', '~'])
            || text.ends_with(".wasm")
            || (text.contains('/') && text.parse::<Reference>().is_err())
            || Path::new(text).is_file();
        if is_path {
            ImageArgument::File(text.into())
        } else {
            ImageArgument::Name(text.to_owned())
        }
    }

    /// Pulls an image from its registry, or uploads a file to the cluster, if necessary.
    pub(crate) async fn resolve(self, client: &Client) -> anyhow::Result<ResolvedImage> {
        match self {
            ImageArgument::Name(name) if name.trim().is_empty() => {
                bail!(
                    "the name of the image is empty: use for example redis, or the path of a component file"
                )
            }
            ImageArgument::Name(name)
                if Path::new(&name).is_file() && !is_known(&name, client).await =>
            {
                bail!("no such image: {name}; to use the file of this name, write ./{name}")
            }
            ImageArgument::Name(name) if has_registry(&name) => {
                let image = transfer::resolve(client, &name).await?;
                Ok(ResolvedImage {
                    image: image.summary.digest.to_string(),
                    name: Some(name),
                })
            }
            ImageArgument::Name(name) => {
                if let Err(left_out) = minicloud_bundled::require_image(&name)
                    && !is_known(&name, client).await
                {
                    return Err(left_out);
                }
                Ok(ResolvedImage {
                    image: name,
                    name: None,
                })
            }
            ImageArgument::File(path) => {
                let component = component(&path, client).await?;
                let image = client
                    .import_image(component.into())
                    .await
                    .with_context(|| path.display().to_string())?;
                Ok(ResolvedImage {
                    image: image.digest.to_string(),
                    name: Some(path.display().to_string()),
                })
            }
        }
    }
}

pub(crate) fn has_registry(name: &str) -> bool {
    name.parse::<Reference>()
        .is_ok_and(|reference| reference.registry.is_some())
}

/// Whether the node has an image with this name. If the request fails, this returns true, and the
/// node itself will report a missing image.
async fn is_known(name: &str, client: &Client) -> bool {
    client
        .images()
        .await
        .map_or(true, |images| images.iter().any(|image| image.name == name))
}

/// Reads the file, and converts it if it is a core module or WebAssembly text.
async fn component(path: &Path, client: &Client) -> anyhow::Result<Vec<u8>> {
    let bytes = read(path)?;
    let is_text = path.extension().is_some_and(|extension| extension == "wat");
    if !is_text && !bytes.starts_with(MODULE_HEADER) {
        return Ok(bytes);
    }

    let converted = minicloud_build::componentize(&bytes, client.data_dir()).await;
    let (component, _) = converted.with_context(|| path.display().to_string())?;
    Ok(component)
}

/// Checks that there is a file that could be a component.
pub(crate) fn check_file(path: &Path) -> anyhow::Result<()> {
    let shown = path.display();
    let metadata = match std::fs::metadata(path) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            bail!("no such component file: {shown}")
        }
        other => other.with_context(|| format!("cannot read the component file {shown}"))?,
    };

    if !metadata.is_file() {
        bail!("{shown} is not a file: use a component file, for example ./web.wasm");
    }
    if metadata.len() > COMPONENT_BYTES_MAX {
        bail!(
            "{shown} is too large for a component: the maximum is {} MiB",
            COMPONENT_BYTES_MAX >> 20
        );
    }
    Ok(())
}

fn read(path: &Path) -> anyhow::Result<Vec<u8>> {
    check_file(path)?;
    let shown = path.display();
    std::fs::read(path).with_context(|| format!("cannot read the component file {shown}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_paths_are_distinguished() {
        for name in [
            "redis",
            "my-image",
            "sha256:00",
            "",
            "team/app:v1",
            "127.0.0.1:5000/web:v1",
        ] {
            assert_eq!(
                ImageArgument::new(name),
                ImageArgument::Name(name.to_owned())
            );
        }
        for path in ["./web", "/no/such/file", "web.wasm", "Build/b", "a/b.wasm"] {
            assert_eq!(ImageArgument::new(path), ImageArgument::File(path.into()));
        }
    }

    #[test]
    fn errors_name_the_file() {
        assert_eq!(
            read(Path::new("/no/such/file.wasm"))
                .unwrap_err()
                .to_string(),
            "no such component file: /no/such/file.wasm"
        );
        assert!(
            read(Path::new("/"))
                .unwrap_err()
                .to_string()
                .contains("is not a file")
        );
    }
}
