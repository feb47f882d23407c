//! `volume files`: lists the files in a volume.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{ListFiles, VolumeFile};
use minicloud_core::units::format_size;

use crate::format::list::{ListFlags, Listed};
use crate::format::render::{ago, iso_time, milliseconds_now, one_line};
use crate::format::template::{Column, Field, Row};

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud volume files data
  minicloud volume files -r data@before-migration uploads")]
pub(crate) struct Files {
    /// Also list the content of folders
    #[arg(short, long)]
    recursive: bool,
    #[command(flatten)]
    listing: ListFlags,
    /// Volume or snapshot
    volume: String,
    /// File or folder in it [default: its top]
    path: Option<String>,
}

impl Files {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let (volume, path) = match (self.volume.split_once(':'), &self.path) {
            (Some(both), None) => both,
            (_, path) => (self.volume.as_str(), path.as_deref().unwrap_or_default()),
        };
        let mut query = ListFiles::default();
        (query.path, query.depth) = (path.to_owned(), self.recursive.then_some(u32::MAX));
        self.listing
            .print(client.volume_files(volume, &query).await?)
    }
}

impl Listed for VolumeFile {
    const COLUMNS: &'static [&'static str] = &["PATH", "SIZE", "MODIFIED"];
    const FILTERS: &'static [&'static str] = &["name", "type"];

    fn cells(&self) -> Vec<String> {
        let (path, size) = match (self.kind.as_str(), &self.target) {
            ("folder", _) => (format!("{}/", self.path), String::new()),
            (_, Some(target)) => (format!("{} -> {target}", self.path), String::new()),
            (_, None) => (self.path.clone(), format_size(self.size_bytes)),
        };
        vec![
            one_line(&path),
            size,
            ago(self.modified_at_ms, milliseconds_now()),
        ]
    }

    fn handle(&self) -> String {
        self.path.clone()
    }

    fn fits(&self, key: &str, value: &str) -> bool {
        match key {
            "name" => self.path.contains(value),
            _ => self.kind == value,
        }
    }
}

impl Row for VolumeFile {
    const FIELDS: &'static [Column<Self>] = &[
        ("Path", "PATH", |row| Field::text(&row.path)),
        ("Type", "TYPE", |row| Field::text(&row.kind)),
        ("Size", "SIZE", |row| Field::text(row.size_bytes)),
        ("ModifiedAt", "MODIFIED AT", |row| {
            Field::text(iso_time(row.modified_at_ms.0))
        }),
        ("Target", "TARGET", |row| {
            Field::text(row.target.as_deref().unwrap_or_default())
        }),
    ];
}
