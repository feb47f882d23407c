//! `sql`: a prompt for the database of a service, which also runs files, and imports and exports it.
mod database;
mod file;
mod rows;
mod session;
mod statements;
mod transfer;

use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use anyhow::{Context, anyhow, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_node_base::text_file;

use crate::local_node::connect;
use crate::local_node::data_dir::{Choice, process_lives, project_folder};
use crate::project::load::ProjectArgs;
use crate::runtime::block_on;
use crate::terminal::output::print_error;
use crate::terminal::prompt::{Prompt, Typed};
use database::Database;
use rows::{Format, Shape};
use session::Session;

const TABLES: &str = "SELECT name FROM sqlite_schema WHERE type IN ('table', 'view') \
    AND name NOT LIKE 'sqlite\\_%' ESCAPE '\\' ORDER BY name";
const SCHEMA: &str = "SELECT sql FROM sqlite_schema WHERE sql IS NOT NULL";

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud sql shop_db
  minicloud sql db 'SELECT count(*) FROM notes'
  minicloud sql db -f seed.sql
  minicloud sql db --export notes.db

In the directory of a compose file, the name of the service in that file is enough.")]
pub(super) struct Sql {
    /// Run the statements of this file, until one fails; '-' is standard input
    #[arg(short, long, value_name = "FILE", group = "work")]
    file: Option<PathBuf>,
    /// Write the database, as it is at one instant, to an ordinary SQLite file
    #[arg(long, value_name = "FILE", group = "work")]
    export: Option<PathBuf>,
    /// Replace the whole database with this SQLite file
    #[arg(long, value_name = "FILE", group = "work")]
    import: Option<PathBuf>,
    /// Refuse statements that change the database
    #[arg(long, conflicts_with = "import")]
    read_only: bool,
    /// How to print rows
    #[arg(long, value_enum, default_value = "table")]
    format: Format,
    /// Read the token of the database from this file [env: DATABASE_TOKEN has the token itself]
    #[arg(long, value_name = "FILE")]
    token_file: Option<PathBuf>,
    /// Service with the image sqlite
    service: String,
    /// Statements to run [default: a prompt, or standard input]
    #[arg(value_name = "SQL", group = "work")]
    sql: Option<String>,
}

impl Sql {
    pub(super) fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let token = match &self.token_file {
            Some(path) => Some(text_file::read(path).with_context(|| path.display().to_string())?),
            None => std::env::var("DATABASE_TOKEN").ok(),
        };
        let client = block_on(connect::client(choice))?;
        let service = block_on(find(&client, choice, &self.service))?;
        let database = Database::new(client, service, token.as_deref())?;

        if let Some(path) = &self.export {
            return block_on(transfer::export(&database, path));
        }
        if let Some(path) = &self.import {
            return block_on(transfer::import(&database, path));
        }

        let mut session = Session::new(&database);
        session.is_read_only = self.read_only;
        let shape = Shape::Rows(self.format);
        let result = match (&self.sql, self.file.as_deref()) {
            (Some(sql), _) => run_text(&mut session, sql, shape),
            (None, None) if io::stdin().is_terminal() => {
                prompt(&mut session, &database.service, shape)
            }
            (None, file) => run_file(&mut session, file.unwrap_or(Path::new("-")), shape),
        };

        let was_open = session.is_in_transaction();
        block_on(session.close()).ok();
        if was_open && result.is_ok() {
            bail!("the last transaction was rolled back, because it has no COMMIT");
        }
        result
    }
}

/// Returns the name of the service in the cluster. Guessing could send an import to the wrong database.
async fn find(client: &Client, choice: &Choice, name: &str) -> anyhow::Result<String> {
    let exact = match client.service(name).await {
        // The node also accepts the start of an id, and `db` can be one.
        Ok(found) if found.summary.name != name && found.summary.id.to_string() != name => Err(
            anyhow!("no such service: {name}; see 'minicloud service ls'"),
        ),
        found => found.map(|found| found.summary.name).map_err(Into::into),
    };
    let Ok(project) = ProjectArgs::default().name() else {
        return exact;
    };

    let own = project_folder(&project)?;
    if !choice.is_given() && !client.is_remote() && own != client.data_dir() && process_lives(&own)
    {
        let (own, cluster) = (own.display(), client.data_dir().display());
        bail!(
            "project {project} also has a node of its own; choose with --data-dir: {own} or {cluster}"
        );
    }

    match (exact, client.service(&format!("{project}_{name}")).await) {
        (Ok(exact), Ok(of_project)) => bail!(
            "both {exact} and {} exist; use the latter name, or leave the directory of the project",
            of_project.summary.name
        ),
        (Err(_), Ok(of_project)) => Ok(of_project.summary.name),
        (exact, Err(_)) => exact,
    }
}

fn run_file(session: &mut Session, path: &Path, shape: Shape) -> anyhow::Result<()> {
    let (name, text) = file::read_sql(path)?;
    run_text(session, &text, shape).context(name)
}

/// Runs statements, or one of the commands that users know from `sqlite3`.
fn run_text(session: &mut Session, text: &str, shape: Shape) -> anyhow::Result<()> {
    match text.trim().trim_end_matches(';') {
        ".tables" => block_on(session.run(TABLES, shape)),
        ".schema" => block_on(session.run(SCHEMA, Shape::Statements)),
        _ => block_on(session.run(text, shape)),
    }
}

fn prompt(session: &mut Session, service: &str, shape: Shape) -> anyhow::Result<()> {
    eprintln!("End each statement with a semicolon. Also: .tables, .schema, .quit");
    let (mut prompt, mut typed) = (Prompt::new()?, String::new());

    loop {
        let name = if typed.is_empty() { service } else { "..." };
        let mark = if session.is_in_transaction() { "*" } else { "" };
        let line = match prompt.read(&format!("{name}{mark}> "))? {
            Typed::Line(line) => line,
            Typed::End => return Ok(()),
            Typed::Cancelled => {
                typed.clear();
                continue;
            }
        };

        let result = match line.trim() {
            ".quit" | ".exit" if typed.is_empty() => return Ok(()),
            other if typed.is_empty() && other.starts_with('.') => run_text(session, other, shape),
            _ => {
                typed = typed + &line + "\n";
                if !statements::is_complete(&typed) {
                    continue;
                }
                prompt.remember(typed.trim());
                block_on(session.run(&std::mem::take(&mut typed), shape))
            }
        };
        if let Err(error) = result {
            print_error(&error);
        }
    }
}
