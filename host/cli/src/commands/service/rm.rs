//! `service rm`: removes services, and waits until their tasks have stopped.
use clap::Args;
use minicloud_client::Client;

use crate::flags::names::each;
use crate::flags::service::WaitFlags;
use crate::rollout::progress;
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
pub(crate) struct Rm {
    #[command(flatten)]
    waiting: WaitFlags,
    /// Names or IDs
    #[arg(required = true, value_name = "SERVICE")]
    services: Vec<String>,
}

impl Rm {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut removed = Vec::new();
        let outcome = each(&self.services, async |service| {
            warn(&client.remove_service(service).await?.warnings);
            say!("{service}");
            removed.push(service.to_owned());
            Ok(())
        })
        .await;

        for service in &removed {
            progress::wait_for_removal(client, service, self.waiting).await?;
        }
        outcome
    }
}
