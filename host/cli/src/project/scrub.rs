//! The jobs that scrub the data for previews. A deployment hands them to the cluster, and must never run them.

use std::collections::BTreeSet;

use anyhow::bail;
use minicloud_compose::{Loaded, Project, Service};

use super::deployment::awaited;

pub const PROFILE: &str = "preview-scrub";

pub fn is_job(loaded: &Loaded, key: &str) -> bool {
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

/// Returns the project as it runs.
pub fn without(loaded: &Loaded, project: &Project) -> Project {
    let mut rest = project.clone();
    rest.services
        .retain(|service| !is_job(loaded, &service.key));
    rest
}

pub fn check(loaded: &Loaded, project: &Project) -> anyhow::Result<()> {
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
pub fn needs(loaded: &Loaded, project: &Project) -> Vec<String> {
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
