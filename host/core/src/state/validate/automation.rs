//! Checks that sleep, autoscaling, a schedule and the limits for updates fit their service.
use crate::limits::{IDLE_TIMEOUT_MIN, REPLICAS_MAX};
use crate::spec::{Autoscale, ServiceMode, ServiceSpec, has_placeholder};

use super::{Checked, Setting, interval_max_hours, interval_max_ms};

pub(super) fn automation(spec: &ServiceSpec) -> Checked {
    let (automation, is_job) = (&spec.automation, spec.mode.is_job());
    if let Some(timeout_ms) = spec.task.settings.idle_timeout_ms {
        idle_timeout(spec, timeout_ms)?;
    }
    if let Some(bounds) = automation.autoscale {
        autoscale(spec, bounds)?;
    }

    if automation.schedule.is_some() && !is_job {
        return Setting::Schedule.advise(
            "only a job can have a schedule;",
            "set deploy.mode to replicated-job",
            "use --mode replicated-job, or --schedule off",
        );
    }
    if automation.watches_updates() && is_job {
        return Setting::UpdateLimits.advise(
            "a job has no rolling updates;",
            "remove their limits",
            "remove the --update flags",
        );
    }
    Ok(())
}

fn idle_timeout(spec: &ServiceSpec, timeout_ms: u64) -> Checked {
    if spec.mode.is_job() || spec.task.console {
        return Setting::IdleTimeout.advise(
            "a job cannot sleep;",
            "remove the idle timeout",
            "use --idle-timeout 0",
        );
    }
    if u128::from(timeout_ms) < IDLE_TIMEOUT_MIN.as_millis() || timeout_ms > interval_max_ms() {
        let rule = format!(
            "must be between {IDLE_TIMEOUT_MIN:?} and {} hours",
            interval_max_hours()
        );
        return Setting::IdleTimeout.breaks("--idle-timeout", &rule);
    }
    Ok(())
}

fn autoscale(spec: &ServiceSpec, bounds: Autoscale) -> Checked {
    let refuse = |problem: &str| {
        Setting::Autoscale.advise(problem, "remove the autoscaling", "use --autoscale off")
    };
    let ServiceMode::Replicated { replicas } = spec.mode else {
        return refuse("only a replicated service can autoscale;");
    };
    if let Some(volume) = spec.task.volumes().find(|name| !has_placeholder(name)) {
        return refuse(&format!(
            "more tasks would not help, because only one can use the volume '{volume}';"
        ));
    }

    if bounds.min == 0 || bounds.min > bounds.max || bounds.max > REPLICAS_MAX {
        return Setting::Autoscale.breaks(
            "--autoscale",
            &format!("must have bounds between 1 and {REPLICAS_MAX}"),
        );
    }
    if bounds
        .cpu_percent
        .is_some_and(|percent| !(1..=100).contains(&percent))
    {
        return Setting::AutoscaleCpu
            .breaks("--autoscale-cpu", "must be a percentage from 1 to 100");
    }
    within_bounds(spec, replicas)
}

pub(crate) fn within_bounds(spec: &ServiceSpec, replicas: u32) -> Checked {
    match spec.automation.autoscale {
        Some(bounds) if bounds.nearest(replicas) != replicas => Setting::Replicas.advise(
            &format!("service '{}' autoscales between {} and {} replicas;", spec.name, bounds.min, bounds.max),
            "use a number between them",
            "use a number between them, or 0, or change them with 'minicloud service update --autoscale MIN:MAX'",
        ),
        _ => Ok(()),
    }
}
