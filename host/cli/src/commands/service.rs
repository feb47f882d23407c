//! `service`: creates, lists, changes and removes services, and shows the output of their tasks.
mod create;
mod inspect;
mod logs;
mod ls;
mod ps;
mod rm;
mod rollback;
mod runs;
mod scale;
mod update;

use clap::Subcommand;
use minicloud_client::Client;

#[derive(Subcommand)]
pub(super) enum Service {
    /// Create a new service, and wait until its tasks are running
    Create(Box<create::Create>),
    /// Show detailed information on one or more services
    Inspect(inspect::Inspect),
    /// Show the output of a service or task
    Logs(logs::Logs),
    /// List services
    #[command(alias = "list")]
    Ls(ls::Ls),
    /// Pause the schedule of one or more jobs
    Pause(runs::Jobs),
    /// List the tasks of one or more services, with their errors
    Ps(ps::Ps),
    /// Resume the schedule of one or more jobs
    Resume(runs::Jobs),
    /// Remove one or more services, and wait until their tasks have stopped
    #[command(alias = "remove")]
    Rm(rm::Rm),
    /// Revert the last change of a service
    Rollback(rollback::Rollback),
    /// Start a run of a job now, and wait for its end
    Run(runs::Run),
    /// List the latest runs of a scheduled job
    Runs(runs::Runs),
    /// Scale one or more replicated services
    Scale(scale::Scale),
    /// Update a service; by default, tasks are replaced one at a time
    Update(Box<update::Update>),
}

impl Service {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        match self {
            Service::Create(create) => create.run(client).await,
            Service::Inspect(inspect) => inspect.run(client).await,
            Service::Logs(logs) => logs.run(client).await,
            Service::Ls(ls) => ls.run(client).await,
            Service::Pause(jobs) => jobs.pause(client).await,
            Service::Ps(ps) => ps.run(client).await,
            Service::Resume(jobs) => jobs.resume(client).await,
            Service::Rm(rm) => rm.run(client).await,
            Service::Rollback(rollback) => rollback.run(client).await,
            Service::Run(run) => run.run(client).await,
            Service::Runs(runs) => runs.run(client).await,
            Service::Scale(scale) => scale.run(client).await,
            Service::Update(update) => update.run(client).await,
        }
    }
}
