//! `deploy` on a cluster before version 0.5, where the command itself changes one group of services after the other.
use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_client::types::Outcome;
use minicloud_compose::{Condition, Loaded, Project, Service, start_order};
use minicloud_core::spec::{TaskTemplate, UpdateState};

use super::Deploy;
use super::undo::Undo;
use crate::flags::service::WaitFlags;
use crate::project::deployment::awaited;
use crate::project::files::{self, Names, title};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::wait::ProgressTimeout;
use crate::project::{declare, stack, wait};
use crate::rollout::progress::{self, Goal};
use crate::terminal::output::{say, warn};

/// The default of `deploy --timeout`.
const DEPLOY_PROGRESS_TIMEOUT: Duration = Duration::from_secs(120);
const OLD_CLUSTER_WARNING: &str = "before version 0.5, a cluster takes no snapshot and keeps no history, and the deployment breaks off if this command ends";

/// A deployment whose images, networks, volumes and files exist.
struct Rollout<'a> {
    client: &'a Client,
    loaded: &'a Loaded,
    project: &'a Project,
    images: BTreeMap<String, Resolved>,
    names: Names,
    progress_timeout: ProgressTimeout,
}

impl Deploy {
    pub(super) async fn deploy_stepwise(
        &self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        removed: &[String],
    ) -> anyhow::Result<()> {
        eprintln!("warning: {OLD_CLUSTER_WARNING}");
        let images = image::resolve_all(client, loaded, project, BuildWhen::Always, None).await?;
        declare::check(client, loaded, project, &images).await?;

        let (created, names) = declare::dependencies(client, project).await?;
        for object in created {
            say!("{object}  created");
        }

        let rollout = Rollout {
            client,
            loaded,
            project,
            images,
            names,
            progress_timeout: ProgressTimeout::from_flag(self.timeout, DEPLOY_PROGRESS_TIMEOUT),
        };
        let mut undo = Undo::begin(client, project).await?;
        if let Err(error) = rollout.run(&mut undo).await {
            return Err(undo
                .run(client, error, rollout.progress_timeout.usual())
                .await);
        }

        for name in removed {
            client.remove_service(name).await?;
            progress::wait_for_removal(client, name, WaitFlags::QUIET).await?;
            say!("Service {name}  removed");
        }
        let is_own = |labels: &_| stack::is_of(labels, &project.name);
        for file in files::prune(client, is_own, &rollout.names).await? {
            say!("{} {}  removed", title(file.kind), file.name);
        }
        Ok(())
    }
}

impl Rollout<'_> {
    /// Updates the services in groups. Each group depends only on earlier ones.
    async fn run(&self, undo: &mut Undo) -> anyhow::Result<()> {
        let awaited = awaited(self.project);
        for group in start_order(&self.project.services)? {
            let mut waits = Vec::new();
            for service in group {
                let is_awaited = awaited.contains(&service.key);
                let ends = service.is_job() || is_awaited;
                self.abandon_update(service).await;
                let before = self.template(service).await;
                let outcome = self.declare(service).await?;
                undo.note(service, outcome, ends);

                // A job such as a migration runs once for each deployment: its database may be another one.
                let repeats = is_awaited && before == self.template(service).await;
                if repeats {
                    declare::restart(self.client, &service.name).await?;
                }

                // The last update of an unchanged service may have been rolled back.
                let (action, goal) = match outcome {
                    Outcome::Created => ("created", Goal::NewVersion),
                    Outcome::Updated => ("updated", Goal::NewVersion),
                    Outcome::Unchanged if repeats => ("runs again", Goal::NewVersion),
                    Outcome::Unchanged => ("unchanged", Goal::ReplicaCount),
                };
                say!("Service {}  {action}", service.name);

                waits.push(async move {
                    match ends {
                        true => {
                            wait::service(self.client, &service.name, Condition::Completed).await
                        }
                        false => {
                            wait::stable(self.client, &service.name, goal, self.progress_timeout)
                                .await
                        }
                    }
                });
            }
            try_join_all(waits).await?;
        }
        Ok(())
    }

    /// Takes back the update that an interrupted deployment has left, so that a rollback does not return to it.
    async fn abandon_update(&self, service: &Service) {
        let current = self.client.service(&service.name).await.ok();
        let state = current.and_then(|current| Some(current.update?.state));
        if matches!(state, Some(UpdateState::Updating | UpdateState::Paused)) {
            // The earlier version may need something that was removed. The new one can still work.
            wait::roll_back(self.client, &service.name).await.ok();
        }
    }

    async fn declare(&self, service: &Service) -> anyhow::Result<Outcome> {
        let image = &self.images[service.key.as_str()];
        let declared =
            declare::service(self.client, self.loaded, service, image, &self.names).await?;
        warn(&declared.warnings);
        Ok(declared.outcome)
    }

    async fn template(&self, service: &Service) -> Option<TaskTemplate> {
        Some(self.client.service(&service.name).await.ok()?.spec.task)
    }
}
