//! `minicloud stats`: shows the resource usage of tasks, live or once.
mod fields;
mod live;
mod rates;
mod sampler;
mod tasks;
pub(super) mod top;

use std::io::IsTerminal;

use clap::Args;
use minicloud_client::Client;

use crate::format::choice::{FORMAT_HELP, Format};
use crate::format::render::print_json;
use crate::format::template::Template;
use crate::terminal::output::{check_open, say};
use crate::terminal::screen::Screen;
use live::View;
use sampler::{Sample, Sampler};

#[derive(Args, Debug)]
#[command(
    after_help = "CPU % is relative to one core: a task that uses two full cores has 200 %. Rates are for the last second.

Examples:
  minicloud stats                        show all tasks until Ctrl-C
  minicloud stats --no-stream worker     show the tasks of a service once
  minicloud stats --format json rng.1    print one line of JSON per second"
)]
pub(super) struct Show {
    /// Measure for one second and print the result once; this is the default for a table if the
    /// output is not a terminal
    #[arg(long)]
    no_stream: bool,
    #[arg(long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
    /// Names or IDs of services or tasks [default: all]
    #[arg(value_name = "SERVICE|TASK")]
    names: Vec<String>,
}

impl Show {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let sampler = Sampler::new(client, &self.names);
        if let Format::Template(template) = &self.format {
            // Reports a wrong template before the first measurement.
            template.rows::<tasks::Row>(&[])?;
        }

        match &self.format {
            _ if self.no_stream => once(sampler, &self.format).await,
            Format::Template(template) if std::io::stdout().is_terminal() => {
                live::show(sampler, template.clone()).await
            }
            Format::Template(template) => stream_template(sampler, template).await,
            Format::Json => stream_json(sampler).await,
            Format::Table if std::io::stdout().is_terminal() => live::show(sampler, Tasks).await,
            Format::Table => once(sampler, &self.format).await,
        }
    }
}

async fn once(sampler: Sampler, format: &Format) -> anyhow::Result<()> {
    let rows = tasks::rows(&sampler.measure_once().await?);
    match format {
        Format::Template(template) => template.print_rows(&rows)?,
        Format::Json => print_json(&rows)?,
        Format::Table => say!("{}", tasks::table(&rows, "CPU %", Screen::width())),
    }
    Ok(())
}

/// Prints one line of JSON per second.
async fn stream_json(mut sampler: Sampler) -> anyhow::Result<()> {
    sampler.next().await?;
    loop {
        let sample = sampler.next().await?;
        say!("{}", serde_json::to_string(&tasks::rows(&sample))?);
        check_open()?;
    }
}

/// Prints the lines of all tasks once per second.
async fn stream_template(mut sampler: Sampler, template: &Template) -> anyhow::Result<()> {
    sampler.next().await?;
    loop {
        template.print_rows(&tasks::rows(&sampler.next().await?))?;
        check_open()?;
    }
}

impl View for Template {
    fn lines(&self, sample: &Sample) -> Vec<String> {
        match self.rows(&tasks::rows(sample)) {
            Ok(text) => text.lines().map(str::to_owned).collect(),
            Err(error) => vec![format!("error: {error}")],
        }
    }

    fn key(&mut self, _: u8) {}
}

/// The live table of `stats`.
struct Tasks;

impl View for Tasks {
    fn lines(&self, sample: &Sample) -> Vec<String> {
        let rows = tasks::rows(sample);
        let mut lines: Vec<String> = tasks::table(&rows, "CPU %", Screen::width())
            .lines()
            .map(str::to_owned)
            .collect();

        if rows.is_empty() {
            lines.push("no running tasks; see 'minicloud service ls'".to_owned());
        }
        lines.extend(live::unavailable_nodes(sample));
        lines
    }

    fn key(&mut self, _: u8) {}
}
