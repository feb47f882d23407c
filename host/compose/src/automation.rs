//! Reads the keys for autoscaling, schedules and watched updates.

use minicloud_core::spec::{Automation, AutomationChange, Overlap};

use crate::model::{At, MinicloudModel, OverlapValue};
use crate::place::{Error, Result};

/// The change is checked after each key, so that an error has the position of its key.
pub(crate) fn change(model: &MinicloudModel) -> Result<AutomationChange> {
    let mut change = AutomationChange::default();
    add(&mut change, &model.autoscale, |change, text| {
        change.autoscale = Some(text)
    })?;
    let cpu = model.autoscale_cpu.as_ref().map(percentage).transpose()?;
    add(&mut change, &cpu, |change, percent| {
        change.autoscale_cpu_percent = Some(percent)
    })?;

    add(&mut change, &model.schedule, |change, text| {
        change.schedule = Some(text)
    })?;
    add(&mut change, &model.timezone, |change, name| {
        change.timezone = Some(name)
    })?;
    add(&mut change, &model.time_limit, |change, limit| {
        change.time_limit_ms = Some(limit.0)
    })?;
    add(&mut change, &model.catch_up, |change, value| {
        change.catches_up = Some(value)
    })?;
    add(&mut change, &model.overlap, |change, value| {
        change.overlap = Some(match value {
            OverlapValue::Skip => Overlap::Skip,
            OverlapValue::Queue => Overlap::Queue,
            OverlapValue::Replace => Overlap::Replace,
        });
    })?;

    add(&mut change, &model.update_max_error_rate, |change, text| {
        change.update_max_error_rate = Some(text)
    })?;
    change.update_max_latency_ms = model.update_max_latency.map(|limit| limit.0);
    Ok(change)
}

fn percentage(At { value, at }: &At<String>) -> Result<At<u32>> {
    let advice = |_| Error::at(at, "invalid percentage: use a whole number such as 70");
    Ok(At {
        value: value.trim_end_matches('%').parse().map_err(advice)?,
        at: at.clone(),
    })
}

fn add<T: Clone>(
    change: &mut AutomationChange,
    key: &Option<At<T>>,
    set: impl Fn(&mut AutomationChange, T),
) -> Result<()> {
    let Some(At { value, at }) = key else {
        return Ok(());
    };
    set(change, value.clone());
    change
        .apply(&mut Automation::default())
        .map_err(|message| Error::at(at, message))
}
