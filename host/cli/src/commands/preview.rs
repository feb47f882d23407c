//! `preview`: lists, changes and removes previews. `deploy --preview` creates them.

mod allow;

use std::time::Duration;

use anyhow::{Context, bail};
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{ErrorKind, PreviewQuery, PreviewSummary, UpdatePreview};
use minicloud_core::deployment::DeploymentState;
use minicloud_core::preview::PreviewState;

use crate::flags::names::each;
use crate::flags::parse;
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{capitalised, duration, iso_time, milliseconds_now};
use crate::format::template::{Column, Field, Row};
use crate::project::deployment::persist;
use crate::project::preview::next;
use crate::terminal::interrupt::{Interrupted, interrupted};
use crate::terminal::output::say;

#[derive(Subcommand)]
pub(super) enum Preview {
    /// Show or change what the previews of a stack may do
    Allow(allow::Allow),
    /// List previews
    #[command(alias = "list")]
    Ls(Ls),
    /// Remove one or more previews, and purge their data
    #[command(alias = "remove")]
    Rm(Rm),
    /// Change the expiry of a preview or replace its link, and print the link
    Update(Update),
}

#[derive(Args)]
pub(super) struct Ls {
    #[command(flatten)]
    listing: ListFlags,
    /// Show only the previews of this stack
    stack: Option<String>,
}

#[derive(Args)]
pub(super) struct Rm {
    /// Succeed if a preview does not exist
    #[arg(short, long)]
    force: bool,
    /// Full names, such as shop-pr-42
    #[arg(required = true, value_name = "PREVIEW")]
    names: Vec<String>,
}

#[derive(Args)]
pub(super) struct Update {
    /// Remove the preview this long from now, or from its next deployment
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    expires: Option<u64>,
    /// Replace the link; those who have used the old one lose their access
    #[arg(long)]
    new_link: bool,
    /// Full name, such as shop-pr-42
    #[arg(value_name = "PREVIEW")]
    name: String,
}

impl Preview {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Preview::Allow(allow) => allow.run(client).await,
            Preview::Ls(ls) => {
                let query = PreviewQuery {
                    stack: ls.stack,
                    ..PreviewQuery::default()
                };
                ls.listing.print(client.previews(&query).await?)
            }
            Preview::Rm(rm) => tokio::select! {
                removed = each(&rm.names, async |name| rm.remove(client, name).await) => removed,
                () = interrupted() => Err(Interrupted::preview().into()),
            },
            Preview::Update(update) => {
                let preview = find(client, &update.name)
                    .await?
                    .with_context(|| no_such(&update.name))?;

                let change = UpdatePreview {
                    expires_in_ms: update.expires,
                    new_link: update.new_link,
                };
                let changed = client
                    .update_preview(&preview.origin, &preview.name, &change)
                    .await?;
                say!("{}", changed.link.unwrap_or(changed.stack));
                Ok(())
            }
        }
    }
}

impl Rm {
    async fn remove(&self, client: &Client, name: &str) -> anyhow::Result<()> {
        let Some(preview) = find(client, name).await? else {
            return if self.force {
                Ok(())
            } else {
                Err(anyhow::anyhow!(no_such(name)))
            };
        };
        match persist(async || client.remove_preview(&preview.origin, &preview.name).await).await {
            Err(error) if error.kind() != Some(ErrorKind::NotFound) => return Err(error.into()),
            _ => {}
        }

        let mut last = Some(preview);
        while let Some(preview) = last {
            last = next(client, &preview)
                .await
                .context("the cluster completes the removal; see 'minicloud preview ls'")?;
        }
        say!("{name}");
        Ok(())
    }
}

async fn find(client: &Client, name: &str) -> anyhow::Result<Option<PreviewSummary>> {
    let all = persist(async || client.previews(&PreviewQuery::default()).await).await?;
    let exact = all.iter().find(|preview| preview.stack == name);
    if let (None, Some(meant)) = (exact, all.iter().find(|preview| preview.name == name)) {
        bail!(
            "no such preview: {name}; use its full name, such as {}",
            meant.stack
        );
    }
    Ok(exact.cloned())
}

fn no_such(name: &str) -> String {
    format!("no such preview: {name}; see 'minicloud preview ls'")
}

fn state(row: &PreviewSummary) -> String {
    capitalised(&match (row.state, row.result) {
        (PreviewState::Open, Some(DeploymentState::Running | DeploymentState::TakingBack)) => {
            "deploying".to_owned()
        }
        (PreviewState::Open, Some(DeploymentState::TakenBack | DeploymentState::Failed)) => {
            "failed".to_owned()
        }
        (state, _) => state.to_string(),
    })
}

fn data(row: &PreviewSummary) -> &'static str {
    match (
        row.has_data && row.state != PreviewState::Closed,
        row.is_scrubbed,
    ) {
        (false, _) => "none",
        (true, false) => "cloned",
        (true, true) => "scrubbed",
    }
}

fn url(row: &PreviewSummary) -> String {
    row.addresses
        .first()
        .map(|address| address.url.clone())
        .unwrap_or_default()
}

impl Listed for PreviewSummary {
    const COLUMNS: &'static [&'static str] =
        &["NAME", "STATE", "DATA", "USER", "EXPIRES IN", "URL"];
    const FILTERS: &'static [&'static str] = &["name", "state"];

    fn cells(&self) -> Vec<String> {
        let left = Duration::from_millis(self.expires_at_ms.0.saturating_sub(milliseconds_now()));
        vec![
            self.stack.clone(),
            state(self),
            data(self).to_owned(),
            self.user.clone(),
            duration(left),
            url(self),
        ]
    }

    fn handle(&self) -> String {
        self.stack.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "name" => self.stack.contains(value),
            _ => state(self).eq_ignore_ascii_case(value),
        }
    }
}

impl Row for PreviewSummary {
    const FIELDS: &'static [Column<Self>] = &[
        ("Name", "NAME", |row| Field::text(&row.stack)),
        ("State", "STATE", |row| Field::text(state(row))),
        ("Data", "DATA", |row| Field::text(data(row))),
        ("User", "USER", |row| Field::text(&row.user)),
        ("Expires", "EXPIRES", |row| {
            Field::text(iso_time(row.expires_at_ms.0))
        }),
        ("URL", "URL", |row| Field::text(url(row))),
        ("Link", "LINK", |row| {
            Field::text(row.link.clone().unwrap_or_default())
        }),
    ];
}
