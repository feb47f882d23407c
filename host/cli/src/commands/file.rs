//! `secret` and `config`: small files that the cluster keeps for tasks. Both have the same
//! subcommands, but only a config shows its content.
use std::path::PathBuf;

use anyhow::bail;
use clap::{Args, Subcommand};
use minicloud_client::Client;
use minicloud_client::types::{Base64, CreateFile, FileDetail, FileSummary, UpdateFile};
use minicloud_core::spec::FileKind;
use minicloud_core::units::format_size;

use crate::flags::names::Rm;
use crate::flags::parse::{self, KeyValue};
use crate::format::inspect::{Inspect, labels};
use crate::format::list::{ListFlags, Listed};
use crate::format::render::{ago, facts, milliseconds_now};
use crate::input::content;
use crate::terminal::output::{say, warn};

#[derive(Subcommand)]
pub(super) enum Secret {
    /// Create a secret from a file, or from standard input with '-'; it is stored encrypted, and
    /// only tasks can read it
    #[command(after_help = "Examples:
  minicloud secret create password ./password.txt
  openssl rand -hex 20 | minicloud secret create password -
  minicloud service create --name db --secret password ./db.wasm

The tasks of db can read the secret at /run/secrets/password.")]
    Create(Create),
    /// Show detailed information on one or more secrets, but not their content
    Inspect(Inspect),
    /// List secrets
    #[command(alias = "list")]
    Ls(Ls),
    /// Remove one or more secrets; no service may use them
    #[command(alias = "remove")]
    Rm(Rm),
    /// Update the labels of a secret; its content cannot change
    Update(Update),
}

#[derive(Subcommand)]
pub(super) enum Config {
    /// Create a config from a file, or from standard input with '-'
    #[command(after_help = "Examples:
  minicloud config create settings ./settings.toml
  minicloud service create --name web \\
    --config source=settings,target=/etc/web.toml ./web.wasm")]
    Create(Create),
    /// Show detailed information on one or more configs, with their content
    Inspect(Inspect),
    /// List configs
    #[command(alias = "list")]
    Ls(Ls),
    /// Remove one or more configs; no service may use them
    #[command(alias = "remove")]
    Rm(Rm),
    /// Update the labels of a config; its content cannot change
    Update(Update),
}

#[derive(Args, Debug)]
pub(super) struct Create {
    /// Add a label
    #[arg(short, long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label: Vec<KeyValue>,
    /// Name
    name: String,
    /// File with the content; '-' reads standard input
    #[arg(value_name = "FILE|-")]
    file: PathBuf,
}

#[derive(Args, Debug)]
pub(super) struct Ls {
    #[command(flatten)]
    listing: ListFlags,
}

#[derive(Args, Debug)]
pub(super) struct Update {
    /// Add or update a label
    #[arg(long, value_name = "KEY=VALUE", value_parser = parse::key_value)]
    label_add: Vec<KeyValue>,
    /// Remove a label
    #[arg(long, value_name = "KEY")]
    label_rm: Vec<String>,
    /// Name or ID
    name: String,
}

impl Secret {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let kind = FileKind::Secret;
        match self {
            Secret::Create(create) => create.run(client, kind).await,
            Secret::Inspect(inspect) => {
                inspect
                    .run(async |name| client.file(kind, name).await, pretty)
                    .await
            }
            Secret::Ls(ls) => ls.listing.print(client.files(kind).await?),
            Secret::Rm(rm) => {
                rm.run(async |name| client.remove_file(kind, name).await)
                    .await
            }
            Secret::Update(update) => update.run(client, kind).await,
        }
    }
}

impl Config {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let kind = FileKind::Config;
        match self {
            Config::Create(create) => create.run(client, kind).await,
            Config::Inspect(inspect) => {
                inspect
                    .run(async |name| client.file(kind, name).await, pretty)
                    .await
            }
            Config::Ls(ls) => ls.listing.print(client.files(kind).await?),
            Config::Rm(rm) => {
                rm.run(async |name| client.remove_file(kind, name).await)
                    .await
            }
            Config::Update(update) => update.run(client, kind).await,
        }
    }
}

impl Create {
    async fn run(self, client: &Client, kind: FileKind) -> anyhow::Result<()> {
        let data = Base64(content::read(kind, &self.name, &self.file)?);
        let labels = self
            .label
            .into_iter()
            .map(|label| (label.key, label.value))
            .collect();

        let created = client
            .create_file(
                kind,
                &CreateFile {
                    name: self.name,
                    labels,
                    data,
                },
            )
            .await?;
        warn(&created.warnings);
        say!("{}", created.id);
        Ok(())
    }
}

impl Update {
    async fn run(self, client: &Client, kind: FileKind) -> anyhow::Result<()> {
        let labels_add = self
            .label_add
            .into_iter()
            .map(|label| (label.key, label.value))
            .collect();
        let change = UpdateFile {
            labels_add,
            labels_rm: self.label_rm,
        };

        if change == UpdateFile::default() {
            bail!(
                "nothing to update: use --label-add or --label-rm; to change the content, create a new {kind} and update the services to use it"
            );
        }

        let updated = client.update_file(kind, &self.name, &change).await?;
        warn(&updated.warnings);
        say!("{}", self.name);
        Ok(())
    }
}

fn pretty(file: &FileDetail, now_ms: u64) -> String {
    let summary = &file.summary;
    let mut text = facts(&[
        ("ID", summary.id.to_string()),
        ("Name", summary.name.clone()),
        ("Labels", labels(&summary.labels)),
        ("Size", format_size(summary.size_bytes)),
        ("Services", file.services.join(", ")),
        ("Created", ago(summary.created_at_ms, now_ms)),
        ("Updated", ago(summary.updated_at_ms, now_ms)),
    ]);

    if let Some(data) = &file.data {
        text += &format!(
            "\nData:\n{}",
            String::from_utf8_lossy(&data.0).trim_end_matches('\n')
        );
    }
    text
}

impl Listed for FileSummary {
    const COLUMNS: &'static [&'static str] = &["ID", "NAME", "SIZE", "CREATED", "UPDATED"];
    const FILTERS: &'static [&'static str] = &["id", "name", "label"];

    fn cells(&self) -> Vec<String> {
        let now_ms = milliseconds_now();
        let age = |at| ago(at, now_ms);
        vec![
            self.id.to_string(),
            self.name.clone(),
            format_size(self.size_bytes),
            age(self.created_at_ms),
            age(self.updated_at_ms),
        ]
    }

    fn handle(&self) -> String {
        self.id.to_string()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "id" => self.id.to_string().starts_with(value),
            "name" => self.name.contains(value),
            _ => match value.split_once('=') {
                Some((key, value)) => self.labels.get(key).is_some_and(|label| label == value),
                None => self.labels.contains_key(value),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detail(data: Option<&str>) -> FileDetail {
        let mut detail: FileDetail = serde_json::from_value(serde_json::json!({
            "id": "000000000001", "name": "settings", "labels": {"stage": "two"}, "size_bytes": 14,
            "created_at_ms": 10_000, "updated_at_ms": 90_000, "services": ["web"],
        }))
        .unwrap();
        detail.data = data.map(|text| Base64(text.into()));
        detail
    }

    #[test]
    fn a_config_shows_its_content_and_a_secret_does_not() {
        let secret = "\
ID:        000000000001
Name:      settings
Labels:    stage=two
Size:      14 B
Services:  web
Created:   about a minute ago
Updated:   10 seconds ago";
        assert_eq!(pretty(&detail(None), 100_000), secret);
        assert_eq!(
            pretty(&detail(Some("colour = blue\n")), 100_000),
            format!("{secret}\nData:\ncolour = blue")
        );
    }

    #[test]
    fn the_label_filter_takes_a_key_with_or_without_a_value() {
        let summary = detail(None).summary;
        assert!(
            summary.fits("label", "stage")
                && summary.fits("label", "stage=two")
                && summary.fits("name", "sett")
        );
        assert!(!summary.fits("label", "stage=one") && !summary.fits("label", "two"));
    }
}
