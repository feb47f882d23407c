//! Rejects settings that the managers of the cluster do not all know yet.
use minicloud_core::spec::{HealthProbe, ServiceSpec};
use minicloud_core::state::ClusterState;
use minicloud_core::version::ClusterVersion;

use crate::SpecError;

/// The settings in `TaskSettings` and `Automation` that version 0.4 has. Earlier versions have none.
const SETTINGS_OF_0_4: [&str; 8] = [
    "hosts",
    "tmpfs",
    "idle_timeout_ms",
    "instances",
    "autoscale",
    "schedule",
    "update_max_error_ppm",
    "update_max_latency_ms",
];
/// The settings that version 0.5 has added.
const SETTINGS_OF_0_5: [&str; 6] = [
    "entrypoint",
    "workdir",
    "share_volumes",
    "beside",
    "no_routes",
    "spares_disk",
];

/// A manager with an older version would apply the spec without such a setting.
pub fn check_version(state: &ClusterState, spec: &ServiceSpec) -> Result<(), SpecError> {
    let version = state.cluster_version();
    if version < ClusterVersion::V0_4 && spec.find_mistake(version).is_err() && spec.check().is_ok()
    {
        return Err(SpecError::conflict(
            "names with dots and hostnames with capital letters need version 0.4 on all managers; upgrade them first",
        ));
    }
    for setting in [names(&spec.task.settings), names(&spec.automation)].concat() {
        let needed = first_version_with(&setting);
        if version < needed {
            return Err(SpecError::conflict(format!(
                "the setting '{setting}' needs version {needed} on all managers; upgrade them first"
            )));
        }
        // An older worker would ignore it, and for example mount a whole volume in place of its subpath.
        if needed >= ClusterVersion::V0_6 {
            state.check_nodes_have(needed, &format!("the setting '{setting}'"))?;
        }
    }
    let probe = spec.task.health.as_ref().map(|check| &check.probe);
    if version < ClusterVersion::V0_6
        && matches!(probe, Some(HealthProbe::Http { headers, .. }) if !headers.is_empty())
    {
        return Err(SpecError::conflict(
            "headers of a health check need version 0.6 on all managers; upgrade them first",
        ));
    }
    if let Some(option) = spec
        .routes
        .iter()
        .find_map(|route| route.rules.option_of_0_5())
    {
        state.check_route_option_of_0_5(option)?;
    }
    if spec.routes.iter().any(|route| !route.rules.is_empty()) {
        state.check_nodes_know("redirect=, allow= and user= in routes")?;
    }
    let mut copies = spec.task.mounts.iter().filter_map(|mount| mount.copies);
    if copies.any(|copies| copies > 1 || version < ClusterVersion::V0_4) {
        state.check_copies_supported()?;
    }
    if version >= ClusterVersion::V0_3 {
        return Ok(());
    }

    let task = &spec.task;
    let setting = if task.mounts.iter().any(|mount| mount.size_bytes.is_some()) {
        "a size limit for a volume"
    } else if !task.keyvalue.is_empty() {
        "a key-value bucket"
    } else if !task.egress.is_empty() {
        "--egress"
    } else if !spec.routes.is_empty() || spec.weight.is_some() {
        "a route"
    } else if task.console {
        "'minicloud run' without --detach"
    } else if task.request_timeout_ms.is_some() {
        "a request timeout"
    } else {
        return Ok(());
    };
    Err(SpecError::conflict(format!(
        "{setting} needs version 0.3 on all managers; upgrade them first"
    )))
}

fn first_version_with(setting: &str) -> ClusterVersion {
    if SETTINGS_OF_0_4.contains(&setting) {
        ClusterVersion::V0_4
    } else if SETTINGS_OF_0_5.contains(&setting) {
        ClusterVersion::V0_5
    } else {
        ClusterVersion::V0_6
    }
}

/// The names of the settings that do not have their default.
fn names(settings: &impl serde::Serialize) -> Vec<String> {
    let json = serde_json::to_value(settings).expect("settings have only text as keys");
    let fields = json.as_object().into_iter().flatten();
    fields.map(|(name, _)| name.clone()).collect()
}

/// A manager with an older version would reject this name of a network or volume.
pub fn check_name_version(state: &ClusterState, name: &str) -> Result<(), SpecError> {
    if state.cluster_version() < ClusterVersion::V0_4 && name.contains('.') {
        return Err(SpecError::conflict(format!(
            "the dot in '{name}' needs version 0.4 on all managers; upgrade them first"
        )));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use minicloud_core::spec::settings::TaskSettings;

    use super::*;

    #[test]
    fn the_check_of_settings_covers_the_current_version() {
        assert_eq!(
            ClusterVersion::CURRENT,
            first_version_with("a new setting"),
            "list the names in TaskSettings and Automation that the last release has, and require the new version for all others"
        );
        assert!(names(&TaskSettings::default()).is_empty());
    }
}
