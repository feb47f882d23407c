//! Applies the changes of a request to the spec of an existing service.
//!
//! The handler of `service update` calls it.
use std::collections::BTreeMap;

use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{FileUse, UpdateService};
use minicloud_core::spec::{
    FileKind, FileReference, Image, Placement, PublishedPort, ServiceSpec, TaskTemplate,
};
use minicloud_core::state::{ClusterState, Service};

use super::mode::changed_mode;
use super::names::{buckets, find_network, networks, references};
use super::{apply, constraints, preferences};
use crate::SpecError;

/// Returns the spec of the service with the changes of the request. `image` is the new image, if
/// the request contains one.
pub fn update(
    state: &ClusterState,
    service: &Service,
    request: &UpdateService,
    image: Option<(Image, ImageDefaults)>,
) -> Result<ServiceSpec, SpecError> {
    let mut spec = (*service.spec).clone();
    spec.mode = changed_mode(spec.mode, request)?;
    if let Some((image, defaults)) = image {
        spec.task.image = image;
        spec.task.concurrency = spec.task.concurrency.or(defaults.concurrency);
    }

    change_template(&mut spec.task, request)?;
    change_files(
        state,
        &mut spec.task.secrets,
        FileKind::Secret,
        &request.secrets_add,
        &request.secrets_rm,
    )?;
    change_files(
        state,
        &mut spec.task.configs,
        FileKind::Config,
        &request.configs_add,
        &request.configs_rm,
    )?;
    change_buckets(state, &mut spec.task, request)?;
    change_networks(state, &mut spec, request)?;
    change_ports(&mut spec.ports, request)?;
    change_routes(&mut spec, request)?;

    remove_keys(&mut spec.labels, &request.labels_rm, "label")?;
    spec.labels.extend(request.labels_add.clone());
    spec.endpoint_mode = request.endpoint_mode.unwrap_or(spec.endpoint_mode);

    apply(request.change.clone(), &mut spec)?;
    // In an update, these values restore the default.
    spec.task.hostname.take_if(|hostname| hostname.is_empty());
    spec.task.concurrency.take_if(|limit| *limit == 0);
    Ok(spec)
}

fn change_template(task: &mut TaskTemplate, request: &UpdateService) -> Result<(), SpecError> {
    remove_keys(&mut task.env, &request.env_rm, "environment variable")?;
    task.env.extend(request.env_add.clone());
    if let Some(args) = &request.args {
        task.args.clone_from(args);
    }

    for target in &request.mounts_rm {
        if task.settings.tmpfs.remove(target).is_some() {
            continue;
        }
        task.settings.subpaths.remove(target);
        remove_matching(
            &mut task.mounts,
            |mount| mount.target == *target,
            || format!("the service has no mount at {target}"),
        )?;
    }
    for mount in &request.mounts_add {
        task.mounts.retain(|old| old.target != mount.target);
        task.mounts.push(mount.clone());
    }

    for constraint in constraints(&request.constraints_rm)? {
        remove_matching(
            &mut task.constraints,
            |old| *old == constraint,
            || format!("the service has no constraint '{constraint}'"),
        )?;
    }
    for constraint in constraints(&request.constraints_add)? {
        if !task.constraints.contains(&constraint) {
            task.constraints.push(constraint);
        }
    }
    change_placement(&mut task.placement, request)?;

    task.force_update += u64::from(request.force);
    Ok(())
}

fn change_placement(placement: &mut Placement, request: &UpdateService) -> Result<(), SpecError> {
    for preference in preferences(&request.placement_preferences_rm)? {
        remove_matching(
            &mut placement.preferences,
            |old| *old == preference,
            || format!("the service has no placement preference '{preference}'"),
        )?;
    }
    for preference in preferences(&request.placement_preferences_add)? {
        if !placement.preferences.contains(&preference) {
            placement.preferences.push(preference);
        }
    }
    Ok(())
}

fn change_files(
    state: &ClusterState,
    files: &mut Vec<FileReference>,
    kind: FileKind,
    added: &[FileUse],
    removed: &[String],
) -> Result<(), SpecError> {
    for name in removed {
        let id = state.find_file(kind, name).ok().map(|file| file.id);
        remove_matching(
            files,
            |file| file.name == *name || Some(file.id) == id,
            || format!("the service has no {kind} '{name}'"),
        )?;
    }
    for file in references(state, kind, added)? {
        // A new file replaces the one with the same target.
        files.retain(|old| old.target != file.target);
        files.push(file);
    }
    Ok(())
}

fn change_buckets(
    state: &ClusterState,
    task: &mut TaskTemplate,
    request: &UpdateService,
) -> Result<(), SpecError> {
    for name in &request.keyvalue_rm {
        remove_matching(
            &mut task.keyvalue,
            |old| old.spec.name == *name,
            || format!("the service has no key-value bucket '{name}'"),
        )?;
    }

    for new in buckets(state, &request.keyvalue_add)? {
        let mut existing = task.keyvalue.iter_mut();
        match existing.find(|old| old.spec.name == new.spec.name) {
            Some(old) => *old = new,
            None => task.keyvalue.push(new),
        }
    }
    Ok(())
}

fn change_networks(
    state: &ClusterState,
    spec: &mut ServiceSpec,
    request: &UpdateService,
) -> Result<(), SpecError> {
    for name in &request.networks_rm {
        let network = find_network(state, name)?;
        remove_matching(
            &mut spec.networks,
            |old| old.network == network,
            || format!("the service is not on network '{name}'"),
        )?;
    }
    for new in networks(state, &request.networks_add)? {
        if !spec.networks.iter().any(|old| old.network == new.network) {
            spec.networks.push(new);
        }
    }
    Ok(())
}

fn change_routes(spec: &mut ServiceSpec, request: &UpdateService) -> Result<(), SpecError> {
    for removed in &request.routes_rm {
        let name = removed.name();
        remove_matching(
            &mut spec.routes,
            |route| route.name() == name,
            || format!("the service has no route {name}"),
        )?;
    }
    for added in &request.routes_add {
        spec.routes.retain(|old| old.name() != added.name());
        spec.routes.push(added.clone());
    }

    if request.weight_rm || spec.routes.is_empty() {
        spec.weight = None;
    }
    spec.weight = request.weight.or(spec.weight);
    Ok(())
}

fn change_ports(ports: &mut Vec<PublishedPort>, request: &UpdateService) -> Result<(), SpecError> {
    for target in &request.ports_rm {
        remove_matching(
            ports,
            |port| port.target == *target,
            || format!("the service does not publish port {target}"),
        )?;
    }
    for added in &request.ports_add {
        // A new port replaces the one with the same numbers and protocol.
        ports.retain(|old| {
            (old.target, old.published, old.protocol)
                != (added.target, added.published, added.protocol)
        });
        ports.push(*added);
    }
    Ok(())
}

fn remove_keys<V>(
    map: &mut BTreeMap<String, V>,
    keys: &[String],
    noun: &str,
) -> Result<(), SpecError> {
    for key in keys {
        if map.remove(key).is_none() {
            return Err(SpecError::not_found(format!(
                "the service has no {noun} '{key}'"
            )));
        }
    }
    Ok(())
}

/// Removes all matching items. If there are none, returns an error with the message `not_found`.
fn remove_matching<T>(
    items: &mut Vec<T>,
    matches: impl Fn(&T) -> bool,
    not_found: impl Fn() -> String,
) -> Result<(), SpecError> {
    let count = items.len();
    items.retain(|item| !matches(item));
    if items.len() == count {
        return Err(SpecError::not_found(not_found()));
    }
    Ok(())
}
