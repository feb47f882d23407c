//! Checks the template of tasks: the image, arguments, environment, health check and limits.
//!
//! `service` calls it. `mounts` checks the mounts, secrets and configs.
use crate::command::Rejection;
use crate::limits;
use crate::spec::{HealthCheck, HealthProbe, TaskTemplate};

use super::mounts::{files, mounts};
use super::{at_most, egress, interval_max_hours, interval_max_ms, invalid, name, sample};

pub(super) fn template(template: &TaskTemplate) -> Result<(), Rejection> {
    if template.image.name.is_empty() {
        return invalid(
            "the name of the image is empty: use for example redis, or the path of a component file"
                .to_owned(),
        );
    }

    args_and_env(template)?;
    egress(&template.egress)?;
    mounts(template)?;
    files(template)?;
    buckets(template)?;
    if let Some(hostname) = &template.hostname {
        name("hostname", &sample(hostname))?;
    }
    if let Some(check) = &template.health {
        health(check)?;
    }

    if template.http_port == 0 {
        return invalid(
            "invalid HTTP port 0: use --http-port with a port from 1 to 65535".to_owned(),
        );
    }
    if template.concurrency == Some(0) {
        return invalid("invalid concurrency 0: use --concurrency with 1 or more".to_owned());
    }
    if let Some(timeout) = template.request_timeout()
        && (timeout < limits::REQUEST_TIMEOUT_MIN || timeout.as_millis() > interval_max_ms().into())
    {
        return invalid(format!(
            "invalid request timeout {timeout:?}: use {:?} to {} hours, or 0 for no limit",
            limits::REQUEST_TIMEOUT_MIN,
            interval_max_hours()
        ));
    }

    let resources = &template.resources;
    if (1..limits::TASK_MEMORY_MIN_BYTES).contains(&resources.limit_memory_bytes) {
        return invalid(format!(
            "a memory limit of {} bytes is too low: the minimum is {} bytes",
            resources.limit_memory_bytes,
            limits::TASK_MEMORY_MIN_BYTES
        ));
    }

    let delay_ms = template.restart.delay_ms.unwrap_or(0);
    if template.stop_grace_ms > interval_max_ms() || delay_ms > interval_max_ms() {
        return invalid(format!(
            "the stop grace period and the restart delay must be at most {} hours",
            interval_max_hours()
        ));
    }
    Ok(())
}

fn args_and_env(template: &TaskTemplate) -> Result<(), Rejection> {
    let mut bytes = 0;
    for argument in &template.args {
        bytes += argument.len();
    }
    for (name, value) in &template.env {
        bytes += name.len() + value.len();
    }
    if bytes > limits::TASK_TEXT_BYTES_MAX {
        return invalid(format!(
            "the arguments and environment variables are too long: the maximum is {} bytes in total",
            limits::TASK_TEXT_BYTES_MAX
        ));
    }

    for name in template.env.keys() {
        if name.is_empty() || name.contains(['=', '\0']) {
            return invalid(format!(
                "invalid name '{name}' of an environment variable: use --env NAME=VALUE"
            ));
        }
    }
    Ok(())
}

fn buckets(template: &TaskTemplate) -> Result<(), Rejection> {
    let buckets = &template.keyvalue;
    at_most(
        "key-value buckets",
        buckets.len(),
        limits::BUCKETS_PER_TASK_MAX,
    )?;

    for (index, bucket) in buckets.iter().enumerate() {
        let name = &bucket.spec.name;
        if buckets[..index]
            .iter()
            .any(|other| other.spec.name == *name)
        {
            return invalid(format!(
                "two key-value buckets have the name '{name}'; use a different name for each"
            ));
        }
    }
    Ok(())
}

fn health(check: &HealthCheck) -> Result<(), Rejection> {
    match &check.probe {
        HealthProbe::Http { path, .. }
            if !path.starts_with('/') || !path.bytes().all(|c| c.is_ascii_graphic()) =>
        {
            return invalid(format!(
                "invalid path '{path}': use --health-http with /PATH or :PORT/PATH"
            ));
        }
        HealthProbe::Http { path, .. } if path.len() > limits::HEALTH_PATH_BYTES_MAX => {
            return invalid(format!(
                "the path of the health check is too long: the maximum is {} bytes",
                limits::HEALTH_PATH_BYTES_MAX
            ));
        }
        HealthProbe::Http { port: Some(0), .. } | HealthProbe::Tcp { port: 0 } => {
            return invalid(
                "invalid port 0 of the health check: use a port from 1 to 65535".to_owned(),
            );
        }
        HealthProbe::Http { .. } | HealthProbe::Tcp { .. } => {}
    }

    let interval_min_ms = limits::HEALTH_INTERVAL_MIN.as_millis() as u64;
    if !(interval_min_ms..=interval_max_ms()).contains(&check.interval_ms) {
        return invalid(format!(
            "--health-interval must be between {interval_min_ms} ms and {} hours",
            interval_max_hours()
        ));
    }
    if !(1..=interval_max_ms()).contains(&check.timeout_ms) {
        return invalid(format!(
            "--health-timeout must be between 1 ms and {} hours",
            interval_max_hours()
        ));
    }
    if check.start_period_ms > interval_max_ms() {
        return invalid(format!(
            "--health-start-period must be at most {} hours",
            interval_max_hours()
        ));
    }
    if check.retries == 0 {
        return invalid(
            "--health-retries must be at least 1; with 0 every task would be unhealthy".to_owned(),
        );
    }
    Ok(())
}
