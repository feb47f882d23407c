//! The volumes of a compose project that have no name in its files.
use minicloud_build::Findings;
use minicloud_compose::{Flavour, Loaded, MountSource, ProjectVolume, Service, VolumeMount};

/// Marks a volume without a name that an image has filled. `compose down` removes it, so that a new build fills a new one.
pub(crate) const ANONYMOUS_LABEL: &str = "minicloud.anonymous";
/// Marks a volume that only an image declares. `compose down -v` removes it.
pub(crate) const OF_IMAGE_LABEL: &str = "minicloud.of-image";

/// Mounts a volume for a `VOLUME` of the image, unless the service mounts something there, and adds it to `volumes`.
/// It has the name that a node would give it.
pub(super) fn add_for_image(
    service: &mut Service,
    loaded: &Loaded,
    target: &str,
    volumes: &mut Vec<ProjectVolume>,
    findings: &mut Findings,
) {
    let temporary = &service.settings.tmpfs_add;
    let mounted = service.mounts.iter().map(|mount| &mount.target);
    let mut targets = mounted.chain(temporary.keys());
    if targets.any(|it| it.trim_end_matches('/') == target) {
        return;
    }

    let name = minicloud_service_spec::volume_of_image(&service.name, target);
    if volumes.iter().any(|it| it.name == name) {
        return findings.obstacle(format!(
            "{}: the image keeps data in {target}, whose volume would be {name}, which has another use; mount a named volume at {target}",
            service.at
        ));
    }
    service.mounts.push(VolumeMount {
        source: MountSource::Volume(name.clone()),
        target: target.to_owned(),
        read_only: false,
        size_bytes: None,
        copies: None,
        subpath: None,
        at: service.at.clone(),
    });

    let mut labels = Flavour::Compose.labels(&loaded.name, None);
    labels.insert(OF_IMAGE_LABEL.to_owned(), String::new());
    volumes.push(ProjectVolume {
        key: name.clone(),
        name,
        external: false,
        labels,
        at: service.at.clone(),
    });
}

/// The targets at which the files mount a volume without a name.
pub(crate) fn unnamed_targets<'a>(loaded: &'a Loaded, service: &Service) -> Vec<&'a String> {
    let written = loaded.compose.services[&service.key].value.volumes.iter();
    let unnamed = written.filter(|it| it.value.source.as_ref().is_none_or(String::is_empty));
    unnamed.filter_map(|it| it.value.target.as_ref()).collect()
}

pub(super) fn mark_anonymous(loaded: &Loaded, service: &Service, volumes: &mut [ProjectVolume]) {
    let targets = unnamed_targets(loaded, service);
    for mount in service
        .mounts
        .iter()
        .filter(|it| targets.contains(&&it.target))
    {
        let is_mounted =
            |it: &&mut ProjectVolume| mount.source == MountSource::Volume(it.name.clone());
        if let Some(volume) = volumes.iter_mut().find(is_mounted) {
            (volume.labels).insert(ANONYMOUS_LABEL.to_owned(), String::new());
        }
    }
}
