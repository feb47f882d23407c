//! The shared parts of `inspect` commands. They print the objects as a JSON array, with
//! `--pretty` as lines for people, or through a template.
use clap::Args;
use minicloud_client::ClientError;
use minicloud_core::spec::Labels;
use serde::Serialize;

use super::choice::Format;
use super::render::{milliseconds_now, print_json};
use super::template::Object;
use crate::flags::names::each;
use crate::terminal::output::say;

/// The arguments of `inspect NAME…` for objects that have a name.
#[derive(Args, Debug)]
pub(crate) struct Inspect {
    #[command(flatten)]
    inspecting: InspectFlags,
    /// Names or IDs
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
}

impl Inspect {
    /// Prints the objects. `pretty` also gets the current time, in milliseconds since the Unix
    /// epoch.
    pub(crate) async fn run<T: Serialize + Object>(
        &self,
        get: impl AsyncFn(&str) -> Result<T, ClientError>,
        pretty: impl Fn(&T, u64) -> String,
    ) -> anyhow::Result<()> {
        let now_ms = milliseconds_now();
        self.inspecting
            .run(
                &self.names,
                async |name| Ok(get(name).await?),
                |object| pretty(object, now_ms),
            )
            .await
    }
}

#[derive(Args, Debug)]
pub(crate) struct InspectFlags {
    /// Print in a format that is easy to read, like --format table
    #[arg(long, conflicts_with = "format")]
    pretty: bool,
    /// Output format: json for an array with one object for each name, table, or a Go template such
    /// as '{{json .}}'
    #[arg(short, long, default_value = "json", hide_possible_values = true)]
    format: Format,
}

impl InspectFlags {
    pub(crate) fn has_template(&self) -> bool {
        self.format.is_template()
    }

    pub(crate) async fn run<T: Serialize + Object>(
        &self,
        names: &[String],
        get: impl AsyncFn(&str) -> anyhow::Result<T>,
        pretty: impl Fn(&T) -> String,
    ) -> anyhow::Result<()> {
        let mut found = Vec::new();
        let outcome = each(names, async |name| {
            found.push(get(name).await?);
            Ok(())
        })
        .await;

        self.print(&found, pretty)?;
        outcome
    }

    pub(crate) fn print<T: Serialize + Object>(
        &self,
        objects: &[T],
        pretty: impl Fn(&T) -> String,
    ) -> anyhow::Result<()> {
        match &self.format {
            Format::Template(template) => return template.print_objects(objects),
            Format::Json if !self.pretty => return print_json(&objects),
            Format::Json | Format::Table => {}
        }

        for (position, object) in objects.iter().enumerate() {
            let separator = if position == 0 { "" } else { "\n" };
            say!("{separator}{}", pretty(object));
        }
        Ok(())
    }
}

/// Labels on one line, such as `disk=ssd, rack`.
pub(crate) fn labels(labels: &Labels) -> String {
    let mut texts = Vec::new();
    for (key, value) in labels {
        texts.push(if value.is_empty() {
            key.clone()
        } else {
            format!("{key}={value}")
        });
    }
    texts.join(", ")
}
