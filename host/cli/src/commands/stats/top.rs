//! `minicloud top`: shows the resource usage of nodes, and below them the busiest tasks.
mod node_row;
mod sort;
mod view;

use std::io::IsTerminal;

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_core::id::NodeId;

use super::live;
use super::sampler::Sampler;
use crate::format::choice::{FORMAT_HELP, Format};
use crate::format::render::print_json;
use crate::terminal::output::say;
use crate::terminal::screen::Screen;
use sort::Sort;
use view::Nodes;

/// Maximum number of tasks if the output is not a terminal.
const TASKS_SHOWN_MAX: usize = 20;

#[derive(Args, Debug)]
#[command(
    after_help = "CPU % is relative to one core. MEMORY is the resident memory of the node's process, including its tasks.
'*' marks the leader.

Keys:
  q              quit
  c m r t n      sort the tasks by CPU, memory, requests, traffic, name
  s              switch to the next sort order

Examples:
  minicloud top                          show all nodes until q or Ctrl-C
  minicloud top --sort memory --node node2
  minicloud top --no-stream              print once, for scripts"
)]
pub(crate) struct Top {
    /// Show only this node and its tasks; can be repeated
    #[arg(long = "node", value_name = "NODE")]
    nodes: Vec<String>,
    /// Sort the tasks by this value
    #[arg(long, value_enum, default_value_t)]
    sort: Sort,
    /// Measure for one second and print the result once; this is the default if the output is not a
    /// terminal
    #[arg(long)]
    no_stream: bool,
    #[arg(long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
}

impl Top {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let sampler = Sampler::new(client, &[]);
        let view = Nodes {
            only: self.node_ids(client).await?,
            sort: self.sort,
        };

        if self.format == Format::Table && !self.no_stream && std::io::stdout().is_terminal() {
            return live::show(sampler, view).await;
        }

        let sample = view.filter(&sampler.measure_once().await?);
        match &self.format {
            Format::Template(template) => template.print_rows(&view.json(&sample).nodes)?,
            Format::Json => print_json(&view.json(&sample))?,
            Format::Table => {
                let lines = view.text(&sample, TASKS_SHOWN_MAX, Screen::width());
                say!("{}", lines.join("\n"));
            }
        }
        Ok(())
    }

    /// The IDs of the nodes from `--node`.
    async fn node_ids(&self, client: &Client) -> anyhow::Result<Vec<NodeId>> {
        if self.nodes.iter().any(String::is_empty) {
            bail!("--node: the name is empty: use a node from 'minicloud node ls'");
        }
        let mut ids = Vec::new();
        for name in &self.nodes {
            ids.push(client.node(name).await?.summary.id);
        }
        Ok(ids)
    }
}
