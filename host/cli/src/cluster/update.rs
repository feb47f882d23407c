//! `update`: changes the settings of the cluster.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::UpdateCluster;

use crate::acme::{self, AcmeFlags};
use crate::egress::{self, EgressFlags};
use crate::https::{self, HttpsFlags};
use crate::output::{say, warn};

const EXAMPLES: &str = "\
Egress rules apply at once to all services without rules of their own, also to open connections.

Examples:
  minicloud update --egress none
  minicloud update --egress public --egress-ca company-ca.pem
  minicloud update --route-nodes edge=true
  minicloud update --acme-email admin@example.com";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub struct Update {
    #[command(flatten)]
    egress: EgressFlags,
    #[command(flatten)]
    https: HttpsFlags,
    #[command(flatten)]
    acme: AcmeFlags,
}

impl Update {
    pub async fn run(self, client: &Client) -> anyhow::Result<()> {
        let change = UpdateCluster {
            egress: self.egress.change(),
            https: self.https.change(),
            acme: self.acme.change()?,
        };
        if change == UpdateCluster::default() {
            bail!("nothing to change; see 'minicloud update --help'");
        }

        warn(&client.update_cluster(&change).await?.warnings);
        let info = client.info().await?;

        if !change.egress.is_empty() {
            say!("Default egress: {}", egress::describe(&info.egress));
        }
        if !change.acme.is_empty() {
            say!(
                "ACME: {}",
                acme::describe(&info).as_deref().unwrap_or("off")
            );
        }
        if !change.https.is_empty() {
            say!(
                "Route ports: {}",
                https::describe(&info.https.unwrap_or_default())
            );
        }
        Ok(())
    }
}
