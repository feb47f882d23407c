//! `push` and `pull`: transfers images between this node and a registry, and shows the progress.
use std::collections::BTreeSet;

use anyhow::{Context, bail};
use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use minicloud_client::image::Reference;
use minicloud_client::types::{ImageDetail, Login, Transfer, TransferImage};
use minicloud_client::{Client, Lines};
use minicloud_node::worker::oci::DockerConfig;
use parking_lot::Mutex;

use crate::output::{say, warn};

#[derive(Args, Debug)]
#[command(after_help = "Example:
  minicloud pull 127.0.0.1:5000/web:v1")]
pub struct Pull {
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
pub struct Push {
    /// Suppress progress output, and print only the digest
    #[arg(short, long)]
    quiet: bool,
    /// Name of the image: REGISTRY/NAME[:TAG]
    image: String,
}

/// The label of the progress bar.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Verb {
    Pulling,
    Pushing,
    /// Shows no progress bar.
    Quiet,
}

impl Pull {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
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
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let verb = if self.quiet {
            Verb::Quiet
        } else {
            Verb::Pushing
        };

        let request = request(&self.image, false).await;
        let lines = client.push_image(&request).await?;
        let image = follow(lines, &self.image, verb).await?;
        print(&image, self.quiet)
    }
}

/// Pulls an image from its registry. Fails if the registry does not answer.
pub async fn pull(client: &Client, image: &str, verb: Verb) -> anyhow::Result<ImageDetail> {
    let request = request(image, false).await;
    follow(client.pull_image(&request).await?, image, verb).await
}

/// Pulls an image from its registry. If the registry is not available, this returns the image that
/// the node already has under this name.
pub async fn resolve(client: &Client, image: &str) -> anyhow::Result<ImageDetail> {
    let request = request(image, true).await;
    follow(client.pull_image(&request).await?, image, Verb::Pulling).await
}

async fn request(image: &str, known_will_do: bool) -> TransferImage {
    let registry = image
        .parse::<Reference>()
        .ok()
        .and_then(|reference| reference.registry);
    let login = match &registry {
        Some(registry) => login(registry).await,
        None => None,
    };
    TransferImage {
        image: image.to_owned(),
        login,
        known_will_do,
    }
}

/// The user's login from the credential helper, or else from Docker's config file. If the helper
/// fails or the file has a mistake, this prints a warning.
async fn login(registry: &str) -> Option<Login> {
    let config = DockerConfig::own();
    if let Some(warning) = config.warning(registry) {
        warn_once(warning);
    }

    let login = match config.helper(registry) {
        Some(helper) => helper.get().await,
        None => Ok(None),
    };
    if let Err(error) = &login {
        warn_once(error.to_string());
    }
    login.ok().flatten().or_else(|| config.login(registry))
}

/// Prints a warning only once, although a command such as `compose up` pulls many images.
fn warn_once(warning: String) {
    static PRINTED: Mutex<BTreeSet<String>> = Mutex::new(BTreeSet::new());

    if PRINTED.lock().insert(warning.clone()) {
        warn(&[warning]);
    }
}

async fn follow(
    mut lines: Lines<Transfer>,
    image: &str,
    verb: Verb,
) -> anyhow::Result<ImageDetail> {
    let bar = bar(image, verb);

    let result = loop {
        let Some(line) = lines.next().await else {
            bail!("the node closed the connection; see its log")
        };
        let transfer = line.context("lost the connection to the node")?;
        bar.set_length(transfer.total_bytes);
        bar.set_position(transfer.done_bytes);

        if !transfer.warnings.is_empty() {
            bar.suspend(|| warn(&transfer.warnings));
        }

        if let Some(image) = transfer.image {
            break Ok(image);
        }
        if let Some(error) = transfer.error {
            break Err(anyhow::anyhow!(error.error));
        }
    };

    bar.finish_and_clear();
    result
}

/// A progress bar, which is visible only if standard error is a terminal.
fn bar(image: &str, verb: Verb) -> ProgressBar {
    let word = match verb {
        Verb::Pulling => "Pulling",
        Verb::Pushing => "Pushing",
        Verb::Quiet => return ProgressBar::hidden(),
    };

    let style =
        ProgressStyle::with_template("{msg} [{bar:30}] {bytes}/{total_bytes} {bytes_per_sec}")
            .unwrap_or_else(|_| ProgressStyle::default_bar())
            .progress_chars("=> ");
    ProgressBar::new(0)
        .with_style(style)
        .with_message(format!("{word} {}", crate::output::escaped(image)))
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
