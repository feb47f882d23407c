//! Rejects the settings that a node of the previous release does not know, while the cluster has one.
use minicloud_core::spec::{HealthProbe, ServiceSpec};
use minicloud_core::state::ClusterState;
use minicloud_core::version::ClusterVersion;

use crate::SpecError;

/// The settings in `TaskSettings` and `Automation` that [`ClusterVersion::PREVIOUS`] has.
const PREVIOUS_SETTINGS: [&str; 14] = [
    "autoscale",
    "beside",
    "entrypoint",
    "hosts",
    "idle_timeout_ms",
    "instances",
    "no_routes",
    "schedule",
    "share_volumes",
    "spares_disk",
    "tmpfs",
    "update_max_error_ppm",
    "update_max_latency_ms",
    "workdir",
];

/// An older manager would apply the spec without such a setting. An older worker would ignore it, and for example mount
/// a whole volume in place of its subpath.
pub fn check_version(state: &ClusterState, spec: &ServiceSpec) -> Result<(), SpecError> {
    for setting in [names(&spec.task.settings), names(&spec.automation)].concat() {
        if !PREVIOUS_SETTINGS.contains(&setting.as_str()) {
            state.check_nodes_are_current(&format!("the setting '{setting}'"))?;
        }
    }

    let probe = spec.task.health.as_ref().map(|check| &check.probe);
    if state.cluster_version() < ClusterVersion::V0_6
        && matches!(probe, Some(HealthProbe::Http { headers, .. }) if !headers.is_empty())
    {
        return Err(SpecError::conflict(
            "headers of a health check need version 0.6 on all managers; upgrade them first",
        ));
    }
    Ok(())
}

/// The names of the settings that do not have their default.
fn names(settings: &impl serde::Serialize) -> Vec<String> {
    let json = serde_json::to_value(settings).expect("settings have only text as keys");
    let fields = json.as_object().into_iter().flatten();
    fields.map(|(name, _)| name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use minicloud_core::spec::settings::TaskSettings;

    use super::*;

    #[test]
    fn the_list_is_that_of_the_previous_release() {
        assert_eq!(
            ClusterVersion::PREVIOUS,
            ClusterVersion::V0_5,
            "add the settings of the last release to PREVIOUS_SETTINGS"
        );
        assert!(names(&TaskSettings::default()).is_empty());
    }
}
