//! `user conflicts` and `user assign`: to which stack an object belongs.
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use minicloud_client::Client;
use minicloud_client::types::AssignObjects;
use minicloud_core::access::ObjectKind;
use minicloud_core::state::StackConflict;

use crate::format::list::{ListFlags, Listed};
use crate::format::template::{Column, Field, Row};
use crate::terminal::output::{say, warn};

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud user conflicts
  minicloud user conflicts --accept   if the column STACK is right

To settle one conflict, use 'minicloud user assign'.")]
pub(crate) struct Conflicts {
    /// Leave each object in its stack, and list only those that have none
    #[arg(long)]
    accept: bool,
    #[command(flatten)]
    listing: ListFlags,
}

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud user assign shop volume shop_api_data
  minicloud user assign shop secret payment_key mail_key
  minicloud user assign shop stack shop_2     to the deployers of shop
  minicloud user assign shop_2 stack shop_2   take it from them again")]
pub(crate) struct Assign {
    /// Name of the stack
    stack: String,
    /// Kind of the objects
    #[arg(value_parser = kind())]
    kind: ObjectKind,
    /// Names of the objects; a volume takes its snapshots along
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
}

impl Conflicts {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        if self.accept {
            // An invalid flag must not leave the change made.
            self.listing.check::<StackConflict>()?;
            client.accept_owners().await?;
        }

        let conflicts = client.stack_conflicts().await?;
        let advice = conflicts.first().map(advice);
        self.listing.print(conflicts)?;
        if let Some(advice) = advice {
            eprintln!("{advice}");
        }
        Ok(())
    }
}

impl Assign {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut request = AssignObjects::default();
        (request.stack, request.kind, request.names) = (self.stack, self.kind, self.names);
        warn(&client.assign_objects(&request).await?.warnings);
        for name in &request.names {
            say!("{name}");
        }
        Ok(())
    }
}

fn kind() -> impl TypedValueParser<Value = ObjectKind> {
    let kinds = [
        "service", "network", "volume", "secret", "config", "image", "stack",
    ];
    PossibleValuesParser::new(kinds).try_map(|kind| kind.parse::<ObjectKind>())
}

fn advice(conflict: &StackConflict) -> String {
    let stack = conflict.stack.as_ref().or(conflict.rivals.first());
    format!(
        "Settle each with a command such as 'minicloud user assign {} {} {}', or confirm the column STACK with 'minicloud user conflicts --accept'.",
        stack.map_or("STACK", String::as_str),
        conflict.kind,
        conflict.name
    )
}

impl Listed for StackConflict {
    const COLUMNS: &'static [&'static str] = &[
        "KIND",
        "NAME",
        "STACK",
        "CLAIMED BY",
        "USERS WITHOUT ACCESS",
    ];
    const FILTERS: &'static [&'static str] = &["kind", "name", "stack"];

    fn cells(&self) -> Vec<String> {
        vec![
            self.kind.to_string(),
            self.name.clone(),
            self.stack.clone().unwrap_or_else(|| "(none)".to_owned()),
            self.rivals.join(","),
            self.users.join(","),
        ]
    }

    fn handle(&self) -> String {
        self.name.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "kind" => value.parse() == Ok(self.kind),
            "name" => self.name.contains(value),
            _ => self.stack.as_deref().unwrap_or_default() == value,
        }
    }
}

impl Row for StackConflict {
    const FIELDS: &'static [Column<Self>] = &[
        ("Kind", "KIND", |row| Field::text(row.kind)),
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Stack", "STACK", |row| {
            Field::text(row.stack.as_deref().unwrap_or_default())
        }),
        ("Rivals", "CLAIMED BY", |row| {
            Field::text(row.rivals.join(","))
        }),
        ("Users", "USERS WITHOUT ACCESS", |row| {
            Field::text(row.users.join(","))
        }),
    ];
}
