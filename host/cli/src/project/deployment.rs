//! Hands a project to the cluster as a deployment, for `deploy` and `stack deploy`.
//!
//! The command builds, uploads and creates what the services need. The cluster does the rest, also if the command
//! ends. `follow` only reports it.
pub(crate) mod follow;
pub(crate) mod origin;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use minicloud_client::types::{
    CreateDeployment, DeployService, DeploymentQuery, DeploymentSummary, ErrorKind, Mode,
};
use minicloud_client::{Client, ClientError};
use minicloud_compose::{Condition, Loaded, Project, start_order};
use minicloud_core::deployment::DeploymentKind;
use minicloud_core::id::{DeploymentId, RANDOM_ID_END};
use tokio::time::{Instant, sleep};

use super::declare::{self, Created};
use super::files::Names;
use super::image::{self, BuildWhen, Resolved};
use super::ownership::Owner;
use super::{scrub, stack};
use crate::terminal::output::warn;

/// A request is repeated for this long while no manager answers, for example during an election.
const OUTAGE_MAX: Duration = Duration::from_secs(45);
const RETRY_DELAY: Duration = Duration::from_millis(250);
/// A command gives up after this many other deployments have got in first.
pub(crate) const TURNS_MAX: usize = 20;

pub(crate) struct Submission<'a> {
    pub client: &'a Client,
    pub loaded: &'a Loaded,
    pub project: &'a Project,
    pub owner: &'a Owner,
    pub kind: DeploymentKind,
    pub prune: bool,
    pub no_snapshot: bool,
    pub timeout_ms: Option<u64>,
}

impl Submission<'_> {
    /// Waits until the stack has no other deployment, and starts this one.
    pub(crate) async fn start(
        &self,
        report: impl Fn(Created) -> anyhow::Result<()>,
    ) -> anyhow::Result<DeploymentSummary> {
        let (client, project) = (self.client, self.project);
        let build = match self.kind {
            DeploymentKind::Deploy => BuildWhen::Always,
            _ => BuildWhen::Never,
        };

        let mut turns = TURNS_MAX;
        loop {
            turns -= 1;
            let commit = origin::commit(&project.folder);
            let images = image::resolve_all(client, self.loaded, project, build, None).await?;
            declare::check(client, self.loaded, project, &images).await?;

            let history = wait_for_turn(client, &project.name).await?;
            warn(origin::other_directory(&history, self.owner).as_slice());
            let (created, names) = declare::dependencies(client, project).await?;
            for object in created {
                report(object)?;
            }

            let mut request = self.request(&images, &names).await?;
            request.commit = commit;
            match self.send(request).await {
                Err(error) if error.kind() == Some(ErrorKind::Stale) && turns > 0 => {}
                started => return started.map_err(|error| not_started(error, &project.name)),
            }
        }
    }

    async fn request(
        &self,
        images: &BTreeMap<String, Resolved>,
        names: &Names,
    ) -> anyhow::Result<CreateDeployment> {
        let (awaited, mut services, mut scrub) = (awaited(self.project), Vec::new(), Vec::new());
        for (group, members) in (0..).zip(start_order(&self.project.services)?) {
            for service in members {
                let image = &images[service.key.as_str()];
                let mut request = declare::request(self.loaded, service, image, names);
                let mut list = &mut services;
                if scrub::is_job(self.loaded, &service.key) {
                    (request.mode, request.replicas, list) =
                        (Mode::ReplicatedJob, None, &mut scrub);
                }
                list.push(DeployService {
                    service: request,
                    group,
                    is_awaited: awaited.contains(&service.key),
                    digest: image.built,
                });
            }
        }

        let remove = match self.prune {
            true => stack::orphans(self.client, self.project).await?,
            false => Vec::new(),
        };
        Ok(CreateDeployment {
            id: Some(new_id()),
            kind: self.kind,
            services,
            remove,
            scrub,
            scrub_needs: scrub::needs(self.loaded, self.project),
            timeout_ms: self.timeout_ms,
            no_snapshot: self.no_snapshot,
            file: self
                .owner
                .file
                .as_ref()
                .map(|file| file.display().to_string()),
            ..CreateDeployment::default()
        })
    }

    async fn send(&self, request: CreateDeployment) -> Result<DeploymentSummary, ClientError> {
        let stack = &self.project.name;
        let started = persist(async || self.client.deploy_stack(stack, &request).await).await;
        started.inspect(|started| warn(&started.warnings))
    }
}

/// The oldest deployment comes first.
pub(crate) async fn history(
    client: &Client,
    stack: &str,
) -> anyhow::Result<Vec<DeploymentSummary>> {
    Ok(client
        .deployments(stack, &DeploymentQuery::default())
        .await?)
}

/// Waits until the stack can get another deployment, and returns its history.
pub(crate) async fn wait_for_turn(
    client: &Client,
    stack: &str,
) -> anyhow::Result<Vec<DeploymentSummary>> {
    loop {
        let history = history(client, stack).await?;
        let last = history
            .last()
            .filter(|last| last.kind != DeploymentKind::Detached);
        let Some(running) = last.filter(|last| !last.state.has_ended()) else {
            return Ok(history);
        };

        eprintln!(
            "Waiting for deployment {} of {stack}; if it is stuck, end it with 'minicloud stack cancel {stack}'",
            running.number
        );
        let mut last = Some(running.clone());
        while let Some(running) = last.filter(|last| !last.state.has_ended()) {
            last = follow::next(client, &running).await?;
        }
    }
}

pub(crate) fn new_id() -> DeploymentId {
    DeploymentId(rand::random::<u64>() % RANDOM_ID_END)
}

/// The keys of the services for whose completion others wait.
pub(crate) fn awaited(project: &Project) -> BTreeSet<String> {
    let needs = project.services.iter().flat_map(|service| &service.needs);
    let completions = needs.filter(|need| need.condition == Condition::Completed);
    completions.map(|need| need.key.clone()).collect()
}

/// Repeats a request that is safe to repeat, until a manager answers it.
pub(crate) async fn persist<T>(
    request: impl AsyncFn() -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let deadline = Instant::now() + OUTAGE_MAX;
    loop {
        match request().await {
            Err(error) if has_unknown_outcome(&error) && Instant::now() < deadline => {
                sleep(RETRY_DELAY).await
            }
            answer => return answer,
        }
    }
}

/// Explains an error of the request that starts a deployment.
pub(crate) fn not_started(error: ClientError, stack: &str) -> anyhow::Error {
    match has_unknown_outcome(&error) {
        true => anyhow::Error::new(error).context(format!(
            "the deployment may have started; see 'minicloud stack history {stack}'"
        )),
        false => error.into(),
    }
}

fn has_unknown_outcome(error: &ClientError) -> bool {
    matches!(error.kind(), None | Some(ErrorKind::Unavailable))
}
