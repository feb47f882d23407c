//! Running services: compose files, images, updates, jobs, volumes and limits.
mod automation;
mod compose;
pub(crate) mod copies;
pub(crate) mod corrupt_registry;
mod foreground_tasks;
pub(crate) mod hostile;
mod images;
mod instances;
mod jobs;
mod other_registries;
pub(crate) mod overlapping_stacks;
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
pub(crate) mod volume_data;
