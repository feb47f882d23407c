//! `stack cancel`: ends the running deployment of a stack.
use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_core::deployment::DeploymentState;

use crate::project::deployment::{self, follow};
use crate::terminal::output::say;

#[derive(Args, Debug)]
#[command(
    after_help = "A deployment of 'deploy' or 'stack rollback' is taken back. If that is stuck too, cancel
it again. One of 'stack deploy' stops where it is."
)]
pub(crate) struct Cancel {
    /// Exit immediately instead of waiting until the deployment is taken back
    #[arg(short, long)]
    detach: bool,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
}

impl Cancel {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let stack = &self.stack;
        deployment::history(client, stack).await?;
        let mut cancelled = client.cancel_deployment(stack).await?;
        let (number, was_running) = (cancelled.number, !cancelled.state.has_ended());
        if was_running && !self.detach {
            cancelled = follow::until_end(client, cancelled, |_, _| Ok(())).await?;
        }

        for line in follow::snapshot_advice(&cancelled) {
            say!("{line}");
        }
        let advice = format!("see 'minicloud stack history {stack} {number}'");
        match cancelled.state {
            DeploymentState::TakenBack => say!("Deployment {number} of {stack} was taken back"),
            DeploymentState::TakingBack => {
                say!("Deployment {number} of {stack} is being taken back")
            }
            _ if was_running => bail!(
                "deployment {number} of {stack} has ended, but is not taken back completely; {advice}"
            ),
            _ => say!("Deployment {number} of {stack} has ended, and its changes remain; {advice}"),
        }
        Ok(())
    }
}
