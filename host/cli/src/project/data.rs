//! Warns before a change after which a service would run without the data that it has had.
//!
//! The name of a volume comes from the names of the project and of its key, or of its service. A change to any of
//! them gives a new, empty volume.
use std::collections::BTreeMap;

use futures::future::join_all;
use minicloud_client::Client;
use minicloud_client::types::{ServiceSummary, VolumeSummary};
use minicloud_compose::{MountSource, Project, Service};
use minicloud_core::spec::Mount;

use super::ownership::{FILE, Owner, PROJECT};
use super::stack::NAMESPACE;

/// A warning for each volume that concerns the change, by its name.
type Warnings = BTreeMap<String, String>;

pub(crate) async fn warnings(
    client: &Client,
    owner: &Owner,
    project: &Project,
) -> anyhow::Result<Vec<String>> {
    let (mut services, volumes) = tokio::try_join!(client.services(), client.volumes())?;
    if volumes.is_empty() {
        return Ok(Vec::new());
    }
    services.retain(|service| owner.has_created(&service.labels));

    let mut warnings = of_new_volumes(owner, project, &volumes);
    warnings.extend(of_services(client, owner, project, &services).await);
    warnings.retain(|name, _| volumes.iter().any(|volume| volume.name == *name));
    Ok(warnings.into_values().collect())
}

/// Compares the mounts of the existing services with those of the file.
async fn of_services(
    client: &Client,
    owner: &Owner,
    project: &Project,
    services: &[ServiceSummary],
) -> Warnings {
    let is_new = |wanted: &Service| services.iter().all(|old| old.name != wanted.name);
    let has_new_service = project.services.iter().any(is_new);
    let details = join_all(services.iter().map(|service| client.service(&service.name)));

    let mut warnings = Warnings::new();
    for old in details.await.into_iter().flatten() {
        let name = &old.spec.name;
        let wanted = project.services.iter().find(|own| own.name == *name);
        let mut declared = owner.declared.iter();
        let may_be_renamed = has_new_service && !declared.any(|file| file.services.contains(name));

        for mount in &old.spec.task.mounts {
            let Some(volume) = mount.volume() else {
                continue;
            };
            let is_unused = || {
                project
                    .services
                    .iter()
                    .all(|own| target(own, volume).is_none())
            };

            let warning = match wanted {
                Some(wanted) => of_mount(wanted, mount),
                None if may_be_renamed && is_unused() => Some(format!(
                    "the volume {volume} has the data of {name}, which is not in the file; {}",
                    advice(volume)
                )),
                None => None,
            };
            warnings.extend(warning.map(|warning| (volume.clone(), warning)));
        }
    }
    warnings
}

fn of_mount(wanted: &Service, old: &Mount) -> Option<String> {
    let (service, volume, path) = (&wanted.name, &old.source, &old.target);

    // The node adds a volume such as `shop_db-data` again, because the image asks for it.
    let suffix = path.replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let is_replaced = wanted.mounts.iter().any(|mount| mount.target == *path);
    let is_of_image = *volume == format!("{service}{}", suffix.trim_end_matches('-'));
    let stays = wanted
        .mounts
        .iter()
        .any(|mount| mount.target == *path && mount.source == MountSource::Volume(volume.clone()));
    if stays || is_of_image && !is_replaced {
        return None;
    }

    Some(match target(wanted, volume) {
        Some(new) => format!(
            "the volume {volume} moves from {path} to {new} in {service}; if the program keeps its data in {path}, mount it there"
        ),
        None => format!(
            "{service} will run without the volume {volume}, which still has its data from {path}; {}",
            advice(volume)
        ),
    })
}

/// If the file gets a new volume, finds the older ones that it may have meant. No service need exist.
fn of_new_volumes(owner: &Owner, project: &Project, volumes: &[VolumeSummary]) -> Warnings {
    let is_declared = |name: &String| owner.declared.iter().any(|it| it.volumes.contains(name));
    let own_file = owner.file.as_ref().map(|file| file.display().to_string());

    let mut warnings = Warnings::new();
    for new in project.volumes.iter().filter(|volume| !volume.external) {
        if volumes.iter().any(|volume| volume.name == new.name) {
            continue;
        }

        for old in volumes.iter().filter(|old| !is_declared(&old.name)) {
            let (labels, name) = (&old.labels, &old.name);
            let Some(creator) = labels.get(PROJECT).or(labels.get(NAMESPACE)) else {
                continue;
            };
            let key = new.name.strip_prefix(&project.name);
            let has_same_key = key.is_some() && key == name.strip_prefix(creator.as_str());
            // A project has the name of its directory, so a file that is gone may have moved here.
            let has_moved = |file: &String| {
                labels.contains_key(PROJECT) && !std::path::Path::new(file).exists()
            };
            let is_of_file = |file: &String| Some(file) == own_file.as_ref() || has_moved(file);

            let advice = if *creator == project.name {
                advice(name)
            } else if has_same_key && labels.get(FILE).is_some_and(is_of_file) {
                format!("to use it, keep the project name {creator}")
            } else {
                continue;
            };
            let new = &new.name;
            let warning =
                format!("the volume {new} starts empty, and {name} has earlier data; {advice}");
            warnings.insert(name.clone(), warning);
        }
    }
    warnings
}

/// Where the service mounts the volume.
fn target<'a>(service: &'a Service, volume: &str) -> Option<&'a str> {
    let source = MountSource::Volume(volume.to_owned());
    let mount = service.mounts.iter().find(|mount| mount.source == source)?;
    Some(&mount.target)
}

fn advice(volume: &str) -> String {
    format!("to keep using it, mount a volume that is declared with 'name: {volume}'")
}
