//! What the developer of an application notices: the templates, their database, and the loop of edit and reload.
pub(crate) mod commits;
pub(crate) mod frameworks;
pub(crate) mod go;
pub(crate) mod node_js;
pub(crate) mod previews;
pub(crate) mod reload;
pub(crate) mod sql;
pub(crate) mod stack;
pub(crate) mod takeover;
pub(crate) mod upload;
pub(crate) mod wake;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::ensure;

use crate::cluster::{Cluster, quote};

/// The servers take turns this often.
const ROUNDS: usize = 5;
/// The published port of the database.
pub(crate) const DATABASE_PORT: u16 = 8100;
pub(crate) const DATABASE_VOLUME: &str = "data";

const TEXTS: &str = "VALUES ('milk'), ('bread'), ('tea')";
/// What the templates need in their environment.
const VARIABLES: &str = "-e DATABASE_URL=http://db -e SECRET_KEY=benchmark -e 'ALLOWED_HOSTS=*' -e PORT=80 -e NODE_ENV=production";

/// Creates a project with the name `shop`.
fn new_project(cluster: &Cluster, template: &str) -> anyhow::Result<PathBuf> {
    let project = cluster.folder().join("shop");
    cluster.nodes[0].ok(&format!("new {template} {}", quote(&project)?))?;
    Ok(project)
}

/// Starts the service `db` on the network `back`, and runs these statements.
pub(crate) fn start_database(cluster: &Cluster, statements: &str) -> anyhow::Result<()> {
    let node = &cluster.nodes[0];
    node.ok("network create --attachable back")?;
    node.ok(&format!(
        "service create --name db --network back -p {DATABASE_PORT}:80 -e SQLITE_PUBLIC=1 \
         --mount source={DATABASE_VOLUME},target=/data sqlite"
    ))?;
    node.ok(&format!("sql db {}", shlex::try_quote(statements)?))?;
    Ok(())
}

/// Starts the service `db`. The table of a template gets three rows, unless its own code must create that.
fn start_with_notes(cluster: &Cluster, template: &str, project: &Path) -> anyhow::Result<()> {
    if template == "django" {
        return start_database(cluster, "SELECT 1");
    }
    let table = std::fs::read_to_string(project.join("migrations/0001_notes.sql"))?;
    start_database(
        cluster,
        &format!("{table} INSERT INTO notes (text) {TEXTS}"),
    )
}

/// The image `app` must exist.
fn add_notes_of_django(cluster: &Cluster) -> anyhow::Result<()> {
    let node = &cluster.nodes[0];
    node.ok(&format!(
        "run --rm --network back {VARIABLES} app python manage.py migrate"
    ))?;
    node.ok(&format!(
        "sql db \"INSERT INTO notes_note (text, attachment, created_at) SELECT column1, '', datetime() FROM ({TEXTS})\""
    ))?;
    Ok(())
}

/// The image `app` with the command that the compose file of a template has.
fn image_and_command(template: &str) -> &'static str {
    match template {
        "fastapi" => "app uvicorn app:app --host 0.0.0.0 --port 80 --no-access-log",
        _ => "app",
    }
}

fn shell(folder: &Path, line: &str) -> anyhow::Result<()> {
    let output = Command::new("sh")
        .args(["-ec", line])
        .current_dir(folder)
        .output()?;
    ensure!(output.status.success(), "{line}: {output:?}");
    Ok(())
}
