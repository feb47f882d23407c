//! `audit`: shows who has changed what, and which requests were refused.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::AuditQuery;
use minicloud_core::access::AuditEntry;

use crate::flags::parse::{self, Since};
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{iso_time, milliseconds_now, one_line};
use crate::format::template::{Column, Field, Row};

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud audit --since 24h
  minicloud audit --filter user=ci --filter outcome=refused")]
pub(super) struct Audit {
    /// Show only entries since this time, for example 10m or 2026-01-31T14:00:00Z
    #[arg(long, value_name = "TIME", value_parser = parse::since)]
    since: Option<Since>,
    #[command(flatten)]
    listing: ListFlags,
}

impl Audit {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let query = AuditQuery {
            since_ms: self.since.map(|since| since.at_ms(milliseconds_now())),
        };
        self.listing.print(client.audit(&query).await?)
    }
}

impl Listed for AuditEntry {
    const COLUMNS: &'static [&'static str] = &[
        "TIME", "USER", "FROM", "OUTCOME", "ACTION", "OBJECT", "DETAIL",
    ];
    const FILTERS: &'static [&'static str] = &["user", "action", "object", "outcome"];

    fn cells(&self) -> Vec<String> {
        let (time, outcome) = (iso_time(self.at_ms.0), self.outcome.to_string());
        let cells = [
            &time,
            &self.user,
            &self.from,
            &outcome,
            &self.action,
            &self.object,
            &self.detail,
        ];
        cells.map(|cell| one_line(cell)).into()
    }

    fn handle(&self) -> String {
        self.index.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "user" => self.user == value,
            "action" => self.action.starts_with(value),
            "object" => self.object.contains(value),
            _ => self.outcome.to_string() == value,
        }
    }
}

impl Row for AuditEntry {
    const FIELDS: &'static [Column<Self>] = &[
        ("Time", "TIME", |row| Field::text(iso_time(row.at_ms.0))),
        ("User", "USER", |row| Field::text(&row.user)),
        ("From", "FROM", |row| Field::text(&row.from)),
        ("Outcome", "OUTCOME", |row| Field::text(row.outcome)),
        ("Action", "ACTION", |row| Field::text(&row.action)),
        ("Object", "OBJECT", |row| Field::text(&row.object)),
        ("Detail", "DETAIL", |row| Field::text(&row.detail)),
    ];
}
