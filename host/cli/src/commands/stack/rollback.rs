//! `stack rollback`: returns a stack to an earlier deployment.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::RollbackStack;

use crate::flags::parse;
use crate::project::deployment::{self, follow};
use crate::terminal::output::{say, warn};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud stack rollback shop     # to the deployment before the current one
  minicloud stack rollback shop 7

Volumes keep their data, and no job runs. Services that were added later are removed.")]
pub(crate) struct Rollback {
    /// Exit immediately instead of waiting for the result
    #[arg(short, long)]
    detach: bool,
    /// Fail if a service makes no progress within this time [default: 2m, or 20m while a node fetches or
    /// compiles an image]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    timeout: Option<u64>,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
    /// A deployment that succeeded, from 'minicloud stack history'
    number: Option<u64>,
}

impl Rollback {
    /// It does not wait for another deployment, because that one would change what "the one before" means.
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let stack = &self.stack;
        deployment::history(client, stack).await?;

        let request = RollbackStack {
            id: Some(deployment::new_id()),
            number: self.number,
            timeout_ms: self.timeout,
            ..RollbackStack::default()
        };
        let started =
            deployment::persist(async || client.roll_back_stack(stack, &request).await).await;
        let started = started.map_err(|error| deployment::not_started(error, stack))?;
        warn(&started.warnings);
        let target = started.returns_to.unwrap_or_default();
        if self.detach {
            say!("Rolling back {stack} to deployment {target}");
            return Ok(());
        }

        follow::check(&follow::until_end(client, started, follow::show).await?)?;
        say!("Rolled back {stack} to deployment {target}");
        Ok(())
    }
}
