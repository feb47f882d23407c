//! Lists the objects that two stacks claim, and gives objects to a stack.
use axum::Json;
use minicloud_client::types::{AssignObjects, Changed};
use minicloud_core::access::ObjectKind;
use minicloud_core::command::AccessCommand;
use minicloud_core::state::{ClusterState, StackConflict};

use super::super::error::ApiError;
use super::super::extract::Body;
use super::super::{Context, State};

#[utoipa::path(
    get,
    path = "/v1/conflicts",
    security(("user" = ["administrator"])),
    operation_id = "list_conflicts",
    tag = "users",
    summary = "List the objects that more than one stack claims",
    responses((status = 200, body = Vec<StackConflict>), ApiError)
)]
pub(crate) async fn conflicts(api: State) -> Result<Json<Vec<StackConflict>>, ApiError> {
    Ok(Json(api.read().await?.stack_conflicts()))
}

#[utoipa::path(
    post,
    path = "/v1/conflicts/accept",
    security(("user" = ["administrator"])),
    operation_id = "accept_owners",
    tag = "users",
    summary = "End the conflicts of all objects that have a stack, and leave them there",
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn accept(api: State) -> Result<Json<Changed>, ApiError> {
    change(&api, AccessCommand::AcceptOwners).await.map(Json)
}

#[utoipa::path(
    post,
    path = "/v1/owners",
    security(("user" = ["administrator"])),
    operation_id = "assign_objects",
    tag = "users",
    summary = "Give objects to a stack",
    request_body = AssignObjects,
    responses((status = 200, body = Changed), ApiError)
)]
pub(crate) async fn assign(
    api: State,
    Body(request): Body<AssignObjects>,
) -> Result<Json<Changed>, ApiError> {
    let AssignObjects {
        stack, kind, names, ..
    } = request;
    if names.is_empty() {
        return Err(ApiError::invalid(
            "no object is named; add the field 'names'",
        ));
    }

    let command = AccessCommand::Assign {
        stack: stack.clone(),
        kind,
        names: names.clone(),
    };
    let mut changed = change(&api, command).await?;
    changed.warnings = warnings(&api.cluster()?.state(), &stack, kind, &names);
    Ok(Json(changed))
}

/// Returns a warning if the user lacks objects that are named after its stacks.
pub(super) fn conflicts_of(state: &ClusterState, user: &str) -> Option<String> {
    let mut conflicts = state.stack_conflicts();
    conflicts.retain(|conflict| conflict.users.iter().any(|name| name == user));

    let (first, others) = conflicts.split_first()?;
    let others = match others.len() {
        0 => String::new(),
        count => format!(" and {count} more"),
    };
    Some(format!(
        "another stack claims {} '{}'{others}, so user '{user}' has no access; see 'minicloud user conflicts'",
        first.kind, first.name
    ))
}

async fn change(api: &Context, command: AccessCommand) -> Result<Changed, ApiError> {
    Ok(Changed {
        index: api.change(command.into()).await?.index,
        warnings: Vec::new(),
    })
}

fn warnings(state: &ClusterState, stack: &str, kind: ObjectKind, names: &[String]) -> Vec<String> {
    let mut warnings = Vec::new();
    if !state.is_granted(stack) && state.founder_of(stack).is_none() {
        warnings.push(format!(
            "no user has the stack '{stack}', so only administrators have access"
        ));
    }
    for name in names {
        for service in state.foreign_users(kind, name) {
            warnings.push(format!(
                "service '{service}' of another stack still uses {kind} '{name}'"
            ));
        }
    }
    warnings
}
