//! What the developer of an application notices: the templates, their database, and the loop of edit and reload.
pub mod frameworks;
pub mod reload;
pub mod sql;
pub mod wake;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::ensure;

use crate::cluster::{Cluster, quote};

/// The servers take turns this often.
const ROUNDS: usize = 5;
/// The published port of the database.
pub const DATABASE_PORT: u16 = 8100;
pub const DATABASE_VOLUME: &str = "data";

/// Creates a project with the name `shop`.
fn new_project(cluster: &Cluster, template: &str) -> anyhow::Result<PathBuf> {
    let project = cluster.folder().join("shop");
    cluster.nodes[0].ok(&format!("new {template} {}", quote(&project)?))?;
    Ok(project)
}

/// Starts the service `db` on the network `back`, and runs these statements.
pub fn start_database(cluster: &Cluster, statements: &str) -> anyhow::Result<()> {
    let node = &cluster.nodes[0];
    node.ok("network create back")?;
    node.ok(&format!(
        "service create --name db --network back -p {DATABASE_PORT}:80 \
         --mount source={DATABASE_VOLUME},target=/data sqlite"
    ))?;
    node.ok(&format!("sql db {}", shlex::try_quote(statements)?))?;
    Ok(())
}

fn shell(folder: &Path, line: &str) -> anyhow::Result<()> {
    let output = Command::new("sh")
        .args(["-ec", line])
        .current_dir(folder)
        .output()?;
    ensure!(output.status.success(), "{line}: {output:?}");
    Ok(())
}
