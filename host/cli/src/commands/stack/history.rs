//! `stack history`: lists the deployments of a stack, or shows one of them.
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{DeployedService, DeploymentSummary};
use minicloud_core::deployment::{DeploymentKind, StepAction};

use crate::format::choice::TextOrJson;
use crate::format::render::{
    ago, capitalised, duration, facts, iso_time, milliseconds_now, one_line, print_json, shortened,
    table,
};
use crate::project::deployment::{self, follow};
use crate::project::stack::services;
use crate::terminal::output::say;

const COLUMNS: &[&str] = &[
    "NUMBER", "STARTED", "USER", "COMMAND", "COMMIT", "RESULT", "CHANGED",
];
const SERVICE_COLUMNS: &[&str] = &["SERVICE", "IMAGE", "DIGEST", "CHANGE"];
const COMMIT_CHARS: usize = 8;
const CHANGED_CHARS_MAX: usize = 60;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud stack history shop
  minicloud stack history shop 7   # images, errors and log of deployment 7")]
pub(crate) struct History {
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Name of the stack
    #[arg(value_name = "STACK")]
    stack: String,
    /// Show the details of this deployment
    number: Option<u64>,
}

impl History {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let stack = &self.stack;
        let history = deployment::history(client, stack).await?;
        if history.is_empty() && services(client, stack).await?.is_empty() {
            bail!("no such stack: {stack}; see 'minicloud stack ls'");
        }

        let chosen = self.number.map(|number| {
            let found = history.iter().find(|row| row.number == number);
            found.with_context(|| {
                format!("{stack} has no deployment {number}; see 'minicloud stack history {stack}'")
            })
        });
        match (chosen.transpose()?, self.format) {
            (Some(chosen), TextOrJson::Json) => print_json(chosen),
            (Some(chosen), TextOrJson::Text) => print_details(chosen),
            (None, TextOrJson::Json) => print_json(&history),
            (None, TextOrJson::Text) => {
                say!(
                    "{}",
                    table(COLUMNS, history.iter().rev().map(cells).collect())
                );
                Ok(())
            }
        }
    }
}

fn cells(row: &DeploymentSummary) -> Vec<String> {
    let commit = row.origin.commit.as_deref().unwrap_or_default();
    let dirty = if commit.ends_with("-dirty") {
        "-dirty"
    } else {
        ""
    };

    let has_changed = |service: &&DeployedService| {
        !matches!(
            service.action,
            None | Some(StepAction::Unchanged | StepAction::Repeated)
        )
    };
    let prefix = format!("{}_", row.stack);
    let changed = row.services.iter().filter(has_changed);
    let changed =
        Vec::from_iter(changed.map(|it| it.name.strip_prefix(&prefix).unwrap_or(&it.name)));
    vec![
        row.number.to_string(),
        ago(row.started_at_ms, milliseconds_now()),
        row.origin.user.clone(),
        command(row),
        format!("{commit:.COMMIT_CHARS$}{dirty}"),
        capitalised(&row.state.to_string()),
        shortened(&changed.join(", "), CHANGED_CHARS_MAX),
    ]
}

fn command(row: &DeploymentSummary) -> String {
    match row.returns_to {
        Some(number) => format!("rollback to {number}"),
        None => row.kind.command().to_owned(),
    }
}

fn print_details(row: &DeploymentSummary) -> anyhow::Result<()> {
    let (origin, failure) = (&row.origin, row.failure.clone().unwrap_or_default());
    let ended = row
        .ended_at_ms
        .filter(|_| row.kind != DeploymentKind::Earlier);
    let took = ended.map(|ended| {
        duration(Duration::from_millis(
            ended.0.saturating_sub(row.started_at_ms.0),
        ))
    });
    let text = |value: &Option<String>| one_line(value.as_deref().unwrap_or_default());
    say!(
        "{}\n",
        facts(&[
            ("Deployment", format!("{} of {}", row.number, row.stack)),
            ("Command", command(row)),
            ("User", origin.user.clone()),
            ("From", origin.from.clone()),
            ("File", text(&origin.file)),
            ("Commit", text(&origin.commit)),
            ("Started", iso_time(row.started_at_ms.0)),
            ("Duration", took.unwrap_or_default()),
            ("Result", capitalised(&row.state.to_string())),
            ("Cause", one_line(&failure.causes.join("; "))),
            ("Not taken back", one_line(&failure.leftovers.join("; "))),
        ])
    );
    say!(
        "{}",
        table(
            SERVICE_COLUMNS,
            row.services.iter().map(service_cells).collect()
        )
    );

    let mut notes = follow::snapshot_advice(row);
    if let Some((task, error)) = &failure.task {
        notes.push(format!("Task {task} failed: {error}"));
        notes.extend(failure.log.iter().map(|line| format!("{task} | {line}")));
    }
    if !notes.is_empty() {
        say!("\n{}", notes.join("\n"));
    }
    Ok(())
}

fn service_cells(service: &DeployedService) -> Vec<String> {
    let change = match (service.action, service.undo) {
        (None, _) => "not reached".to_owned(),
        (Some(action), None) => action.to_string(),
        (Some(action), Some(undo)) => format!("{action}, then {undo}"),
    };
    let image = service.image.as_ref();
    vec![
        service.name.clone(),
        image.map(|image| image.name.clone()).unwrap_or_default(),
        image
            .map(|image| format!("{:.19}", image.digest.to_string()))
            .unwrap_or_default(),
        change,
    ]
}
