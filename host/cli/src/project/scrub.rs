//! The jobs that scrub the data for previews. A deployment hands them to the cluster, and must never run them.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, bail};
use minicloud_compose::{Loaded, Project, Service};
use minicloud_node_base::text_file;

use super::deployment::awaited;
use super::load::ProjectArgs;

pub(crate) const PROFILE: &str = "preview-scrub";

pub(crate) fn is_job(loaded: &Loaded, key: &str) -> bool {
    let model = loaded.compose.services.get(key);
    model.is_some_and(|model| {
        model
            .value
            .profiles
            .0
            .iter()
            .any(|profile| profile == PROFILE)
    })
}

/// Returns `None` if neither the files of a preview nor those for production have such a job. Otherwise returns the
/// names of the jobs, as far as they are known.
pub(crate) fn in_files(
    args: &ProjectArgs,
    preview: &Loaded,
) -> anyhow::Result<Option<Vec<String>>> {
    let production = args.load_for_production();
    let mut names = BTreeSet::new();
    for loaded in production.iter().chain([preview]) {
        let keys = loaded
            .compose
            .services
            .keys()
            .filter(|key| is_job(loaded, key));
        names.extend(keys.map(|key| format!("{}_{}", preview.name, key.to_lowercase())));
    }

    // The machine that deploys previews often lacks the variables of production, so that its files do not load.
    let is_known = !names.is_empty() || is_in_text(args)?;
    Ok(is_known.then(|| names.into_iter().collect()))
}

/// Whether a file for production has the name of the profile outside a comment.
fn is_in_text(args: &ProjectArgs) -> anyhow::Result<bool> {
    let main = args.main_file();
    let Some(folder) = main.as_ref().and_then(|file| file.parent()) else {
        return Ok(false);
    };

    let cannot_read = |path: &Path| format!("cannot read {}", path.display());
    for entry in folder.read_dir().with_context(|| cannot_read(folder))? {
        let path = entry.with_context(|| cannot_read(folder))?.path();
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        if name.ends_with(".production.yml") || name.ends_with(".production.yaml") {
            let text = text_file::read(&path).with_context(|| cannot_read(&path))?;
            let mut lines = text.lines().map(str::trim_start);
            if lines.any(|line| !line.starts_with('#') && line.contains(PROFILE)) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Returns the project as it runs.
pub(crate) fn without(loaded: &Loaded, project: &Project) -> Project {
    let mut rest = project.clone();
    rest.services
        .retain(|service| !is_job(loaded, &service.key));
    rest
}

pub(crate) fn check(loaded: &Loaded, project: &Project) -> anyhow::Result<()> {
    for service in without(loaded, project).services {
        if let Some(need) = service.needs.iter().find(|need| is_job(loaded, &need.key)) {
            bail!(
                "{}: service {} depends on {}, which has the profile {PROFILE} and runs only for previews; remove the dependency",
                service.at,
                service.key,
                need.key
            );
        }
    }
    Ok(())
}

/// Returns the names of the services that the jobs need. The migrations of the original have run on the data already.
pub(crate) fn needs(loaded: &Loaded, project: &Project) -> Vec<String> {
    let mut waiting = Vec::from_iter(
        project
            .services
            .iter()
            .filter(|service| is_job(loaded, &service.key)),
    );
    let mut found = BTreeSet::new();
    while let Some(service) = waiting.pop() {
        for need in service.needs.iter().filter(|need| found.insert(&need.key)) {
            waiting.extend(project.services.iter().find(|other| other.key == need.key));
        }
    }

    let awaited = awaited(project);
    let stays = |service: &&Service| {
        !service.is_job() && !awaited.contains(&service.key) && !is_job(loaded, &service.key)
    };
    let needed = project
        .services
        .iter()
        .filter(|service| found.contains(&service.key));
    needed
        .filter(stays)
        .map(|service| service.name.clone())
        .collect()
}
