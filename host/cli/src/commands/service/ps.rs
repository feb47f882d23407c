//! `service ps`: lists the tasks of services.
use clap::Args;
use minicloud_client::Client;

use crate::flags::names::each;
use crate::format::tasks::TaskListing;
use crate::terminal::output::warn;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud service ps worker
  minicloud service ps --filter desired-state=running worker rng
  minicloud service ps --no-trunc worker   show full errors and backtraces")]
pub struct Ps {
    #[command(flatten)]
    listing: TaskListing,
    /// Names or IDs
    #[arg(required = true, value_name = "SERVICE")]
    services: Vec<String>,
}

impl Ps {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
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
        warn(&waiting(client, &self.services).await);
        outcome
    }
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
