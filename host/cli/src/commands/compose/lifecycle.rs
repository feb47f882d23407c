//! `compose stop`, `start` and `restart`: stops and starts tasks without removing their services.
use anyhow::bail;
use clap::Args;
use futures::future::try_join_all;
use minicloud_client::Client;
use minicloud_client::types::{Mode, ServiceSummary, UpdateService};
use minicloud_compose::{Condition, Flavour, Wanted};
use minicloud_core::spec::ServiceMode;

use super::labels::{self, STOPPED};
use super::node::ProjectNode;
use crate::local_node::data_dir::Choice;
use crate::project::load::ProjectArgs;
use crate::project::{declare, files, wait};
use crate::runtime::block_on;

/// Values of the label [`STOPPED`] for a global service and a global job.
const GLOBAL: &str = "global";
const GLOBAL_JOB: &str = "global-job";

#[derive(Args, Debug)]
pub(super) struct Stop {
    /// Services to stop [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

#[derive(Args, Debug)]
pub(super) struct Start {
    /// Services to start [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

#[derive(Args, Debug)]
pub(super) struct Restart {
    /// Services to restart [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Stop {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let name = self.project.within(outer).name()?;
        let node = ProjectNode::find(choice, &name)?;
        block_on(async { stop(&node.client(&name).await?, &name, &self.services).await })
    }
}

impl Start {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let name = self.project.within(outer).name()?;
        let node = ProjectNode::find(choice, &name)?;

        // A node that was started for the project may have been stopped with it.
        let must_start = node.is_own() && node.exists() && !node.is_running();
        let client = if must_start {
            let (_, client) = ProjectNode::ensure(choice, &name, None)?;
            client
        } else {
            block_on(node.client(&name))?
        };
        block_on(start(&client, &name, &self.services))
    }
}

impl Restart {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let args = self.project.within(outer);
        let name = args.name()?;
        let node = ProjectNode::find(choice, &name)?;
        let wanted = Wanted {
            services: self.services.clone(),
            ..Wanted::default()
        };
        // A project can restart by its name alone.
        let project = args
            .load()
            .and_then(|loaded| args.translate(&loaded, Flavour::Compose, wanted));

        block_on(async {
            let client = node.client(&name).await?;
            let services = existing(&client, &name, &self.services).await?;
            if let Ok(mut project) = project {
                (project.services).retain(|own| services.iter().any(|it| it.name == own.name));
                files::check_unchanged(&client, &project).await?;
            }
            restart(&client, &name, &self.services).await
        })
    }
}

/// Stops services, and waits until their tasks have stopped. A label records the number of tasks,
/// so that `start` can restore it.
pub(super) async fn stop(client: &Client, project: &str, keys: &[String]) -> anyhow::Result<()> {
    let services = existing(client, project, keys).await?;
    let running: Vec<&ServiceSummary> = services
        .iter()
        .filter(|service| !service.labels.contains_key(STOPPED))
        .collect();
    try_join_all(running.iter().map(|service| stop_one(client, service))).await?;
    Ok(())
}

async fn stop_one(client: &Client, service: &ServiceSummary) -> anyhow::Result<()> {
    let count = match (service.mode, service.job) {
        (Mode::Global, _) => GLOBAL.to_owned(),
        (Mode::GlobalJob, _) => GLOBAL_JOB.to_owned(),
        (_, Some(job)) => job.total.to_string(),
        (_, None) => service.replicas_desired.to_string(),
    };
    // A global service cannot have zero tasks, so it becomes a replicated one until it is started.
    let mode = if service.mode.is_job() {
        Mode::ReplicatedJob
    } else {
        Mode::Replicated
    };

    let update = UpdateService {
        mode: Some(mode),
        replicas: Some(0),
        labels_add: [(STOPPED.to_owned(), count)].into(),
        ..UpdateService::default()
    };
    client.update_service(&service.name, &update).await?;
    wait_until_stopped(client, &service.name).await?;
    eprintln!("Service {}  stopped", labels::key(service));
    Ok(())
}

/// Ends the tasks of a service, and starts new ones. These find the files of the old ones, if the service keeps them.
pub(super) async fn start_again(client: &Client, name: &str) -> anyhow::Result<()> {
    let spec = client.service(name).await?.spec;
    let replicas = match spec.mode {
        ServiceMode::Replicated { replicas } if spec.task.settings.keeps_files => replicas,
        _ => return declare::restart(client, name).await,
    };

    // A forced update would replace the tasks, as `--force-recreate` does. If this command is interrupted, the label
    // lets `compose start` finish the work.
    let stop = UpdateService {
        replicas: Some(0),
        labels_add: [(STOPPED.to_owned(), replicas.to_string())].into(),
        ..UpdateService::default()
    };
    client.update_service(name, &stop).await?;
    wait_until_stopped(client, name).await?;

    let start = UpdateService {
        replicas: Some(replicas),
        labels_rm: vec![STOPPED.to_owned()],
        ..UpdateService::default()
    };
    client.update_service(name, &start).await?;
    Ok(())
}

/// Waits until no task of the service is running.
async fn wait_until_stopped(client: &Client, name: &str) -> anyhow::Result<()> {
    // The node ends a watch when it will not start any more tasks, even if some are still stopping.
    // In this case, watch again after this time.
    const RETRY_DELAY: std::time::Duration = std::time::Duration::from_millis(20);

    loop {
        let mut changes = client.watch_service(name).await?;
        while let Some(progress) = changes.next().await {
            let progress = progress?;
            if progress.removed || (progress.stopping == 0 && progress.running == 0) {
                return Ok(());
            }
        }
        tokio::time::sleep(RETRY_DELAY).await;
    }
}

async fn start(client: &Client, project: &str, keys: &[String]) -> anyhow::Result<()> {
    let services = existing(client, project, keys).await?;
    try_join_all(services.iter().map(|service| start_one(client, service))).await?;
    Ok(())
}

async fn start_one(client: &Client, service: &ServiceSummary) -> anyhow::Result<()> {
    // A completed job runs again, as a container that has exited does in Docker Compose.
    let force = service.mode.is_job() && service.replicas_running == 0;
    let restart = UpdateService {
        labels_rm: vec![STOPPED.to_owned()],
        force,
        ..UpdateService::default()
    };

    let update = match service.labels.get(STOPPED).map(String::as_str) {
        None => {
            if service.replicas_running < service.replicas_desired {
                start_again(client, &service.name).await?;
            }
            UpdateService::default()
        }
        Some(GLOBAL) => UpdateService {
            mode: Some(Mode::Global),
            ..restart
        },
        Some(GLOBAL_JOB) => UpdateService {
            mode: Some(Mode::GlobalJob),
            ..restart
        },
        Some(count) => UpdateService {
            replicas: Some(count.parse().unwrap_or(1)),
            ..restart
        },
    };

    client.update_service(&service.name, &update).await?;
    wait::service(client, &service.name, Condition::Started).await?;
    eprintln!("Service {}  started", labels::key(service));
    Ok(())
}

async fn restart(client: &Client, project: &str, keys: &[String]) -> anyhow::Result<()> {
    let services = existing(client, project, keys).await?;
    let (stopped, running): (Vec<_>, Vec<_>) = services
        .iter()
        .partition(|service| service.labels.contains_key(STOPPED));

    let restart_one = async |service: &ServiceSummary| {
        start_again(client, &service.name).await?;
        wait::service(client, &service.name, Condition::Started).await?;
        eprintln!("Service {}  restarted", labels::key(service));
        anyhow::Ok(())
    };

    try_join_all(running.into_iter().map(restart_one)).await?;
    try_join_all(
        stopped
            .into_iter()
            .map(|service| start_one(client, service)),
    )
    .await?;
    Ok(())
}

/// The services of the project that the user named, or all. Fails if there are none.
async fn existing(
    client: &Client,
    project: &str,
    keys: &[String],
) -> anyhow::Result<Vec<ServiceSummary>> {
    let services = labels::chosen(client, project, keys).await?;
    if services.is_empty() {
        bail!("project {project} has no services; create them with 'minicloud compose up -d'");
    }
    Ok(services)
}
