//! Compares two deployments of a stack, or one with the services as they are now.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{DifferenceQuery, ServiceDifference};
use minicloud_core::deployment::{Deployment, DeploymentState};
use minicloud_core::filled;
use minicloud_core::spec::ServiceSpec;
use minicloud_core::state::ClusterState;
use minicloud_service_spec::difference::Settings;

use super::super::State;
use super::super::error::ApiError;
use super::super::extract::Params;
use super::read_own;

type Specs<'a> = BTreeMap<&'a str, &'a ServiceSpec>;

#[utoipa::path(
    get,
    path = "/v1/stacks/{stack}/differences",
    security(("user" = ["deployer"])),
    operation_id = "stack_differences",
    tag = "services",
    summary = "List the settings in which two deployments differ, or in which the services differ from a deployment",
    params(("stack" = String, Path, description = "Name"), DifferenceQuery),
    responses((status = 200, body = Vec<ServiceDifference>), ApiError)
)]
pub async fn list(
    api: State,
    Path(stack): Path<String>,
    Params(query): Params<DifferenceQuery>,
) -> Result<Json<Vec<ServiceDifference>>, ApiError> {
    let state = read_own(&api, &stack).await?;
    let history = Vec::from_iter(state.history_of(&stack).into_iter().map(|row| &**row));
    let advice = format!("see 'minicloud stack history {stack:.100}'");
    let missing = |what: &str| ApiError::not_found(format!("{stack:.100} has no {what}; {advice}"));
    if history.is_empty() {
        return Err(missing("deployments"));
    }
    for number in query.from.into_iter().chain(query.to) {
        if history.iter().all(|row| row.number != number) {
            return Err(missing(&format!("deployment {number}")));
        }
    }

    let old = match (query.from, query.to) {
        (Some(from), _) => specs_after(&history, from, true),
        (None, Some(to)) => specs_after(&history, to.saturating_sub(1), false),
        (None, None) => specs_after(&history, u64::MAX, false),
    };
    let new = match query.to {
        Some(to) => specs_after(&history, to, true),
        None => state
            .services_of_stack(&stack)
            .map(|it| (it.spec.name.as_str(), &*it.spec))
            .collect(),
    };
    Ok(Json(compare(&state, &old, &new)))
}

/// Returns what the deployments up to `number` have asked for. Of those that did not succeed, only a chosen one counts.
fn specs_after<'a>(history: &[&'a Deployment], number: u64, is_chosen: bool) -> Specs<'a> {
    let mut specs = Specs::new();
    for row in history.iter().filter(|row| row.number <= number) {
        let counts = matches!(
            row.state,
            DeploymentState::Succeeded | DeploymentState::Replaced
        );
        if !(counts || (is_chosen && row.number == number)) {
            continue;
        }

        specs.retain(|name, _| row.others.iter().any(|other| other == name));
        specs.extend(
            row.steps
                .iter()
                .filter_map(|step| Some((step.name.as_str(), step.spec.as_deref()?))),
        );
    }
    specs
}

fn compare(state: &ClusterState, old: &Specs, new: &Specs) -> Vec<ServiceDifference> {
    let settings = |spec: &ServiceSpec| {
        let ids = spec.networks.iter().map(|attachment| attachment.network);
        let names = ids.map(|id| {
            state
                .networks
                .get(&id)
                .map_or_else(|| id.to_string(), |it| it.spec.name.clone())
        });
        Settings::of(spec, &Vec::from_iter(names))
    };

    let mut differences = Vec::new();
    for name in BTreeSet::from_iter(old.keys().chain(new.keys())) {
        let (change, settings) = match (old.get(name), new.get(name)) {
            (Some(old), Some(new)) => {
                let mut old = ServiceSpec::clone(old);
                old.keep_size_of(new);
                ("changed", settings(&old).differences(&settings(new)))
            }
            (Some(_), None) => ("removed", Vec::new()),
            (None, _) => ("added", Vec::new()),
        };
        if change != "changed" || !settings.is_empty() {
            differences.push(filled!(ServiceDifference {
                service: (*name).to_owned(),
                change: change.to_owned(),
                settings
            }));
        }
    }
    differences
}
