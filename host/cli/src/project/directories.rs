//! Directories and files of this machine that services mount. Missing directories are created, and
//! the services run only on the node of this machine.
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_client::Client;
use minicloud_compose::{MountSource, Place, Project, Service};
use minicloud_core::spec::Constraint;

/// Returns the directories that are missing and may be created. Fails if a path cannot be mounted.
pub(crate) fn missing(project: &Project) -> anyhow::Result<Vec<(&Path, &Place)>> {
    let mut missing = Vec::new();
    for mount in project.services.iter().flat_map(|service| &service.mounts) {
        let MountSource::Host { path, make } = &mount.source else {
            continue;
        };

        let (at, shown) = (&mount.at, path.display());
        match std::fs::metadata(path) {
            Ok(found) if found.is_dir() || found.is_file() => {}
            Ok(_) => bail!(
                "{at}: {shown} is neither a directory nor a file: mount the directory that contains it"
            ),
            Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
                return Err(error).with_context(|| format!("{at}: {shown}"));
            }
            Err(_) if *make => missing.push((path.as_path(), at)),
            Err(_) => bail!("{at}: no such file or directory: {shown}"),
        }
    }
    Ok(missing)
}

/// Creates missing directories, as Docker Compose does.
pub(crate) fn create(project: &Project) -> anyhow::Result<()> {
    for (path, at) in missing(project)? {
        let shown = path.display();
        if !path.exists() {
            std::fs::create_dir_all(path)
                .with_context(|| format!("{at}: cannot create the directory {shown}"))?;
            eprintln!("Directory {shown}  created");
        }
    }
    Ok(())
}

/// Adds a constraint to the services with such mounts, so that they run only on the node of
/// `client`.
pub(crate) async fn constrain(client: &Client, project: &mut Project) -> anyhow::Result<()> {
    let has_host_mounts = |service: &Service| {
        service
            .mounts
            .iter()
            .any(|mount| matches!(mount.source, MountSource::Host { .. }))
    };
    if !project.services.iter().any(has_host_mounts) {
        return Ok(());
    }

    let own = client
        .nodes()
        .await?
        .into_iter()
        .find(|node| node.is_self)
        .context("the list of nodes does not contain this node yet; try again")?;
    let constraint: Constraint = format!("node.id=={}", own.id).parse()?;

    for service in &mut project.services {
        if has_host_mounts(service) {
            service.constraints.push(constraint.clone());
        }
    }
    Ok(())
}
