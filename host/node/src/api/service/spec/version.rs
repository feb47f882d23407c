//! Rejects settings that the managers of the cluster do not all know yet.
use minicloud_core::spec::ServiceSpec;
use minicloud_core::state::ClusterState;
use minicloud_core::version::ClusterVersion;

use super::super::super::error::ApiError;

/// A manager with an older version would apply the spec without such a setting.
pub fn check_version(state: &ClusterState, spec: &ServiceSpec) -> Result<(), ApiError> {
    let version = state.cluster_version();
    if version < ClusterVersion::V0_4 && spec.find_mistake(version).is_err() && spec.check().is_ok()
    {
        return Err(ApiError::conflict(
            "names with dots and hostnames with capital letters need version 0.4 on all managers; upgrade them first",
        ));
    }
    if version < ClusterVersion::V0_4
        && let Some(setting) =
            first_name(&spec.task.settings).or_else(|| first_name(&spec.automation))
    {
        return Err(ApiError::conflict(format!(
            "the setting '{setting}' needs version 0.4 on all managers; upgrade them first"
        )));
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
    Err(ApiError::conflict(format!(
        "{setting} needs version 0.3 on all managers; upgrade them first"
    )))
}

/// The name of a setting that does not have its default.
fn first_name(settings: &impl serde::Serialize) -> Option<String> {
    let json = serde_json::to_value(settings).expect("settings have only text as keys");
    json.as_object()?.keys().next().cloned()
}

/// A manager with an older version would reject this name of a network or volume.
pub fn check_name_version(state: &ClusterState, name: &str) -> Result<(), ApiError> {
    if state.cluster_version() < ClusterVersion::V0_4 && name.contains('.') {
        return Err(ApiError::conflict(format!(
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
            ClusterVersion::V0_4,
            "list the names in TaskSettings and Automation that 0.4 has, and require the new version for all others"
        );
        assert_eq!(first_name(&TaskSettings::default()), None);
    }
}
