//! Builds an image with `minicloud-build`, shows its messages, and imports the result.
//!
//! Only the node knows for certain whether the cluster supports all imports.
use std::io::{self, IsTerminal};
use std::path::Path;
use std::pin::pin;
use std::time::Duration;

use anyhow::Context;
use indicatif::{ProgressBar, ProgressStyle};
use minicloud_build::{Built, Job, Options, Terminal};
use minicloud_client::Client;
use minicloud_client::image::Reference;
use minicloud_client::types::ImageSummary;

use crate::terminal::output::escaped;

/// An import that takes longer says what it waits for.
const QUIET_TIME: Duration = Duration::from_secs(1);

/// Builds a component from a file or a directory.
pub(crate) async fn build(
    client: &Client,
    context: &Path,
    options: &Options,
) -> anyhow::Result<Built> {
    let plan = minicloud_build::plan(context, options)?;
    minicloud_build::build(plan, job(options, client.data_dir())).await
}

pub(crate) fn job(options: &Options, data_dir: &Path) -> Job {
    Job::new(&options.args, data_dir, &StandardError)
}

/// Imports a built component as an image on the node. It replaces an image with the same name.
/// Fails if the node cannot run the component.
pub(crate) async fn import(
    client: &Client,
    reference: &Reference,
    context: &Path,
    built: &Built,
) -> anyhow::Result<ImageSummary> {
    let name = reference.to_string();
    let (earlier, component) = ([name.as_str()], (built.digest(), built.component.clone()));
    let named = Some((name.as_str(), &built.defaults));
    let mut import = pin!(client.import_next_image(named, &earlier, component));
    let imported = match tokio::time::timeout(QUIET_TIME, &mut import).await {
        Ok(imported) => imported,
        Err(_) => {
            let status = StandardError.status();
            status(&format!("The node receives and compiles {name}"));
            import.await
        }
    };
    imported.with_context(|| context.display().to_string())
}

struct StandardError;

impl Terminal for StandardError {
    fn line(&self, line: &str) {
        eprintln!("{line}");
    }

    /// Neither pip nor npm says how much is left, so the bar moves with the time, beside their latest line.
    fn status(&self) -> Box<dyn Fn(&str)> {
        if !io::stderr().is_terminal() {
            return Box::new(|_| ());
        }

        let style = ProgressStyle::with_template("[{spinner}] {elapsed} {wide_msg}");
        let frames = ["==>   ", " ==>  ", "  ==> ", "   ==>", "======"];
        let style = style.expect("the template is valid").tick_strings(&frames);
        let bar = ProgressBar::new_spinner().with_style(style);
        bar.enable_steady_tick(Duration::from_millis(150));
        Box::new(move |line| bar.set_message(escaped(line)))
    }
}
