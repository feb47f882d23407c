//! The parts of a service that tables and templates show.
use minicloud_client::types::{Mode, ServiceSummary};

use super::ports;

/// The running and the desired tasks, such as `2/3`.
pub fn replicas(service: &ServiceSummary) -> String {
    let completed = service.job.map_or_else(String::new, |job| {
        format!(" ({}/{} completed)", job.completed, job.total)
    });
    format!(
        "{}/{}{completed}",
        service.replicas_running, service.replicas_desired
    )
}

pub fn ports_and_routes(service: &ServiceSummary) -> String {
    let mut entries = Vec::new();
    if !service.ports.is_empty() {
        entries.push(ports(&service.ports));
    }
    entries.extend(service.routes.iter().map(|route| route.name()));
    entries.extend(service.weight.map(|percent| format!("weight {percent}%")));
    entries.join(", ")
}

/// The mode in the wording of Docker.
pub fn mode(mode: Mode) -> &'static str {
    match mode {
        Mode::Replicated => "replicated",
        Mode::Global => "global",
        Mode::ReplicatedJob => "replicated job",
        Mode::GlobalJob => "global job",
    }
}
