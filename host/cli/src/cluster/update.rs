//! `update`: changes the settings of the cluster.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::UpdateCluster;

use crate::egress::{EgressFlags, describe};
use crate::output::say;

const EXAMPLES: &str = "\
The rules apply at once to all services without rules of their own, also to open connections.

Examples:
  minicloud update --egress none
  minicloud update --egress public --egress-ca company-ca.pem";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Update {
    #[command(flatten)]
    egress: EgressFlags,
}

impl Update {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let egress = self.egress.change();
        if egress.is_empty() {
            bail!("nothing to change; use --egress or --egress-ca");
        }

        client.update_cluster(&UpdateCluster { egress }).await?;
        say!("Default egress: {}", describe(&client.info().await?.egress));
        Ok(())
    }
}
