//! How soon a preview of the template `flask` answers, and what sleeping ones cost.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};
use serde_json::Value;

use super::{ROUNDS, new_project, shell};
use crate::cluster::{Cluster, Node, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::process::resident_bytes;

const HTTPS_PORT: u16 = 7443;
const SLEEPING: usize = 100;
/// 100 MB in rows of 10 kB.
const FILL: &str = "CREATE TABLE filler AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10000) \
    SELECT randomblob(10000) AS data FROM n";
const SLEEP_SOON: &str =
    "services: {app: {x-minicloud: {idle_timeout: 2s}}, db: {x-minicloud: {idle_timeout: 2s}}}";
/// The allocator of a node returns free memory after a while.
const SETTLING_TIME: Duration = Duration::from_secs(15);

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let (node, project) = (&cluster.nodes[0], new_project(&cluster, "flask")?);
    let deploy = format!("deploy --project-directory {}", quote(&project)?);
    node.ok(&format!(
        "update --http-port 7080 --https-port {HTTPS_PORT}"
    ))?;
    node.ok(&deploy)?;
    node.ok(&format!("sql shop_db '{FILL}'"))?;
    std::fs::write(project.join("compose.preview.yml"), SLEEP_SOON)?;
    std::fs::write(cluster.folder().join("ca.pem"), node.ok("cert ca")?)?;

    // Each branch has code of its own. A dry run builds it in the same way, and sends nothing.
    let edit = |name: &str| shell(&project, &format!("echo '# {name}' >> app.py"));
    let (mut whole, mut after_build) = (Vec::new(), Vec::new());
    for round in 0..ROUNDS {
        edit(&format!("dry run {round}"))?;
        let build = node.time(&format!("{deploy} --dry-run"))?;
        edit(&format!("branch {round}"))?;

        let began = Instant::now();
        visit(
            node,
            cluster.folder(),
            &node.json(&format!("{deploy} --preview data --with-data"))?,
        )?;
        whole.push(began.elapsed());
        after_build.push(began.elapsed().saturating_sub(build));
        node.ok("preview rm shop-data")?;
    }

    let before = settled_bytes(node)?;
    for number in 0..SLEEPING {
        edit(&format!("preview {number}"))?;
        visit(
            node,
            cluster.folder(),
            &node.json(&format!("{deploy} --preview pr-{number}"))?,
        )?;
    }
    let last = format!("service ps shop-pr-{}_db", SLEEPING - 1);
    wait_until("the last preview sleeps", || {
        node.json(&last)
            .is_ok_and(|tasks| tasks[0]["is_sleeping"] == true)
    })?;
    let added_mb = settled_bytes(node)?.saturating_sub(before) as f64 / 1e6;

    Ok(vec![
        Figure::of_durations(
            "preview-whole",
            "from `deploy --preview --with-data` to the page, with 100 MB",
            Unit::Seconds,
            &whole,
        ),
        Figure::of_durations(
            "preview-answer",
            "the same without the build",
            Unit::Seconds,
            &after_build,
        )
        .at_most(3.0),
        Figure::new(
            "preview-memory",
            "what 100 sleeping previews add to a node",
            Unit::Megabytes,
            vec![added_mb],
        )
        .at_most(200.0),
    ])
}

/// Follows the link of the preview to the page, which reads the database.
fn visit(node: &Node, folder: &Path, preview: &Value) -> anyhow::Result<()> {
    let link = preview["link"]
        .as_str()
        .context("the preview has no link")?;
    ensure!(!link.contains('\''), "invalid link");
    let target = format!("--connect-to ::{}:{HTTPS_PORT}", node.ip);
    shell(
        folder,
        &format!("curl -fsSL -m 60 --noproxy '*' --cacert ca.pem -b /dev/null {target} '{link}'"),
    )
}

fn settled_bytes(node: &Node) -> anyhow::Result<u64> {
    std::thread::sleep(SETTLING_TIME);
    resident_bytes(node.pid()?)
}
