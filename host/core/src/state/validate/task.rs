//! Checks the template of tasks: the image, arguments, environment, health check and limits.
//!
//! `service` calls it. `mounts` checks the mounts, secrets and configs.
use std::collections::BTreeMap;

use crate::limits;
use crate::spec::{HealthCheck, HealthProbe, TaskTemplate};
use crate::version::ClusterVersion;

use super::mounts::{files, mounts};
use super::{
    Checked, Setting, at_most, egress, interval_max_hours, interval_max_ms, invalid, names, sample,
};

pub(super) fn template(template: &TaskTemplate, version: ClusterVersion) -> Checked {
    if template.image.name.is_empty() {
        return invalid(
            "the name of the image is empty: use for example redis, or the path of a component file"
                .to_owned(),
        );
    }

    args_and_env(template)?;
    template.settings.check().or_else(invalid)?;
    egress(&template.egress)?;
    Setting::Mounts.of(mounts(template, version))?;
    let first_files = if template.secrets.is_empty() {
        Setting::Configs
    } else {
        Setting::Secrets
    };
    first_files.of(files(template))?;
    Setting::Buckets.of(buckets(template))?;
    if let Some(hostname) = &template.hostname {
        Setting::Hostname.of(names::hostname(&sample(hostname), version))?;
    }
    if let Some(check) = &template.health {
        Setting::HealthProbe.of(health(check))?;
    }

    if template.http_port == 0 {
        return Setting::HttpPort.advise(
            "invalid HTTP port 0:",
            "use a port from 1 to 65535",
            "use --http-port with a port from 1 to 65535",
        );
    }
    if template.concurrency == Some(0) {
        return Setting::Concurrency.advise(
            "invalid concurrency 0:",
            "use 1 or more",
            "use --concurrency with 1 or more",
        );
    }
    if let Some(timeout) = template.request_timeout()
        && (timeout < limits::REQUEST_TIMEOUT_MIN || timeout.as_millis() > interval_max_ms().into())
    {
        return Setting::RequestTimeout.invalid(format!(
            "invalid request timeout {timeout:?}: use {:?} to {} hours, or 0 for no limit",
            limits::REQUEST_TIMEOUT_MIN,
            interval_max_hours()
        ));
    }

    let resources = &template.resources;
    if (1..limits::TASK_MEMORY_MIN_BYTES).contains(&resources.limit_memory_bytes) {
        return Setting::MemoryLimit.invalid(format!(
            "a memory limit of {} bytes is too low: the minimum is {} bytes",
            resources.limit_memory_bytes,
            limits::TASK_MEMORY_MIN_BYTES
        ));
    }

    let delay_ms = template.restart.delay_ms.unwrap_or(0);
    if template.stop_grace_ms > interval_max_ms() || delay_ms > interval_max_ms() {
        let setting = if delay_ms > interval_max_ms() {
            Setting::RestartDelay
        } else {
            Setting::StopGrace
        };
        return setting.invalid(format!(
            "the stop grace period and the restart delay must be at most {} hours",
            interval_max_hours()
        ));
    }
    Ok(())
}

fn args_and_env(template: &TaskTemplate) -> Checked {
    let mut bytes = 0;
    for argument in &template.args {
        bytes += argument.len();
    }
    let longer = if bytes > limits::TASK_TEXT_BYTES_MAX / 2 {
        Setting::Args
    } else {
        Setting::Env
    };

    for (name, value) in &template.env {
        bytes += name.len() + value.len();
    }
    if bytes > limits::TASK_TEXT_BYTES_MAX {
        return longer.invalid(format!(
            "the arguments and environment variables are too long: the maximum is {} bytes in total",
            limits::TASK_TEXT_BYTES_MAX
        ));
    }

    for name in template.env.keys() {
        if name.is_empty() || name.contains(['=', '\0']) {
            let problem = format!("invalid name '{name}' of an environment variable:");
            return Setting::Env.advise(&problem, "use NAME=VALUE", "use --env NAME=VALUE");
        }
    }
    Ok(())
}

fn buckets(template: &TaskTemplate) -> Checked {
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

fn are_headers(headers: &BTreeMap<String, String>) -> bool {
    let is_name = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || "-_.".contains(c);
    let is_header = |(name, value): (&String, &String)| {
        let is_value = value.chars().all(|c| c == ' ' || c.is_ascii_graphic());
        !name.is_empty() && name.chars().all(is_name) && is_value
    };
    let sizes = headers.iter().map(|(name, value)| name.len() + value.len());
    sizes.sum::<usize>() <= limits::HEALTH_PATH_BYTES_MAX && headers.iter().all(is_header)
}

fn health(check: &HealthCheck) -> Checked {
    match &check.probe {
        HealthProbe::Http { path, .. }
            if !path.starts_with('/') || !path.bytes().all(|c| c.is_ascii_graphic()) =>
        {
            return Setting::HealthProbe.advise(
                &format!("invalid path '{path}':"),
                "write spaces and other special characters as %XX",
                "use --health-http with /PATH or :PORT/PATH",
            );
        }
        HealthProbe::Http { path, .. } if path.len() > limits::HEALTH_PATH_BYTES_MAX => {
            return invalid(format!(
                "the path of the health check is too long: the maximum is {} bytes",
                limits::HEALTH_PATH_BYTES_MAX
            ));
        }
        HealthProbe::Http { headers, .. } if !are_headers(headers) => {
            return invalid(format!(
                "invalid headers of the health check: use names in lower case, values in ASCII, and at most {} bytes",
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
    let hours = interval_max_hours();
    if !(interval_min_ms..=interval_max_ms()).contains(&check.interval_ms) {
        let rule = format!("must be between {interval_min_ms} ms and {hours} hours");
        return Setting::HealthInterval.breaks("--health-interval", &rule);
    }
    if !(1..=interval_max_ms()).contains(&check.timeout_ms) {
        let rule = format!("must be between 1 ms and {hours} hours");
        return Setting::HealthTimeout.breaks("--health-timeout", &rule);
    }
    if check.start_period_ms > interval_max_ms() {
        let rule = format!("must be at most {hours} hours");
        return Setting::HealthStartPeriod.breaks("--health-start-period", &rule);
    }
    if check.retries == 0 {
        let rule = "must be at least 1; with 0 every task would be unhealthy";
        return Setting::HealthRetries.breaks("--health-retries", rule);
    }
    Ok(())
}
