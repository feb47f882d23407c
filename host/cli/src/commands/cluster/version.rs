//! `version`: shows the versions of this program and of the node.
use clap::Args;
use minicloud_client::types::Version;
use serde::Serialize;

use crate::format::choice::{FORMAT_HELP, Format};
use crate::format::fields::values::go_architecture;
use crate::format::render::{facts, print_json};
use crate::format::template::{Field, Object, Record, record};
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::runtime::block_on;
use crate::terminal::output::say;

/// The version in the paths that the client requests, such as `/v1/info`.
const API_VERSION: &str = "1";

#[derive(Args, Debug)]
pub(crate) struct ShowVersion {
    #[arg(short, long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
}

#[derive(Serialize)]
struct Versions {
    /// Version of this program.
    client: String,
    /// Versions of the node. `None` if no node runs.
    node: Option<Version>,
}

impl Object for Versions {
    fn record(&self) -> Record {
        let server = self.node.as_ref().map(|node| {
            record! {
                "Version" => &node.version,
                "APIVersion" as "ApiVersion" => &node.api_version,
                "Os" => &node.os,
                "Arch" => go_architecture(&node.arch),
            }
        });

        record! {
            "Client" => record! {
                "Version" => &self.client,
                "APIVersion" as "ApiVersion" => API_VERSION,
                "Os" => std::env::consts::OS,
                "Arch" => go_architecture(std::env::consts::ARCH),
            },
            "Server" => server.map_or(Field::Unknown("no node is running"), Field::Record),
        }
    }
}

impl ShowVersion {
    /// Prints the versions. This works without a node, too.
    pub(crate) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let node = block_on(async {
            Ok::<_, anyhow::Error>(connect::client(choice).await?.version().await?)
        });
        // A machine without a node is normal, but a context that fails is not.
        let (node, error) = match node {
            Ok(node) => (Some(node), None),
            Err(error) => (None, crate::remote::chosen().map(|_| error)),
        };

        let versions = Versions {
            client: env!("CARGO_PKG_VERSION").to_owned(),
            node,
        };

        match &self.format {
            Format::Template(template) => template.print_objects(&[versions])?,
            Format::Json => print_json(&versions)?,
            Format::Table => say!("{}", text(&versions)),
        }
        error.map_or(Ok(()), Err)
    }
}

fn text(versions: &Versions) -> String {
    let platform = format!("{} {}", std::env::consts::OS, std::env::consts::ARCH);
    let node = match &versions.node {
        Some(node) => format!(
            "{}, API {} ({} {})",
            node.version, node.api_version, node.os, node.arch
        ),
        None if crate::remote::chosen().is_some() => "unknown".to_owned(),
        None => "not running".to_owned(),
    };

    facts(&[
        ("Client", format!("{} ({platform})", versions.client)),
        ("Node", node),
    ])
}
