//! The warnings of a rollback, which also restores the mounts of an earlier version.
use minicloud_core::spec::{Mount, ServiceSpec};

/// Names each mount whose data the service would no longer find at its path.
pub(crate) fn warnings(current: &ServiceSpec, earlier: &ServiceSpec) -> Vec<String> {
    let mut warnings = Vec::new();
    for mount in &current.task.mounts {
        let Mount { source, target, .. } = mount;
        let mut restored = earlier.task.mounts.iter();
        let instead = match restored.find(|other| other.target == *target) {
            Some(same) if (same.kind, &same.source) == (mount.kind, source) => continue,
            Some(other) => &other.source,
            None => "no mount",
        };
        warnings.push(format!(
            "{} will have {instead} at {target}, instead of {source}, which keeps its data; to use that again, roll back once more",
            current.name
        ));
    }
    warnings
}
