//! Turns a request into the spec of a service. It replaces names with ids. Absent fields get their
//! default value, or keep their value in an update.
//!
//! Only checks that need names are here. The cluster checks the spec when it applies the command.
//! The node calls this for its API, and the command line to check a compose file without a cluster.
pub mod authorities;
mod create;
mod detached;
pub mod difference;
mod error;
mod mode;
mod names;
mod one_off;
pub mod preview;
mod update;
mod version;

use minicloud_client::image::ImageDefaults;
use minicloud_core::spec::settings::ChangeError;
use minicloud_core::spec::{
    Constraint, PlacementPreference, PublishMode, ServiceChange, ServiceMode, ServiceSpec,
    UpdateConfig, UpdateOrder,
};
use minicloud_core::state::ClusterState;

pub use create::{create, volume_of_image};
pub use detached::{detached, detached_spec};
pub use error::SpecError;
pub use one_off::one_off;
pub use update::update;
pub use version::check_version;

/// Returns warnings about a valid spec.
pub fn warnings(state: &ClusterState, spec: &ServiceSpec) -> Vec<String> {
    let mut warnings = state.foreign_uses(spec);
    if spec.networks.is_empty() && !spec.needs_ingress() && !spec.mode.is_job() {
        warnings.push(format!(
            "service '{}' is on no network and publishes no port: nothing can connect to it",
            spec.name
        ));
    }

    let existing = state.find_service(&spec.name).ok();
    if let Some(service) = existing.filter(|service| service.spec.name == spec.name) {
        for data in state.unsaved(service.id) {
            warnings.push(format!("service '{}': {data}", spec.name));
        }
    }

    let nodes = state.nodes.len();
    let uses_host_mode = spec.ports.iter().any(|port| port.mode == PublishMode::Host);
    if let ServiceMode::Replicated { replicas } = spec.mode
        && uses_host_mode
        && replicas as usize > nodes
    {
        warnings.push(format!(
            "at most {nodes} of {replicas} tasks can run, because each one needs the published port on its own node"
        ));
    }
    warnings
}

/// An update keeps the health check of a service, even if that came from its old image.
pub fn health_warning(spec: &ServiceSpec, of_new_image: ImageDefaults) -> Option<String> {
    let check = of_new_image.health?;
    (spec.task.health != Some(check) && !spec.mode.is_job()).then(|| {
        format!(
            "service '{}' keeps its health check, not the HEALTHCHECK of the new image: set that with --health-http or --health-tcp",
            spec.name
        )
    })
}

fn apply(mut change: ServiceChange, spec: &mut ServiceSpec) -> Result<(), SpecError> {
    change.egress = authorities::check_authorities(&change.egress)?;
    change.apply(spec).map_err(|error| match error {
        ChangeError::NotFound(message) => SpecError::not_found(message),
        other => SpecError::invalid(other.to_string()),
    })?;

    let image = spec.task.image.name.trim_end_matches(":latest");
    if spec.task.settings.share_volumes && ["redis", "registry", "sqlite"].contains(&image) {
        return Err(SpecError::invalid(format!(
            "the image {image} cannot share its volumes, because a second task would damage its data: connect to its service instead"
        )));
    }
    check_order(spec)
}

/// Refuses an order that the cluster could not keep.
fn check_order(spec: &ServiceSpec) -> Result<(), SpecError> {
    let is_broken = |config: &&UpdateConfig| {
        config.order == Some(UpdateOrder::StartFirst)
            && spec.update_order(config) == UpdateOrder::StopFirst
    };
    let broken = [&spec.update, &spec.rollback].into_iter().find(is_broken);
    match spec.task.volumes().next() {
        Some(volume) if broken.is_some() && !spec.mode.is_job() => {
            Err(SpecError::invalid(format!(
                "the order start-first is impossible, because only one task at a time can use the volume '{volume}': use stop-first, or set share_volumes if two tasks of the program can use it"
            )))
        }
        _ => Ok(()),
    }
}

fn constraints(texts: &[String]) -> Result<Vec<Constraint>, SpecError> {
    let parse = |text: &String| {
        text.parse::<Constraint>()
            .map_err(|error| SpecError::invalid(error.to_string()))
    };
    texts.iter().map(parse).collect()
}

fn preferences(texts: &[String]) -> Result<Vec<PlacementPreference>, SpecError> {
    let parse = |text: &String| {
        text.parse::<PlacementPreference>()
            .map_err(|error| SpecError::invalid(error.to_string()))
    };
    texts.iter().map(parse).collect()
}

#[cfg(test)]
mod tests;
