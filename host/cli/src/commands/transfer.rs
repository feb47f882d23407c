//! `push` and `pull`: transfers images between this node and a registry.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::ImageDetail;

use crate::image::transfer::{Verb, pull, push};
use crate::terminal::output::say;

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud pull 127.0.0.1:5000/web:v1")]
pub(super) struct Pull {
    /// Suppress progress output, and print only the digest
    #[arg(short, long)]
    quiet: bool,
    /// Name of the image: REGISTRY/NAME[:TAG]
    image: String,
}

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud build -t 127.0.0.1:5000/web:v1 ./web
  minicloud push 127.0.0.1:5000/web:v1

The name of the image determines the registry; use 'minicloud tag' to add such a name to an image.
Logins come from Docker's config file (~/.docker/config.json), or from the credential helper in it.")]
pub(super) struct Push {
    /// Suppress progress output, and print only the digest
    #[arg(short, long)]
    quiet: bool,
    /// Name of the image: REGISTRY/NAME[:TAG]
    image: String,
}

impl Pull {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let verb = if self.quiet {
            Verb::Quiet
        } else {
            Verb::Pulling
        };

        let image = pull(client, &self.image, verb).await?;
        print(&image, self.quiet)
    }
}

impl Push {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let verb = if self.quiet {
            Verb::Quiet
        } else {
            Verb::Pushing
        };

        let image = push(client, &self.image, verb).await?;
        print(&image, self.quiet)
    }
}

fn print(image: &ImageDetail, quiet: bool) -> anyhow::Result<()> {
    let digest = image
        .manifest
        .clone()
        .unwrap_or_else(|| image.summary.digest.to_string());

    if quiet {
        say!("{digest}");
    } else {
        say!(
            "{}  digest: {digest}  component: {}  size: {}",
            image.summary.name,
            image.summary.digest,
            image.summary.size
        );
    }
    Ok(())
}
