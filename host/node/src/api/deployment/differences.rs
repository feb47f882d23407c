//! Compares two deployments of a stack, or one with the services as they are now, or previews a rollback.

use std::collections::{BTreeMap, BTreeSet};

use axum::Json;
use axum::extract::Path;
use minicloud_client::types::{DifferenceQuery, ServiceDifference};
use minicloud_core::deployment::{Deployment, DeploymentKind, DeploymentState, StepAction};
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
pub(crate) async fn list(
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

    let services = state.services_of_stack(&stack);
    let now = Specs::from_iter(services.map(|it| (it.spec.name.as_str(), &*it.spec)));
    let differences = match (query.rollback, query.from, query.to) {
        (Some(number), None, None) => {
            of_rollback(&state, &now, &state.rollback_of(&stack, Some(number))?)
        }
        (Some(_), ..) => {
            return Err(ApiError::invalid(
                "use either 'rollback', or 'from' and 'to'",
            ));
        }
        (None, Some(from), Some(to)) => compare(
            &state,
            &specs_after(&history, from, true),
            &specs_after(&history, to, true),
        ),
        (None, Some(from), None) => compare(&state, &specs_after(&history, from, true), &now),
        (None, None, Some(to)) => of_deployment(&state, &history, to).ok_or_else(|| {
            ApiError::not_found(format!("the deployment before {to} is not kept; {advice}"))
        })?,
        (None, None, None) => {
            // The compose file knows nothing of a rollback, so the next deployment undoes that too.
            let is_rollback = |row: &&Deployment| row.kind == DeploymentKind::Rollback;
            let (rollbacks, deploys): (Vec<_>, Vec<_>) =
                history.iter().copied().partition(is_rollback);
            if !rollbacks.is_empty() && !deploys.iter().any(|row| counts(row)) {
                return Err(ApiError::not_found(format!(
                    "the last deployment before the rollbacks is not kept; {advice}"
                )));
            }
            compare(&state, &specs_after(&deploys, u64::MAX, false), &now)
        }
    };
    Ok(Json(differences))
}

fn of_rollback(state: &ClusterState, now: &Specs, rollback: &Deployment) -> Vec<ServiceDifference> {
    let mut specs = Vec::new();
    for step in &rollback.steps {
        let mut spec = step.spec.as_deref().cloned();
        if let Some((spec, current)) = spec.as_mut().zip(now.get(step.name.as_str())) {
            spec.continue_from(current);
        }
        specs.push((step.name.as_str(), spec));
    }

    let mut afterwards = now.clone();
    for (name, spec) in &specs {
        match spec {
            Some(spec) => afterwards.insert(name, spec),
            None => afterwards.remove(name),
        };
    }
    compare(state, now, &afterwards)
}

/// Returns what a deployment has changed, or `None` if the history no longer has the one before it.
///
/// The history lacks the changes that were made by hand. Only a service that has not changed since still knows them.
fn of_deployment(
    state: &ClusterState,
    history: &[&Deployment],
    number: u64,
) -> Option<Vec<ServiceDifference>> {
    let row = history.iter().find(|row| row.number == number)?;
    let earlier = Vec::from_iter(history.iter().filter(|row| row.number < number));
    let is_complete = earlier.len() as u64 + 1 == number;
    if !is_complete && !earlier.iter().any(|row| counts(row)) {
        return None;
    }

    let mut old = specs_after(history, number.saturating_sub(1), false);
    let mut unknown = Vec::new();
    for step in &row.steps {
        let name = step.name.as_str();
        let untouched = state
            .services
            .get(&step.service)
            .filter(|it| it.version == step.applied);
        match (
            step.action,
            untouched.and_then(|it| it.previous_spec.as_deref()),
        ) {
            (Some(StepAction::Created), _) => _ = old.remove(name),
            (Some(StepAction::Updated), Some(previous)) if step.undo.is_none() => {
                _ = old.insert(name, previous)
            }
            (Some(StepAction::Updated), _) => unknown.push(name),
            _ => {}
        }
    }

    let mut differences = compare(state, &old, &specs_after(history, number, true));
    unknown.retain(|name| differences.iter().all(|it| it.service != *name));
    differences.extend(unknown.into_iter().map(|name| ServiceDifference {
        service: name.to_owned(),
        change: "changed".to_owned(),
        ..ServiceDifference::default()
    }));
    differences.sort_by(|a, b| a.service.cmp(&b.service));
    Some(differences)
}

/// Whether the services have got all that the deployment asked for.
fn counts(row: &Deployment) -> bool {
    matches!(
        row.state,
        DeploymentState::Succeeded | DeploymentState::Replaced
    )
}

/// Returns what the deployments up to `number` have asked for. Of those that did not succeed, only a chosen one counts.
fn specs_after<'a>(history: &[&'a Deployment], number: u64, is_chosen: bool) -> Specs<'a> {
    let mut specs = Specs::new();
    for row in history.iter().filter(|row| row.number <= number) {
        if !(counts(row) || (is_chosen && row.number == number)) {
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
            differences.push(ServiceDifference {
                service: (*name).to_owned(),
                change: change.to_owned(),
                settings,
            });
        }
    }
    differences
}
