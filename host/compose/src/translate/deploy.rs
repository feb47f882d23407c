//! Translates the section `deploy` of a service, and the older keys with the same meaning.
use minicloud_core::spec::{
    Constraint, FailureAction, Resources, RestartCondition, RestartPolicy, UpdateOrder,
};

use super::Context;
use crate::model::{
    ActionValue, At, DeployMode, OrderValue, RestartValue, ServiceModel, UpdateModel,
};
use crate::place::{Error, Place, Result};
use crate::project::{Flavour, Mode, Update};
use crate::suggest::hint_or_list;

impl Context<'_> {
    /// The restart policy: `deploy.restart_policy`, else `restart`, else the default of the flavour.
    pub(super) fn restart(&self, model: &ServiceModel) -> Result<RestartPolicy> {
        if let Some(policy) = model.deploy.restart_policy {
            return Ok(RestartPolicy {
                condition: match policy.condition {
                    Some(RestartValue::None) => RestartCondition::None,
                    Some(RestartValue::OnFailure) => RestartCondition::OnFailure,
                    Some(RestartValue::Any) | None => RestartCondition::Any,
                },
                delay_ms: policy.delay.map(|delay| delay.0),
                max_attempts: policy.max_attempts.unwrap_or(0),
                window_ms: policy.window.map_or(0, |window| window.0),
            });
        }

        let policy = |condition, max_attempts| RestartPolicy {
            condition,
            max_attempts,
            ..RestartPolicy::default()
        };
        let Some(restart) = &model.restart else {
            return Ok(match self.flavour {
                Flavour::Compose => policy(RestartCondition::None, 0),
                Flavour::Stack => RestartPolicy::default(),
            });
        };
        match restart.value.as_str() {
            "no" | "false" | "" => Ok(policy(RestartCondition::None, 0)),
            "always" | "unless-stopped" => Ok(policy(RestartCondition::Any, 0)),
            "on-failure" => Ok(policy(RestartCondition::OnFailure, 0)),
            other => {
                let attempts = other.strip_prefix("on-failure:");
                if let Some(attempts) = attempts.and_then(|attempts| attempts.parse().ok()) {
                    return Ok(policy(RestartCondition::OnFailure, attempts));
                }
                let known = ["no", "always", "on-failure", "unless-stopped"];
                let hint = hint_or_list(other, &known);
                Err(Error::at(
                    &restart.at,
                    format!("invalid restart policy '{other}'{hint}"),
                ))
            }
        }
    }
}

pub(super) fn mode(
    key: &str,
    model: &ServiceModel,
    scale: Option<u32>,
    at: &Place,
) -> Result<Mode> {
    let deploy = &model.deploy;
    if let (Some(replicas), Some(model_scale)) = (deploy.replicas, model.scale)
        && replicas != model_scale
        && scale.is_none()
    {
        return Err(Error::at(
            at,
            format!(
                "service '{key}' sets scale to {model_scale} and deploy.replicas to {replicas}: remove one of them"
            ),
        ));
    }
    let replicas = scale.or(deploy.replicas).or(model.scale);

    let is_job = matches!(
        deploy.mode,
        DeployMode::ReplicatedJob | DeployMode::GlobalJob
    );
    let has_update_settings = update(&deploy.update_config) != Update::default()
        || update(&deploy.rollback_config) != Update::default();
    if is_job && has_update_settings {
        return Err(Error::at(
            at,
            format!(
                "service '{key}' is a job, and a job is not updated task by task: remove update_config and rollback_config"
            ),
        ));
    }

    match (deploy.mode, replicas) {
        (DeployMode::Replicated, replicas) => Ok(Mode::Replicated {
            replicas: replicas.unwrap_or(1),
        }),
        (DeployMode::ReplicatedJob, replicas) => Ok(Mode::ReplicatedJob {
            completions: replicas.unwrap_or(1),
        }),
        (DeployMode::Global, None) => Ok(Mode::Global),
        (DeployMode::GlobalJob, None) => Ok(Mode::GlobalJob),
        (DeployMode::Global | DeployMode::GlobalJob, Some(_)) => Err(Error::at(
            at,
            format!(
                "service '{key}' is global and runs one task on each node: remove the number of replicas"
            ),
        )),
    }
}

pub(super) fn constraints(texts: &[At<String>]) -> Result<Vec<Constraint>> {
    let mut constraints = Vec::new();
    for At { value: text, at } in texts {
        let constraint = text.parse::<Constraint>();
        constraints.push(constraint.map_err(|error| Error::at(at, error.to_string()))?);
    }
    Ok(constraints)
}

/// The limits and reservations. `deploy.resources` takes precedence over the older keys.
pub(super) fn resources(model: &ServiceModel) -> Resources {
    let limits = model.deploy.resources.limits;
    let reservations = model.deploy.resources.reservations;

    let limit_memory = limits.memory.or(model.mem_limit);
    let limit_cpu = limits.cpus.or(model.cpus);
    let reserve_memory = reservations.memory.or(model.mem_reservation);
    Resources {
        limit_memory_bytes: limit_memory.map_or(0, |bytes| bytes.0),
        limit_cpu_millis: limit_cpu.map_or(0, |cores| cores.0),
        reserve_memory_bytes: reserve_memory.map_or(0, |bytes| bytes.0),
        reserve_cpu_millis: reservations.cpus.map_or(0, |cores| cores.0),
    }
}

pub(super) fn update(model: &UpdateModel) -> Update {
    Update {
        parallelism: model.parallelism,
        delay_ms: model.delay.map(|delay| delay.0),
        order: model.order.map(|order| match order {
            OrderValue::StartFirst => UpdateOrder::StartFirst,
            OrderValue::StopFirst => UpdateOrder::StopFirst,
        }),
        monitor_ms: model.monitor.map(|monitor| monitor.0),
        failure_action: model.failure_action.map(|action| match action {
            ActionValue::Pause => FailureAction::Pause,
            ActionValue::Continue => FailureAction::Continue,
            ActionValue::Rollback => FailureAction::Rollback,
        }),
        max_failure_permille: model.max_failure_ratio.map(|ratio| ratio.0),
    }
}
