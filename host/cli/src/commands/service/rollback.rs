//! `service rollback`: reverts the last change of a service.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::RollbackService;

use crate::flags::service::WaitFlags;
use crate::rollout::progress::{self, Goal};
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
#[command(
    after_help = "Example:\n  minicloud service rollback web\n\nA second rollback restores the version before the first one."
)]
pub(crate) struct Rollback {
    #[command(flatten)]
    waiting: WaitFlags,
    /// Name or ID
    service: String,
}

impl Rollback {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        roll_back(client, &self.service, self.waiting).await
    }
}

/// Restores the previous version of the service, and waits until it has converged.
pub(super) async fn roll_back(
    client: &Client,
    service: &str,
    waiting: WaitFlags,
) -> anyhow::Result<()> {
    let changed = client
        .rollback_service(service, &RollbackService::default())
        .await?;
    warn(&changed.warnings);
    say!("{service}");
    progress::wait_for(client, service, waiting, Goal::PreviousVersion).await?;
    progress::report_ports(client, service, waiting).await
}
