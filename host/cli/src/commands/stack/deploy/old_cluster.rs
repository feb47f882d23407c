//! `stack deploy` on a cluster before version 0.5, where the command itself changes one group of services after
//! the other.
use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use minicloud_client::Client;
use minicloud_client::types::Outcome;
use minicloud_compose::{Loaded, Project, start_order};

use super::Deploy;
use crate::flags::service::WaitFlags;
use crate::project::files::{self, Names};
use crate::project::image::{self, BuildWhen, Resolved};
use crate::project::stack::is_of;
use crate::project::wait::ProgressTimeout;
use crate::project::{declare, stack, wait};
use crate::rollout::progress;
use crate::terminal::output::warn;

/// The default of `stack deploy --timeout`.
const STACK_PROGRESS_TIMEOUT: Duration = Duration::from_secs(60);

impl Deploy {
    pub(super) async fn deploy_stepwise(
        &self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
    ) -> anyhow::Result<()> {
        let images = image::resolve_all(client, loaded, project, BuildWhen::Never, None).await?;
        declare::check(client, loaded, project, &images).await?;

        let (created, names) = declare::dependencies(client, project).await?;
        for object in created {
            self.print_created(object)?;
        }
        if self.prune {
            self.remove_orphans(client, project).await?;
        }

        let failures = self
            .deploy_services(client, loaded, project, &images, &names)
            .await?;
        let failures = Vec::from_iter(failures.iter().map(|error| format!("{error:#}")));
        self.report(client, project, &failures).await?;

        for file in files::prune(client, |labels| is_of(labels, &self.stack), &names).await? {
            self.print(format!("Removing {} {}", file.kind, file.name))?;
        }
        Ok(())
    }

    /// Deploys the services in groups: each group depends only on earlier ones. Stops after a group
    /// with failures, and returns them.
    async fn deploy_services(
        &self,
        client: &Client,
        loaded: &Loaded,
        project: &Project,
        images: &BTreeMap<String, Resolved>,
        names: &Names,
    ) -> anyhow::Result<Vec<anyhow::Error>> {
        let progress_timeout = ProgressTimeout::from_flag(self.timeout, STACK_PROGRESS_TIMEOUT);

        for group in start_order(&project.services)? {
            let declarations = group.iter().map(async |service| {
                let image = &images[service.key.as_str()];
                let declared = declare::service(client, loaded, service, image, names).await?;
                warn(&declared.warnings);

                let action = match declared.outcome {
                    Outcome::Created => "Creating",
                    Outcome::Updated => "Updating",
                    Outcome::Unchanged => "Unchanged:",
                };
                self.print(format!(
                    "{action} service {} (id: {})",
                    service.name, declared.id
                ))
            });
            try_join_all(declarations).await?;

            if self.detach {
                continue;
            }
            let waits = group
                .iter()
                .map(|service| wait::converged(client, &service.name, progress_timeout));
            let results = join_all(waits).await;
            let failures: Vec<_> = results.into_iter().filter_map(Result::err).collect();
            if !failures.is_empty() {
                return Ok(failures);
            }
        }
        Ok(Vec::new())
    }

    /// Removes the services of the stack that are not in the compose file.
    async fn remove_orphans(&self, client: &Client, project: &Project) -> anyhow::Result<()> {
        for name in stack::orphans(client, project).await? {
            client.remove_service(&name).await?;
            progress::wait_for_removal(client, &name, WaitFlags::QUIET).await?;
            self.print(format!("Removing service {name}"))?;
        }
        Ok(())
    }
}
