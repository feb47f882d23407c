//! The fields of `images` and `image inspect`.
use minicloud_client::types::{ImageDetail, ImageSummary};
use minicloud_core::spec::Labels;
use minicloud_core::time::Timestamp;

use super::values::{decimal_size, or_empty, pairs, time_in_seconds};
use crate::format::render::image::{is_nameless, named_at, split};
use crate::format::render::{iso_time, milliseconds_now};
use crate::format::template::{Column, Field, Object, Record, Row, record};

impl Row for ImageSummary {
    const FIELDS: &'static [Column<Self>] = &[
        // The whole digest, because other commands do not accept a part of it.
        ("ID", "IMAGE ID", |row| Field::text(row.digest)),
        ("Repository", "REPOSITORY", |row| split(row).0.into()),
        ("Tag", "TAG", |row| split(row).1.into()),
        ("Digest", "DIGEST", |row| Field::text(row.digest)),
        ("CreatedSince", "CREATED", |row| {
            named_at(row, milliseconds_now()).into()
        }),
        ("CreatedAt", "CREATED AT", |row| {
            time_in_seconds(Timestamp(row.named_at_ms.unwrap_or(0)))
        }),
        ("Size", "SIZE", |row| decimal_size(row.size).into()),
    ];
}

impl Object for ImageDetail {
    fn record(&self) -> Record {
        let (image, defaults) = (&self.summary, &self.defaults);
        let (repository, tag) = split(image);
        let name = (!is_nameless(image)).then(|| format!("{repository}:{tag}"));
        let manifest = self.manifest.as_ref().filter(|_| name.is_some());
        let manifest = manifest.map(|digest| format!("{repository}@{digest}"));
        let ports = defaults.ports.iter().map(|port| format!("{port}/tcp"));
        let imports = self.imports.as_ref().map(|imports| &imports.all);

        record! {
            "ID" as "Id" => Field::text(image.digest),
            "RepoTags" => Field::list(name),
            "RepoDigests" => Field::list(manifest),
            "Created" => or_empty(image.named_at_ms.map(iso_time)),
            "Size" => image.size,
            "Os" => "wasip2",
            "Architecture" => "wasm",
            "Config" => record! {
                "Cmd" => Field::list(&defaults.args),
                "Env" => Field::list(pairs(&defaults.env)),
                "ExposedPorts" => set(ports),
                "Volumes" => set(defaults.volumes.iter().cloned()),
                "Labels" => &Labels::new(),
            },
            "Imports" => imports.map(Field::list),
        }
    }
}

/// Docker has sets as maps with empty values.
fn set(keys: impl Iterator<Item = String>) -> Field {
    Field::Map(keys.map(|key| (key, Record::default().into())).collect())
}
