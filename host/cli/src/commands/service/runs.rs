//! `service run`, `runs`, `pause` and `resume`: the runs of jobs.
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_core::automation::{self, RunState};

use crate::flags::service::WaitFlags;
use crate::format::choice::TextOrJson;
use crate::format::render::service::next_run;
use crate::format::render::{capitalised, duration, iso_time, milliseconds_now, print_json, table};
use crate::rollout::progress;
use crate::terminal::output::say;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const COLUMNS: &[&str] = &[
    "RUN",
    "DUE",
    "CAUSE",
    "STATE",
    "DURATION",
    "EXIT CODE",
    "TASK",
];

#[derive(Args, Debug)]
#[command(
    after_help = "This also works while the schedule is paused. The exit code is 1 if the run fails."
)]
pub(crate) struct Run {
    #[command(flatten)]
    waiting: WaitFlags,
    /// Name or ID
    job: String,
}

#[derive(Args, Debug)]
#[command(after_help = "'minicloud service logs TASK' shows the output of a run.")]
pub(crate) struct Runs {
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Name or ID
    job: String,
}

#[derive(Args, Debug)]
pub(crate) struct Jobs {
    /// Names or IDs
    #[arg(required = true, value_name = "JOB")]
    jobs: Vec<String>,
}

impl Run {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let job = &self.job;
        let Some(number) = client.run_job(job).await?.number else {
            say!("{job}");
            return progress::wait(client, job, self.waiting).await;
        };
        say!("{job}: run {number}");
        if self.waiting.detach {
            return Ok(());
        }

        let run = wait_for_end(client, job, number).await?;
        if run.state != RunState::Complete {
            let source = run.task.map_or(job.clone(), |task| task.to_string());
            bail!("{}; see 'minicloud service logs {source}'", run.summary());
        }
        if !self.waiting.quiet {
            say!("job complete");
        }
        Ok(())
    }
}

async fn wait_for_end(client: &Client, job: &str, number: u64) -> anyhow::Result<automation::Run> {
    loop {
        let runs = client.service(job).await?.runs;
        match runs.history.iter().find(|run| run.number == number) {
            Some(run) if run.state != RunState::Running => return Ok(run.clone()),
            None if runs.waiting.is_none() || runs.next_number() > number => {
                bail!("the job no longer has run {number}; see 'minicloud service runs {job}'")
            }
            _ => tokio::time::sleep(POLL_INTERVAL).await,
        }
    }
}

impl Runs {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let (job, now_ms) = (&self.job, milliseconds_now());
        let service = client.service(job).await?;
        let schedule = service.summary.schedule.with_context(|| {
            format!("service '{job}' has no schedule, and so no history of runs; see 'minicloud service ps {job}'")
        })?;

        let runs = service.runs;
        if matches!(self.format, TextOrJson::Json) {
            return print_json(&runs);
        }
        say!(
            "{}",
            table(
                COLUMNS,
                runs.history
                    .iter()
                    .rev()
                    .map(|run| cells(run, now_ms))
                    .collect()
            )
        );
        say!(
            "\nSchedule: {}, {}",
            schedule.settings,
            next_run(&schedule, now_ms)
        );
        if runs.skipped > 0 {
            say!(
                "Skipped: {}, the last one because {}",
                runs.skipped,
                runs.skip_reason
            );
        }
        Ok(())
    }
}

fn cells(run: &automation::Run, now_ms: u64) -> Vec<String> {
    let ended_ms = run.ended_at.map_or(now_ms, |at| at.0);
    vec![
        run.number.to_string(),
        iso_time(run.trigger.due_at.0 / 1_000 * 1_000).replace(".000", ""),
        run.trigger.cause.to_string(),
        capitalised(&run.state.to_string()),
        duration(Duration::from_millis(
            ended_ms.saturating_sub(run.started_at.0),
        )),
        run.exit_code
            .map(|code| code.to_string())
            .unwrap_or_default(),
        run.task.map(|task| task.to_string()).unwrap_or_default(),
    ]
}

impl Jobs {
    pub(crate) async fn pause(self, client: &Client) -> anyhow::Result<()> {
        for job in &self.jobs {
            client.pause_job(job).await?;
            say!("{job}");
        }
        Ok(())
    }

    pub(crate) async fn resume(self, client: &Client) -> anyhow::Result<()> {
        for job in &self.jobs {
            client.resume_job(job).await?;
            say!("{job}");
        }
        Ok(())
    }
}
