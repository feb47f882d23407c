//! `service scale`: sets the number of tasks of services.
use std::collections::BTreeMap;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::ScaleServices;

use crate::flags::parse;
use crate::flags::service::WaitFlags;
use crate::rollout::progress::{self, Goal};
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
#[command(after_help = "Example:\n  minicloud service scale worker=10 rng=3")]
pub(crate) struct Scale {
    #[command(flatten)]
    waiting: WaitFlags,
    /// Services with their number of tasks; for a job, the number of tasks that must complete;
    /// either all services are scaled or none
    #[arg(required = true, value_name = "SERVICE=REPLICAS", value_parser = parse::scale)]
    services: Vec<(String, u32)>,
}

impl Scale {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let services = unique(&self.services)?;
        let changed = client.scale_services(&ScaleServices { services }).await?;
        warn(&changed.warnings);

        for (service, replicas) in &self.services {
            say!("{service} scaled to {replicas}");
        }

        for (service, _) in &self.services {
            progress::wait_for(client, service, self.waiting, Goal::ReplicaCount).await?;
        }
        Ok(())
    }
}

/// Fails if a service occurs twice.
fn unique(services: &[(String, u32)]) -> anyhow::Result<BTreeMap<String, u32>> {
    let map: BTreeMap<String, u32> = services.iter().cloned().collect();
    if map.len() < services.len() {
        bail!("a service is given twice: use each service only once");
    }
    Ok(map)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_cannot_be_scaled_twice() {
        assert_eq!(
            unique(&[("a".into(), 1), ("b".into(), 2)]).unwrap().len(),
            2
        );
        assert!(
            unique(&[("a".into(), 1), ("a".into(), 2)])
                .unwrap_err()
                .to_string()
                .contains("given twice")
        );
    }
}
