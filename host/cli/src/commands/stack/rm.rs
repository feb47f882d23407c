//! `stack rm`: removes stacks.
use clap::Args;
use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_compose::Flavour;

use super::{existing, is_of, services};
use crate::flags::names::each;
use crate::flags::service::WaitFlags;
use crate::project::files::{self, Names};
use crate::project::ownership::Owner;
use crate::rollout::progress;
use crate::terminal::output::say;

#[derive(Args, Debug)]
pub(crate) struct Rm {
    /// Names of stacks
    #[arg(required = true, value_name = "STACK")]
    stacks: Vec<String>,
}

impl Rm {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        each(&self.stacks, async |stack| remove(client, stack).await).await
    }
}

/// Removes everything but the volumes, because they contain the data of the stack.
async fn remove(client: &Client, stack: &str) -> anyhow::Result<()> {
    // A running deployment would otherwise create further services.
    let history = client.deployments(stack, &Default::default()).await?;
    let has_history = !history.is_empty();
    if has_history {
        client.forget_deployments(stack).await?;
    }

    let networks = client
        .networks()
        .await?
        .into_iter()
        .filter(|network| is_of(&network.labels, stack))
        .collect::<Vec<_>>();

    // A failed deployment may have created networks, but no service.
    let services = if networks.is_empty() && !has_history {
        existing(client, stack).await?
    } else {
        services(client, stack).await?
    };

    let removals = services.iter().map(async |service| {
        client.remove_service(&service.name).await?;
        progress::wait_for_removal(client, &service.name, WaitFlags::QUIET).await?;
        say!("Removing service {}", service.name);
        anyhow::Ok(())
    });
    try_join_all(removals).await?;

    for file in files::prune(client, |labels| is_of(labels, stack), &Names::default()).await? {
        say!("Removing {} {}", file.kind, file.name);
    }

    let external = Owner::named(stack, Flavour::Stack).external(&services);
    for network in networks {
        if external.contains(&format!("network/{}", network.name)) {
            continue;
        }
        client.remove_network(&network.name).await?;
        say!("Removing network {}", network.name);
    }
    Ok(())
}
