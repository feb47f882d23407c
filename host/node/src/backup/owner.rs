//! Whether the path of a continuous backup still has the data of its volume.
use minicloud_backup::continuous::Survey;
use minicloud_client::types::BucketAccess;
use minicloud_core::state::{ClusterState, Volume};

/// Describes the other volume that has taken over the path, if there is one.
pub(crate) fn foreign_owner(
    state: &ClusterState,
    volume: &Volume,
    access: &BucketAccess,
    survey: &Survey,
) -> Option<String> {
    let owner = survey.owner.as_ref()?;
    if owner.has_writer(volume.backup.as_ref()?.access.id) {
        return None;
    }

    // A cluster from a backup does not know the later take-overs of the original.
    let cluster = state.cluster.as_ref().map(|cluster| cluster.settings.id);
    let is_original = (owner.volume.as_ref())
        .is_some_and(|other| Some(other.cluster) == cluster && other.name == volume.spec.name);
    (!(access.is_paused && is_original)).then(|| owner.shown())
}
