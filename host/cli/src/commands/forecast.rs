//! `minicloud forecast`: prints what the loss of nodes would cause.
use std::collections::BTreeMap;

use anyhow::{bail, ensure};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{Forecast as Outcome, ForecastQuery};

use crate::format::choice::TextOrJson;
use crate::format::render::{one_line, print_json};
use crate::terminal::output::say;

/// The number of tasks that a line names.
const TASKS_SHOWN: usize = 8;

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud forecast               the loss of each node in turn
  minicloud forecast node2 node3   the loss of both at once

Nothing changes in the cluster. The exit code is 1 if something would stay down.")]
pub(super) struct Forecast {
    /// Predict the drain of the nodes instead of their loss
    #[arg(long)]
    drain: bool,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Nodes that are lost together [default: each node in turn]
    #[arg(value_name = "NODE")]
    nodes: Vec<String>,
}

impl Forecast {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        ensure!(
            self.nodes.iter().all(|name| !name.is_empty()),
            "the name of a node is empty; see 'minicloud node ls'"
        );
        let outcomes = client
            .forecast(&ForecastQuery {
                nodes: self.nodes.join(","),
                drain: self.drain,
            })
            .await?;
        match self.format {
            TextOrJson::Json => print_json(&outcomes)?,
            TextOrJson::Text => {
                let texts = outcomes.iter().map(|outcome| text(outcome, self.drain));
                say!("{}", Vec::from_iter(texts).join("\n\n"));
            }
        }

        let failing = outcomes
            .iter()
            .filter(|outcome| !outcome.outages.is_empty());
        let failing = Vec::from_iter(failing.map(nodes_of));
        if !failing.is_empty() {
            bail!(
                "something would stay down after the {} of {}",
                if self.drain { "drain" } else { "loss" },
                failing.join(" or ")
            );
        }
        Ok(())
    }
}

fn nodes_of(outcome: &Outcome) -> String {
    match outcome.lost.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} and {last}", others.join(", ")),
        _ => outcome.lost.concat(),
    }
}

fn text(outcome: &Outcome, is_drain: bool) -> String {
    let verdict = if outcome.outages.is_empty() {
        "everything recovers"
    } else {
        "something stays down"
    };
    let mut lines = vec![match is_drain {
        true => format!("With {} drained, {verdict}.", nodes_of(outcome)),
        false => format!("Without {}, {verdict}.", nodes_of(outcome)),
    }];
    lines.extend(
        outcome
            .outages
            .iter()
            .map(|outage| format!("  Down: {}", one_line(&outage.summary))),
    );

    let mut targets: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for moved in &outcome.volume_moves {
        targets
            .entry(&moved.to)
            .or_default()
            .push(format!("volume {}", moved.volume));
    }
    for moved in &outcome.moves {
        targets
            .entry(&moved.to)
            .or_default()
            .push(moved.task.clone());
    }
    for (node, mut names) in targets {
        if names.len() > TASKS_SHOWN {
            let more = names.split_off(TASKS_SHOWN - 1).len();
            names.push(format!("and {more} more"));
        }
        lines.push(format!("  To {node}: {}", names.join(", ")));
    }

    lines.extend(
        outcome
            .warnings
            .iter()
            .map(|warning| format!("  {}", one_line(warning))),
    );
    lines.join("\n")
}
