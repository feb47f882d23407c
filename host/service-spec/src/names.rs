//! Finds the ids of networks, secrets and configs by their names, and chooses the name of a service
//! if the user gave none.
use std::collections::BTreeMap;

use minicloud_client::types::FileUse;
use minicloud_core::command::Rejection;
use minicloud_core::id::{FileId, NetworkId};
use minicloud_core::spec::{
    Bucket, BucketSpec, FILE_MODE_DEFAULT, FileKind, FileReference, NetworkAttachment,
};
use minicloud_core::state::ClusterState;

use crate::SpecError;

pub(crate) fn references(
    state: &ClusterState,
    kind: FileKind,
    uses: &[FileUse],
) -> Result<Vec<FileReference>, SpecError> {
    uses.iter()
        .map(|file| reference(state, kind, file))
        .collect()
}

/// The reference contains the id of the file, so a new file with the same name does not replace it.
fn reference(
    state: &ClusterState,
    kind: FileKind,
    file: &FileUse,
) -> Result<FileReference, SpecError> {
    let found = match state.find_file(kind, &file.source) {
        Ok(found) => found,
        Err(Rejection::NotFound(_)) => {
            let name = &file.source;
            return Err(SpecError::not_found(format!(
                "no such {kind}: {name}; create it with 'minicloud {kind} create {name} FILE'"
            )));
        }
        Err(rejection) => return Err(rejection.into()),
    };

    Ok(reference_to(found.id, &found.spec.name, kind, file))
}

pub(crate) fn reference_to(
    id: FileId,
    name: &str,
    kind: FileKind,
    file: &FileUse,
) -> FileReference {
    let target = file.target.as_deref().unwrap_or(name);
    let target = if target.starts_with('/') {
        target.to_owned()
    } else {
        format!("{}{target}", kind.folder())
    };
    FileReference {
        id,
        name: name.to_owned(),
        target,
        mode: file.mode.unwrap_or(FILE_MODE_DEFAULT),
    }
}

/// Parses key-value buckets, and finds the secrets with their passwords.
pub(crate) fn buckets(state: &ClusterState, texts: &[String]) -> Result<Vec<Bucket>, SpecError> {
    let mut buckets = Vec::new();
    for text in texts {
        let spec = text.parse::<BucketSpec>();
        let spec = spec.map_err(|error| SpecError::invalid(error.to_string()))?;

        let mut password = None;
        if let Some(source) = spec.password_secret.clone() {
            let file = FileUse {
                source,
                target: None,
                mode: None,
            };
            password = Some(FileReference {
                target: String::new(),
                ..reference(state, FileKind::Secret, &file)?
            });
        }
        buckets.push(Bucket { spec, password });
    }
    Ok(buckets)
}

pub(crate) fn networks(
    state: &ClusterState,
    names: &[String],
) -> Result<Vec<NetworkAttachment>, SpecError> {
    let mut attachments = Vec::new();
    for name in names {
        attachments.push(NetworkAttachment {
            network: find_network(state, name)?,
            aliases: Vec::new(),
        });
    }
    Ok(attachments)
}

/// Returns the networks of a service. `aliases` contains the additional names of the service on
/// each network.
pub(crate) fn attachments(
    state: &ClusterState,
    names: &[String],
    aliases: &BTreeMap<String, Vec<String>>,
) -> Result<Vec<NetworkAttachment>, SpecError> {
    if let Some(name) = aliases.keys().find(|name| !names.contains(name)) {
        return Err(SpecError::invalid(format!(
            "the service has aliases on network '{name}', but is not on this network; add it with --network {name}"
        )));
    }

    let mut attachments = networks(state, names)?;
    for (attachment, name) in attachments.iter_mut().zip(names) {
        attachment.aliases = aliases.get(name).cloned().unwrap_or_default();
    }
    Ok(attachments)
}

/// Returns an error if users cannot attach a foreground task to one of the networks.
pub(crate) fn check_attachable(state: &ClusterState, names: &[String]) -> Result<(), SpecError> {
    for name in names {
        let id = find_network(state, name)?;
        let network = state.networks.get(&id);
        if network.is_some_and(|network| !network.spec.attachable) {
            return Err(SpecError::invalid(format!(
                "network '{name}' is not attachable; create an attachable one with 'minicloud network create --attachable NAME', or use a service instead"
            )));
        }
    }
    Ok(())
}

pub(crate) fn find_network(state: &ClusterState, name: &str) -> Result<NetworkId, SpecError> {
    match state.find_network(name) {
        Ok(network) => Ok(network.id),
        Err(Rejection::NotFound(_)) => Err(SpecError::not_found(format!(
            "no such network: {name}; create it with 'minicloud network create {name}'"
        ))),
        Err(rejection) => Err(rejection.into()),
    }
}

/// Derives the name of a service from the name of its image: `redis`, or `redis-2` if that name is
/// in use.
pub(crate) fn unused_name(state: &ClusterState, image: &str) -> String {
    let file = image.rsplit('/').next().unwrap_or(image);
    let stem = file.split(['.', ':', '@']).next().unwrap_or(file);
    let valid: String = stem
        .chars()
        .map(|c| {
            if c.is_ascii_alphanumeric() {
                c.to_ascii_lowercase()
            } else {
                '-'
            }
        })
        .collect();
    let base = match valid.trim_matches('-') {
        "" => "service",
        name => name,
    };

    let is_used = |name: &str| {
        let mut services = state.services.values();
        services.any(|service| service.spec.name == name)
    };
    let mut name = base.to_owned();
    let mut number = 2u64;
    while is_used(&name) {
        name = format!("{base}-{number}");
        number += 1;
    }
    name
}
