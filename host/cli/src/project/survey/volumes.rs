//! The volumes of a compose project that have no name in its files.
use minicloud_compose::{Flavour, Loaded, MountSource, ProjectVolume, Service, VolumeMount};

/// Marks a volume without a name that an image has filled. `compose down` removes it, so that a new build fills a new one.
pub const ANONYMOUS_LABEL: &str = "minicloud.anonymous";
/// Marks a volume that only an image declares. `compose down -v` removes it.
pub const OF_IMAGE_LABEL: &str = "minicloud.of-image";

/// Mounts a volume for a `VOLUME` of the image, unless the service mounts something there. It has the name that a node
/// would give it.
pub fn add_for_image(
    service: &mut Service,
    loaded: &Loaded,
    project: &str,
    target: &str,
) -> Option<ProjectVolume> {
    let temporary = service.change(loaded).settings.tmpfs_add;
    let mounted = service.mounts.iter().map(|mount| &mount.target);
    let mut targets = mounted.chain(temporary.keys());
    if targets.any(|it| it.trim_end_matches('/') == target) {
        return None;
    }

    let name = minicloud_service_spec::volume_of_image(&service.name, target);
    service.mounts.push(VolumeMount {
        source: MountSource::Volume(name.clone()),
        target: target.to_owned(),
        read_only: false,
        size_bytes: None,
        subpath: None,
        at: service.at.clone(),
    });

    let mut labels = Flavour::Compose.labels(project, None);
    labels.insert(OF_IMAGE_LABEL.to_owned(), String::new());
    Some(ProjectVolume {
        key: name.clone(),
        name,
        external: false,
        labels,
        at: service.at.clone(),
    })
}

pub fn mark_anonymous(loaded: &Loaded, service: &Service, volumes: &mut [ProjectVolume]) {
    let written = loaded.compose.services[&service.key].value.volumes.iter();
    let unnamed = written.filter(|it| it.value.source.as_ref().is_none_or(String::is_empty));
    let targets = Vec::from_iter(unnamed.filter_map(|it| it.value.target.as_ref()));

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
