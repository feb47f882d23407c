//! Commands that take several names. They process every name, even if some of them fail.
use anyhow::anyhow;
use clap::Args;
use minicloud_client::ClientError;
use minicloud_client::types::Changed;

use crate::terminal::output::{print_error, say, warn};

/// The arguments of `rm NAME…` for objects that have a name.
#[derive(Args, Debug)]
pub(crate) struct Rm {
    /// Names or IDs
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
}

impl Rm {
    /// Removes each object and prints its name.
    pub(crate) async fn run(
        &self,
        remove: impl AsyncFn(&str) -> Result<Changed, ClientError>,
    ) -> anyhow::Result<()> {
        each(&self.names, async |name| {
            warn(&remove(name).await?.warnings);
            say!("{name}");
            Ok(())
        })
        .await
    }
}

/// Calls `act` for every name. Prints all errors except the last one, which it returns.
pub(crate) async fn each(
    names: &[String],
    mut act: impl AsyncFnMut(&str) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let mut failure = None;
    for name in names {
        let Err(error) = act(name).await else {
            continue;
        };
        if let Some(previous) = failure.replace(error) {
            print_error(&previous);
        }
    }

    match failure {
        Some(error) => Err(anyhow!("{error:#}")),
        None => Ok(()),
    }
}
