//! A change to the settings of automation, as flags and compose files give it.
//!
//! Schedules are checked here and not in `apply`, because managers of two versions can know different time zones.
use serde::{Deserialize, Serialize};

use crate::spec::{Automation, Autoscale, Overlap, Schedule};

const OFF: &str = "off";

/// An absent setting keeps its value. The text `off` and the number 0 remove a setting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(default, deny_unknown_fields)]
pub struct AutomationChange {
    /// The bounds of the replicas, such as `1:20`.
    pub autoscale: Option<String>,
    pub autoscale_cpu_percent: Option<u32>,
    /// An expression such as `*/5 * * * *`.
    pub schedule: Option<String>,
    pub timezone: Option<String>,
    pub overlap: Option<Overlap>,
    pub time_limit_ms: Option<u64>,
    pub catches_up: Option<bool>,
    /// A percentage such as `1%`.
    pub update_max_error_rate: Option<String>,
    pub update_max_latency_ms: Option<u64>,
}

impl AutomationChange {
    pub fn is_empty(&self) -> bool {
        *self == AutomationChange::default()
    }

    /// Whether the change gives a service a schedule.
    pub fn adds_schedule(&self) -> bool {
        self.schedule.as_deref().is_some_and(|text| text != OFF)
    }

    /// The error says what is wrong and what to do. It names no flag.
    pub fn apply(&self, automation: &mut Automation) -> Result<(), String> {
        automation.autoscale = self.changed_autoscale(automation.autoscale)?;
        automation.schedule = self.changed_schedule(automation.schedule.take())?;

        if let Some(text) = &self.update_max_error_rate {
            automation.update_max_error_ppm = error_rate(text)?;
        }
        if let Some(latency_ms) = self.update_max_latency_ms {
            automation.update_max_latency_ms = (latency_ms > 0).then_some(latency_ms);
        }
        Ok(())
    }

    fn changed_autoscale(&self, old: Option<Autoscale>) -> Result<Option<Autoscale>, String> {
        let new = match self.autoscale.as_deref() {
            None => old,
            Some(OFF) => None,
            Some(text) => Some(bounds(text)?),
        };

        let old_percent = old
            .filter(|_| new.is_some())
            .and_then(|old| old.cpu_percent);
        let cpu_percent = self
            .autoscale_cpu_percent
            .or(old_percent)
            .filter(|percent| *percent > 0);
        if new.is_none() && cpu_percent.is_some() {
            return Err("a CPU target needs autoscaling: also give the bounds of the replicas, such as 1:20".to_owned());
        }
        Ok(new.map(|new| Autoscale { cpu_percent, ..new }))
    }

    fn changed_schedule(&self, old: Option<Schedule>) -> Result<Option<Schedule>, String> {
        let has_details = self.timezone.is_some()
            || self.overlap.is_some()
            || self.time_limit_ms.is_some()
            || self.catches_up.is_some();
        let mut schedule = match (self.schedule.as_deref(), old) {
            (Some(OFF), _) | (None, None) if has_details => {
                return Err(
                    "a time zone, an overlap, a time limit and catching up need a schedule: \
                            also give one, such as '0 3 * * *'"
                        .to_owned(),
                );
            }
            (Some(OFF), _) | (None, None) => return Ok(None),
            (None, Some(old)) => old,
            (Some(text), old) => Schedule {
                expression: Vec::from_iter(text.split_whitespace()).join(" "),
                ..old.unwrap_or_default()
            },
        };

        schedule.timezone = self.timezone.clone().or(schedule.timezone);
        schedule.overlap = self.overlap.unwrap_or(schedule.overlap);
        schedule.time_limit_ms = self
            .time_limit_ms
            .or(schedule.time_limit_ms)
            .filter(|limit| *limit > 0);
        schedule.skips_missed = self
            .catches_up
            .map_or(schedule.skips_missed, |catches_up| !catches_up);
        schedule.calendar()?;
        Ok(Some(schedule))
    }
}

fn bounds(text: &str) -> Result<Autoscale, String> {
    let (min, max) = text.split_once(':').unwrap_or_default();
    match (min.trim().parse(), max.trim().parse()) {
        (Ok(0), Ok(_)) => Err(format!(
            "invalid bounds '{text:.40}': use at least 1 replica; an idle timeout lets the last task sleep"
        )),
        (Ok(min), Ok(max)) if min <= max => Ok(Autoscale {
            min,
            max,
            cpu_percent: None,
        }),
        _ => Err(format!(
            "invalid bounds '{text:.40}': use MIN:MAX, such as 1:20, or 'off'"
        )),
    }
}

/// Returns millionths. A number without `%` is ambiguous.
fn error_rate(text: &str) -> Result<Option<u32>, String> {
    if text == OFF {
        return Ok(None);
    }
    let number = text
        .strip_suffix('%')
        .and_then(|number| number.trim().parse::<f64>().ok());
    match number {
        Some(percent @ 0.0..100.0) => Ok(Some((percent * 1e4).round() as u32)),
        _ => Err(format!(
            "invalid error rate '{text:.40}': use a percentage below 100, such as 1%, or 'off'"
        )),
    }
}
