//! The parts of a service that tables and templates show.
use minicloud_client::types::{Mode, ScheduleStatus, ServiceSummary};
use minicloud_core::time::Timestamp;

use super::{duration, milliseconds_now, ports};

/// The running and the desired tasks, such as `2/3`, and what decides their number.
pub(crate) fn replicas(service: &ServiceSummary) -> String {
    let detail = match (&service.schedule, service.job, service.autoscale) {
        (Some(schedule), ..) => format!(" ({})", next_run(schedule, milliseconds_now())),
        (_, Some(job), _) => format!(" ({}/{} completed)", job.completed, job.total),
        (.., Some(bounds)) => format!(" (auto {bounds})"),
        _ => String::new(),
    };
    format!(
        "{}/{}{detail}",
        service.replicas_running, service.replicas_desired
    )
}

/// For example `next run in 4 minutes`.
pub(crate) fn next_run(schedule: &ScheduleStatus, now_ms: u64) -> String {
    match schedule.next_at_ms {
        _ if schedule.is_paused => "paused".to_owned(),
        Some(at) => format!(
            "next run in {}",
            duration(at.since(Timestamp(now_ms))).to_lowercase()
        ),
        None => "no next run".to_owned(),
    }
}

pub(crate) fn ports_and_routes(service: &ServiceSummary) -> String {
    let mut entries = Vec::new();
    if !service.ports.is_empty() {
        entries.push(ports(&service.ports));
    }
    entries.extend(service.routes.iter().map(|route| route.name()));
    entries.extend(service.weight.map(|percent| format!("weight {percent}%")));
    entries.join(", ")
}

/// The mode in the wording of Docker.
pub(crate) fn mode(mode: Mode) -> &'static str {
    match mode {
        Mode::Replicated => "replicated",
        Mode::Global => "global",
        Mode::ReplicatedJob => "replicated job",
        Mode::GlobalJob => "global job",
    }
}
