//! Running services: compose files, images, updates, jobs, volumes and limits.
mod automation;
mod compose;
pub mod copies;
pub mod corrupt_registry;
mod foreground_tasks;
pub mod hostile;
mod images;
mod instances;
mod jobs;
mod other_registries;
pub mod overlapping_stacks;
mod overload;
mod pending_tasks;
mod previews;
mod project_safety;
mod redis_library;
mod registry;
mod registry_logins;
mod secrets;
#[cfg(target_os = "linux")]
mod slow_compiler;
mod slow_requests;
mod temporary_files;
mod undelete;
mod updates;
pub mod volume_data;
