//! `images`, `image` and `tag`: manages the images on the node.
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{ImageDetail, ImageSummary, TagImage};
use minicloud_core::units::format_size;

use crate::flags::names::each;
use crate::format::inspect::InspectFlags;
use crate::format::list::{ListFlags, Listed};
use crate::format::render::image::{by_package, is_nameless, named_at, split};
use crate::format::render::{facts, milliseconds_now};
use crate::terminal::output::say;

/// Length of a digest in the table in characters, including `sha256:`.
const DIGEST_WIDTH: usize = 19;

#[derive(Subcommand)]
pub(super) enum Image {
    /// Show detailed information on one or more images
    Inspect(Inspect),
    /// List images
    #[command(alias = "list")]
    Ls(Ls),
    /// Remove unused images: those that have no name and are not used by any service
    Prune {
        /// Has no effect: the command never asks for confirmation
        #[arg(short, long)]
        force: bool,
    },
    /// Remove one or more names; an image without any name is deleted, unless a service uses it
    #[command(alias = "remove")]
    Rm(Rm),
}

#[derive(Args, Debug)]
pub(super) struct Inspect {
    #[command(flatten)]
    inspecting: InspectFlags,
    /// Names or digests
    #[arg(required = true, value_name = "IMAGE")]
    images: Vec<String>,
}

#[derive(Args, Debug)]
pub(super) struct Ls {
    #[command(flatten)]
    listing: ListFlags,
}

#[derive(Args, Debug)]
pub(super) struct Rm {
    /// Names or digests
    #[arg(required = true, value_name = "IMAGE")]
    images: Vec<String>,
}

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud tag web:v1 127.0.0.1:5000/web:v1")]
pub(super) struct Tag {
    /// Name or digest of the image
    source: String,
    /// New name: [REGISTRY/]NAME[:TAG]
    target: String,
}

impl Image {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Image::Inspect(inspect) => inspect.run(client).await,
            Image::Ls(ls) => ls.run(client).await,
            Image::Prune { .. } => prune(client).await,
            Image::Rm(rm) => rm.run(client).await,
        }
    }
}

impl Ls {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        self.listing.print(client.images().await?)
    }
}

impl Inspect {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        let now_ms = milliseconds_now();
        self.inspecting
            .run(
                &self.images,
                async |name| Ok(client.image_with_imports(name).await?),
                |image| pretty(image, now_ms),
            )
            .await
    }
}

impl Rm {
    async fn run(self, client: &Client) -> anyhow::Result<()> {
        each(&self.images, async |image| {
            let removed = client.remove_image(image).await?;
            say!("Untagged: {}", removed.name);
            if removed.deleted {
                say!("Deleted: {}", removed.digest);
            }
            Ok(())
        })
        .await
    }
}

impl Tag {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        client
            .tag_image(&TagImage {
                source: self.source,
                target: self.target,
            })
            .await?;
        Ok(())
    }
}

async fn prune(client: &Client) -> anyhow::Result<()> {
    let pruned = client.prune_images().await?;
    for digest in &pruned.digests {
        say!("Deleted: {digest}");
    }
    say!("Total reclaimed space: {}", format_size(pruned.bytes));
    Ok(())
}

fn pretty(image: &ImageDetail, now_ms: u64) -> String {
    let (summary, defaults) = (&image.summary, &image.defaults);
    let number = |number: Option<u64>| number.map(|number| number.to_string()).unwrap_or_default();
    let env: Vec<String> = defaults
        .env
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    let ports: Vec<String> = defaults.ports.iter().map(u16::to_string).collect();
    let imports = image.imports.clone().unwrap_or_default();

    facts(&[
        ("Name", summary.name.clone()),
        ("Digest", summary.digest.to_string()),
        ("Manifest", image.manifest.clone().unwrap_or_default()),
        ("Size", format_size(summary.size)),
        ("Named", named_at(summary, now_ms)),
        ("Arguments", defaults.args.join(" ")),
        ("Environment", env.join(", ")),
        ("Concurrency", number(defaults.concurrency.map(u64::from))),
        ("HTTP port", number(defaults.http_port.map(u64::from))),
        ("Ports", ports.join(", ")),
        ("Volumes", defaults.volumes.join(", ")),
        ("Imports", by_package(&imports.all).join("; ")),
        ("Unsupported", imports.unsupported.join(", ")),
        ("Error", imports.error.unwrap_or_default()),
    ])
}

impl Listed for ImageSummary {
    const COLUMNS: &'static [&'static str] = &["REPOSITORY", "TAG", "DIGEST", "CREATED", "SIZE"];
    const FILTERS: &'static [&'static str] = &["reference", "bundled", "dangling"];

    fn cells(&self) -> Vec<String> {
        let (repository, tag) = split(self);
        let digest = self.digest.to_string()[..DIGEST_WIDTH].to_owned();
        vec![
            repository,
            tag,
            digest,
            named_at(self, milliseconds_now()),
            format_size(self.size),
        ]
    }

    fn handle(&self) -> String {
        self.digest.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "reference" => self.name.contains(value),
            "bundled" => self.bundled.to_string() == value,
            _ => is_nameless(self).to_string() == value,
        }
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::spec::Digest;

    use super::*;
    use crate::format::render::table;

    #[test]
    fn the_table_is_like_that_of_docker() {
        let digest = Digest([0xab; 32]);
        let image = |name: &str, bundled| ImageSummary {
            name: name.into(),
            digest,
            size: 163_000,
            bundled,
            named_at_ms: None,
        };
        let rows = [
            image("redis", true),
            image("127.0.0.1:5000/web:v1", false),
            image(&digest.to_string(), false),
        ];

        let table = table(
            ImageSummary::COLUMNS,
            rows.iter().map(ImageSummary::cells).collect(),
        );
        let lines: Vec<&str> = table.lines().collect();
        assert!(
            lines[1].starts_with("redis                latest   sha256:abababababab   bundled"),
            "{table}"
        );
        assert!(lines[2].starts_with("127.0.0.1:5000/web   v1 "), "{table}");
        assert!(
            lines[3].starts_with("<none>               <none>"),
            "{table}"
        );

        assert!(
            rows[2].fits("dangling", "true")
                && rows[0].fits("bundled", "true")
                && rows[1].fits("reference", "web")
        );
    }
}
