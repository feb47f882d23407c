//! `stack diff`: prints what a deployment has changed, or what was changed after it.

use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::DifferenceQuery;

use crate::format::choice::TextOrJson;
use crate::format::render::{difference, print_json};
use crate::terminal::output::say;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud stack diff shop       # what the next deployment would undo
  minicloud stack diff shop 7     # what deployment 7 has changed
  minicloud stack diff shop 5 7")]
pub(crate) struct Diff {
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
    /// One or two deployments, from 'stack history'
    #[arg(value_name = "NUMBER", num_args = 0..=2)]
    numbers: Vec<u64>,
}

impl Diff {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let (to, from) = (
            self.numbers.last().copied(),
            self.numbers.iter().rev().nth(1).copied(),
        );
        let services = client
            .stack_differences(
                &self.stack,
                &DifferenceQuery {
                    from,
                    to,
                    ..DifferenceQuery::default()
                },
            )
            .await?;
        if self.format == TextOrJson::Json {
            return print_json(&services);
        }

        for service in &services {
            let mark = match service.change.as_str() {
                "added" => '+',
                "removed" => '-',
                _ => '~',
            };
            say!("{mark} service {}", service.service);
            if mark == '~' && service.settings.is_empty() {
                say!("    undid changes by hand, which the history does not keep");
            }
            for setting in &service.settings {
                say!("{}", difference(setting));
            }
        }
        Ok(())
    }
}
