//! `stack ls`: lists the stacks and their number of services.
use std::collections::BTreeMap;

use clap::Args;
use minicloud_client::Client;
use serde::Serialize;

use super::NAMESPACE;
use crate::format::choice::{FORMAT_HELP, Format};
use crate::format::render::{print_json, table};
use crate::format::template::{self, Column, Field};
use crate::terminal::output::say;

#[derive(Args, Debug)]
pub(crate) struct Ls {
    #[arg(long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
    /// Print only names
    #[arg(short, long)]
    quiet: bool,
}

#[derive(Serialize)]
struct Row {
    name: String,
    services: usize,
}

impl template::Row for Row {
    const FIELDS: &'static [Column<Self>] = &[
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Services", "SERVICES", |row| Field::text(row.services)),
    ];
}

impl Ls {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut stacks: BTreeMap<String, usize> = BTreeMap::new();
        for service in client.services().await? {
            if let Some(name) = service.labels.get(NAMESPACE) {
                *stacks.entry(name.clone()).or_default() += 1;
            }
        }

        let rows: Vec<Row> = stacks
            .into_iter()
            .map(|(name, services)| Row { name, services })
            .collect();

        match &self.format {
            Format::Template(template) => template.print_rows(&rows)?,
            _ if self.quiet => {
                for row in &rows {
                    say!("{}", row.name);
                }
            }
            Format::Json => print_json(&rows)?,
            Format::Table => {
                let cells = rows
                    .into_iter()
                    .map(|row| vec![row.name, row.services.to_string()])
                    .collect();
                say!("{}", table(&["NAME", "SERVICES"], cells));
            }
        }
        Ok(())
    }
}
