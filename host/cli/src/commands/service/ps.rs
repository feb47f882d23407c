//! `service ps`: lists the tasks of services, and the copies of their volumes.
use clap::Args;
use minicloud_client::Client;

use crate::flags::names::each;
use crate::format::render::{milliseconds_now, volume};
use crate::format::tasks::TaskListing;
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud service ps worker
  minicloud service ps --filter desired-state=running worker rng
  minicloud service ps --no-trunc worker   show full errors and backtraces")]
pub(crate) struct Ps {
    #[command(flatten)]
    listing: TaskListing,
    /// Names or IDs
    #[arg(required = true, value_name = "SERVICE")]
    services: Vec<String>,
}

impl Ps {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        self.listing.check()?;

        let mut tasks = Vec::new();
        let outcome = each(&self.services, async |service| {
            tasks.extend(client.service_tasks(service).await?);
            Ok(())
        })
        .await;

        if outcome.is_ok() || !tasks.is_empty() {
            self.listing.print(tasks)?;
        }
        if self.listing.is_overview() {
            print_copies(client, &self.services).await?;
        }
        warn(&waiting(client, &self.services).await);
        outcome
    }
}

async fn print_copies(client: &Client, services: &[String]) -> anyhow::Result<()> {
    let mut volumes = Vec::new();
    for name in services {
        // The caller has reported a service that does not exist.
        volumes.extend(client.copied_volumes(name).await.unwrap_or_default());
    }

    volumes.retain(|volume| !volume.copy_details.is_empty());
    if !volumes.is_empty() {
        say!("\n{}", volume::copies_of_all(&volumes, milliseconds_now()));
    }
    Ok(())
}

/// Returns a line for each service that gets no new tasks, because it lacks virtual IPs or ports.
async fn waiting(client: &Client, services: &[String]) -> Vec<String> {
    let mut lines = Vec::new();
    for name in services {
        if let Ok(service) = client.service(name).await
            && !service.missing_endpoint.is_empty()
        {
            let reason = service.missing_endpoint;
            lines.push(format!("service {name} waits: {reason}"));
        }
    }
    lines
}
