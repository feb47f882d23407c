//! A small file of a static site through a route, beside nginx, which serves the same file with TLS.
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;

use tempfile::TempDir;

use super::h2load::{H2load, LOADS};
use super::proxies::Proxy;
use super::{ROUNDS, deploy};
use crate::cluster::{Cluster, quote};
use crate::figure::{Figure, Unit};

const FILE_BYTES: usize = 1024;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let h2load = H2load::find()?;
    let cluster = Cluster::with_managers(1)?;
    let node = &cluster.nodes[0];
    let site = build(&cluster)?;
    let route = deploy(&cluster, &h2load, "site")?[0];

    let file = site.path().join("index.html");
    let server =
        format!("open_file_cache max=10; location = / {{ root /; try_files {file:?} =404; }}");
    let nginx = Proxy::nginx_with(cluster.folder(), route, &server)?;

    // Files that can change are not constant, so each request reaches the task.
    let mut figures = Vec::new();
    for (name, is_immutable) in [("static", "on"), ("static-changing", "off")] {
        node.ok(&format!(
            "service update --env-add STATIC_IMMUTABLE={is_immutable} site"
        ))?;

        for load in LOADS.iter().filter(|load| load.keeps_connections()) {
            let (mut ours, mut theirs) = (Vec::new(), Vec::new());
            for _ in 0..ROUNDS {
                ours.push(h2load.run(load, route)?.per_second);
                theirs.push(h2load.run(load, nginx.address())?.per_second);
            }

            let name = format!("{name}-{}", load.name);
            let description = "the same, relative to nginx".to_owned();
            let ratio = Figure::of_ratios(format!("{name}-ratio"), description, &ours, &theirs);
            figures.push(Figure::new(
                name.leak(),
                load.description,
                Unit::PerSecond,
                ours,
            ));
            figures.push(if is_immutable == "on" {
                ratio.at_least(0.7)
            } else {
                ratio
            });
        }
    }
    Ok(figures)
}

/// Builds the image `site`, and returns its folder.
fn build(cluster: &Cluster) -> anyhow::Result<TempDir> {
    // The workers of nginx can have another user.
    let site = tempfile::tempdir()?;
    fs::set_permissions(site.path(), Permissions::from_mode(0o755))?;
    fs::write(site.path().join("index.html"), "x".repeat(FILE_BYTES))?;

    cluster.nodes[0].ok(&format!("build -t site {}", quote(site.path())?))?;
    Ok(site)
}
