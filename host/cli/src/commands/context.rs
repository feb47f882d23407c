//! `context`: manages the clusters that the user is logged in to.
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use clap::{Args, Subcommand};
use minicloud_core::text;
use serde::Serialize;

use crate::flags::names::each;
use crate::format::inspect::InspectFlags;
use crate::format::list::{ListFlags, Listed};
use crate::format::render::facts;
use crate::format::template::{Column, Field, Object, Record, Row, record};
use crate::remote::context::{self, CONTEXT_BYTES_MAX, Contexts, LOCAL};
use crate::runtime::block_on;
use crate::terminal::output::say;

#[derive(Subcommand)]
pub(super) enum Context {
    /// Print a context with its private key, for example for the secrets of a CI system
    Export(Name),
    /// Store a context that 'context export' has printed
    Import(Import),
    /// Show detailed information on one or more contexts
    Inspect(Inspect),
    /// List contexts
    #[command(alias = "list")]
    Ls(ListFlags),
    /// Remove one or more contexts, with their keys
    #[command(alias = "remove")]
    Rm(Rm),
    /// Print the name of the current context
    Show,
    /// Set the current context; 'default' is the node on this machine
    Use(Name),
}

#[derive(Args)]
pub(super) struct Name {
    /// Name of the context
    name: String,
}

#[derive(Args)]
pub(super) struct Import {
    /// Name of the new context
    name: String,
    /// File with the context; '-' is standard input
    file: PathBuf,
}

#[derive(Args)]
pub(super) struct Inspect {
    #[command(flatten)]
    flags: InspectFlags,
    /// Names of the contexts [default: the current one]
    #[arg(value_name = "NAME")]
    names: Vec<String>,
}

#[derive(Args)]
pub(super) struct Rm {
    /// Remove a context even if it is the current one
    #[arg(short, long)]
    force: bool,
    /// Names of the contexts
    #[arg(required = true, value_name = "NAME")]
    names: Vec<String>,
}

/// A context without its key.
#[derive(Default, Serialize)]
struct Shown {
    name: String,
    current: bool,
    user: String,
    address: String,
    cluster_id: String,
    managers: Vec<SocketAddr>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    public_addresses: Vec<String>,
}

impl Context {
    /// `flag` is the value of `--context`.
    pub(super) fn run(self, flag: Option<String>) -> anyhow::Result<()> {
        let contexts = Contexts::of_user()?;
        let current = match (flag.or_else(context::from_env), &self) {
            (Some(name), _) => name,
            // These do not need it, and so work while its file is damaged.
            (None, Context::Use(_) | Context::Rm(_)) => LOCAL.to_owned(),
            (None, Context::Ls(_)) => contexts.current().unwrap_or_else(|error| {
                eprintln!("warning: {error}");
                String::new()
            }),
            (None, _) => contexts.current()?,
        };
        let show = |name: &str| shown(&contexts, name, &current);

        match self {
            Context::Export(Name { name }) => {
                say!("{}", serde_json::to_string(&contexts.load(&name)?)?)
            }
            Context::Import(import) => import.run(&contexts)?,
            Context::Inspect(Inspect { flags, mut names }) => {
                names.extend(names.is_empty().then(|| current.clone()));
                block_on(flags.run(&names, async |name| show(name), pretty))?;
            }
            Context::Ls(listing) => {
                let names = [LOCAL.to_owned()].into_iter().chain(contexts.names());
                let rows = names.filter_map(|name| {
                    show(&name)
                        .inspect_err(|error| eprintln!("warning: {error}"))
                        .ok()
                });
                listing.print(rows.collect())?;
            }
            Context::Rm(rm) => block_on(rm.run(&contexts))?,
            Context::Show => say!("{current}"),
            Context::Use(Name { name }) => {
                show(&name)?;
                contexts.set_current(&name)?;
                say!("{name}");
                context::warn_if_overridden();
            }
        }
        Ok(())
    }
}

impl Import {
    fn run(self, contexts: &Contexts) -> anyhow::Result<()> {
        let name = &self.name;
        if contexts.exists(name) {
            bail!("context {name} already exists; remove it with 'minicloud context rm {name}'");
        }

        let text = if self.file == Path::new("-") {
            text::read(std::io::stdin(), CONTEXT_BYTES_MAX)
        } else {
            std::fs::File::open(&self.file).and_then(|file| text::read(file, CONTEXT_BYTES_MAX))
        };
        let text = text.with_context(|| format!("cannot read {}", self.file.display()))?;
        let context = context::Context::parse(&text).map_err(|error| {
            anyhow::anyhow!("{error}; use the output of 'minicloud context export'")
        })?;

        contexts.store(name, &context)?;
        say!("{name}");
        Ok(())
    }
}

impl Rm {
    async fn run(self, contexts: &Contexts) -> anyhow::Result<()> {
        each(&self.names, async |name| {
            if name != LOCAL && contexts.current().is_ok_and(|current| current == name) && !self.force {
                bail!("context {name} is the current one; choose another with 'minicloud context use', or add --force");
            }
            contexts.remove(name)?;
            say!("{name}");
            Ok(())
        })
        .await
    }
}

fn shown(contexts: &Contexts, name: &str, current: &str) -> anyhow::Result<Shown> {
    let mut shown = Shown {
        name: name.to_owned(),
        current: name == current,
        address: "this machine".to_owned(),
        ..Shown::default()
    };
    if name != LOCAL {
        let context = contexts.load(name)?;
        (shown.user, shown.address) = (context.user, context.address);
        (shown.cluster_id, shown.managers) = (context.cluster_id.to_string(), context.managers);
        shown.public_addresses = context.public_addresses;
    }
    Ok(shown)
}

fn pretty(context: &Shown) -> String {
    facts(&[
        ("Name", context.name.clone()),
        ("User", context.user.clone()),
        ("Address", context.address.clone()),
        ("Cluster", context.cluster_id.clone()),
        ("Managers", managers(context)),
    ])
}

fn managers(context: &Shown) -> String {
    Vec::from_iter(context.managers.iter().map(ToString::to_string)).join(", ")
}

impl Listed for Shown {
    const COLUMNS: &'static [&'static str] = &["NAME", "USER", "ADDRESS"];
    const FILTERS: &'static [&'static str] = &["name"];

    fn cells(&self) -> Vec<String> {
        let mark = if self.current { " *" } else { "" };
        vec![
            format!("{}{mark}", self.name),
            self.user.clone(),
            self.address.clone(),
        ]
    }

    fn handle(&self) -> String {
        self.name.clone()
    }

    fn fits(&self, _: &str, value: &str) -> bool {
        self.name.contains(value)
    }
}

impl Row for Shown {
    const FIELDS: &'static [Column<Self>] = &[
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Current", "CURRENT", |row| Field::text(row.current)),
        ("User", "USER", |row| Field::text(&row.user)),
        ("Address", "ADDRESS", |row| Field::text(&row.address)),
    ];
}

impl Object for Shown {
    fn record(&self) -> Record {
        record! {
            "Name" => &self.name,
            "User" => &self.user,
            "Address" => &self.address,
            "ClusterID" => &self.cluster_id,
            "Managers" => &managers(self),
        }
    }
}
