//! The health check that a Dockerfile declares.
use std::collections::BTreeMap;

use minicloud_core::units::parse_duration_ms;

use crate::health::{Health, health};
use crate::limits::Budget;
use crate::model::{At, HealthModel, Milliseconds, Test};
use crate::place::{Error, Place, Result};

/// Translates the `HEALTHCHECK` of a Dockerfile. `test` has the form of a compose file. The durations and retries of
/// `own` take precedence.
pub fn health_of_image(
    test: &[String],
    options: &BTreeMap<String, String>,
    own: &HealthModel,
    env: &BTreeMap<String, String>,
    skip: &[String],
    at: &Place,
) -> Result<Option<Health>> {
    let invalid = |name: &str| {
        Error::at(
            at,
            format!(
                "invalid value '{:.40}' of {name}: correct it",
                options[name]
            ),
        )
    };
    let duration = |name: &str| {
        let parse = |text: &String| {
            parse_duration_ms(text)
                .map(Milliseconds)
                .map_err(|_| invalid(name))
        };
        options.get(name).map(parse).transpose()
    };
    let retries = options
        .get("retries")
        .map(|count| count.parse().map_err(|_| invalid("retries")));

    let value = HealthModel {
        test: Some(At {
            value: Test::List(test.to_vec()),
            at: at.clone(),
        }),
        interval: own.interval.or(duration("interval")?),
        timeout: own.timeout.or(duration("timeout")?),
        retries: own.retries.or(retries.transpose()?),
        start_period: own.start_period.or(duration("start_period")?),
        disable: false,
    };
    let at = at.clone();
    health(&At { value, at }, env, skip, &Budget::default())
}
