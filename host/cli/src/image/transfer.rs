//! Transfers images between this node and a registry, and shows the progress.
use std::collections::BTreeSet;

use anyhow::{Context, bail};
use indicatif::{ProgressBar, ProgressStyle};
use minicloud_client::image::Reference;
use minicloud_client::types::{ImageDetail, Login, Transfer, TransferImage};
use minicloud_client::{Client, Lines};
use minicloud_node_registry::DockerConfig;
use parking_lot::Mutex;

use crate::terminal::output::{escaped, warn};

/// The label of the progress bar.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Pulling,
    Pushing,
    /// Shows no progress bar.
    Quiet,
}

/// Pushes an image to its registry.
pub(crate) async fn push(client: &Client, image: &str, verb: Verb) -> anyhow::Result<ImageDetail> {
    let request = request(image, false).await;
    follow(client.push_image(&request).await?, image, verb).await
}

/// Pulls an image from its registry. Fails if the registry does not answer.
pub(crate) async fn pull(client: &Client, image: &str, verb: Verb) -> anyhow::Result<ImageDetail> {
    let request = request(image, false).await;
    follow(client.pull_image(&request).await?, image, verb).await
}

/// Pulls an image from its registry. If the registry is not available, this returns the image that
/// the node already has under this name.
pub(crate) async fn resolve(client: &Client, image: &str) -> anyhow::Result<ImageDetail> {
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
        .with_message(format!("{word} {}", escaped(image)))
}
