//! The mode of a service: whether it is replicated, global or a job, and how many tasks it has.
//!
//! `create` and `update` call it.
use minicloud_client::types::{Mode, UpdateService};
use minicloud_core::spec::ServiceMode;

use crate::SpecError;

/// Combines a mode with its numbers, which come from the request or from the previous spec.
pub(super) fn mode(
    mode: Mode,
    replicas: Option<u32>,
    max_concurrent: Option<u32>,
) -> Result<ServiceMode, SpecError> {
    if mode.is_per_node() && replicas.is_some() {
        return Err(SpecError::invalid(
            "a global service has one task per node; remove --replicas, or use another --mode",
        ));
    }
    if mode != Mode::ReplicatedJob && max_concurrent.is_some() {
        return Err(SpecError::invalid(
            "--max-concurrent is only supported for replicated jobs; remove it, or use --mode replicated-job",
        ));
    }

    Ok(match mode {
        Mode::Replicated => ServiceMode::Replicated {
            replicas: replicas.unwrap_or(1),
        },
        Mode::Global => ServiceMode::Global,
        Mode::ReplicatedJob => ServiceMode::ReplicatedJob {
            total: replicas.unwrap_or(1),
            max_concurrent: max_concurrent.unwrap_or_default(),
        },
        Mode::GlobalJob => ServiceMode::GlobalJob,
    })
}

/// Returns the mode after an update. Numbers that are not in the request stay the same, if the new
/// mode supports them.
pub(super) fn changed_mode(
    old: ServiceMode,
    request: &UpdateService,
) -> Result<ServiceMode, SpecError> {
    let new = request.mode.unwrap_or(old.into());
    let mut replicas = request.replicas;
    let mut max_concurrent = request.max_concurrent;
    match old {
        ServiceMode::Replicated {
            replicas: old_replicas,
        } if !new.is_per_node() => {
            replicas = replicas.or(Some(old_replicas));
        }
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent: old_maximum,
        } if !new.is_per_node() => {
            replicas = replicas.or(Some(total));
            if new == Mode::ReplicatedJob {
                max_concurrent = max_concurrent.or(Some(old_maximum));
            }
        }
        _ => {}
    }
    mode(new, replicas, max_concurrent)
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::CreateService;

    use super::super::tests::created;
    use super::*;

    fn job(total: u32, max_concurrent: u32) -> ServiceMode {
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent,
        }
    }

    #[test]
    fn a_job_has_a_total_and_a_maximum_of_concurrent_tasks() {
        let request = |mode, replicas, max_concurrent| CreateService {
            mode,
            replicas,
            max_concurrent,
            ..Default::default()
        };

        assert_eq!(
            created(request(Mode::ReplicatedJob, None, None))
                .unwrap()
                .mode,
            job(1, 0)
        );
        assert_eq!(
            created(request(Mode::ReplicatedJob, Some(5), Some(2)))
                .unwrap()
                .mode,
            job(5, 2)
        );
        assert_eq!(
            created(request(Mode::GlobalJob, None, None)).unwrap().mode,
            ServiceMode::GlobalJob
        );

        for invalid in [
            request(Mode::GlobalJob, Some(2), None),
            request(Mode::GlobalJob, None, Some(2)),
            request(Mode::Replicated, Some(2), Some(1)),
        ] {
            assert!(created(invalid).is_err());
        }
    }

    #[test]
    fn a_changed_mode_keeps_the_numbers_that_it_supports() {
        let change = |old, request: UpdateService| changed_mode(old, &request).unwrap();
        let to = |mode| UpdateService {
            mode: Some(mode),
            ..Default::default()
        };

        assert_eq!(
            change(
                job(5, 2),
                UpdateService {
                    replicas: Some(7),
                    ..Default::default()
                }
            ),
            job(7, 2)
        );
        assert_eq!(
            change(
                job(5, 2),
                UpdateService {
                    max_concurrent: Some(0),
                    ..Default::default()
                }
            ),
            job(5, 0)
        );
        assert_eq!(
            change(job(5, 2), to(Mode::Replicated)),
            ServiceMode::Replicated { replicas: 5 }
        );
        assert_eq!(
            change(job(5, 2), to(Mode::GlobalJob)),
            ServiceMode::GlobalJob
        );
        assert_eq!(
            change(
                ServiceMode::Replicated { replicas: 3 },
                to(Mode::ReplicatedJob)
            ),
            job(3, 0)
        );
    }
}
