//! `backup schedule`: sets, shows or ends the schedule on which the leader uploads backups.
use std::time::Duration;

use anyhow::{Context, bail};
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{BackupSchedule, Base64, SetBackupSchedule};
use minicloud_core::spec::Calendar;
use minicloud_core::time::Timestamp;
use minicloud_core::units::format_size;

use crate::backup::{PassphraseArgs, bucket};
use crate::flags::parse;
use crate::format::choice::TextOrJson;
use crate::format::render::{duration, facts, milliseconds_now, print_json};
use crate::terminal::output::say;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  minicloud backup schedule '0 3 * * *' s3://backups/cloud
  minicloud backup schedule
  minicloud backup schedule off

The first backup begins at once. The cluster stores the passphrase and your keys for S3, encrypted. \
A new schedule replaces all settings of the old one.")]
pub(crate) struct Schedule {
    /// Time zone of the schedule, such as Europe/Paris [default: UTC]
    #[arg(long, value_name = "ZONE", requires = "url")]
    timezone: Option<String>,
    /// Remove backups after this time [default: 7d]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms, requires = "url")]
    retention: Option<u64>,
    /// Include the data of only this volume; can be repeated [default: all that have no continuous backup]
    #[arg(long, value_name = "NAME", requires = "url")]
    volume: Vec<String>,
    /// Include the data of all volumes, also of those that have a continuous backup
    #[arg(long, requires = "url")]
    all_volumes: bool,
    /// Include the data of no volume
    #[arg(long, requires = "url", conflicts_with_all = ["volume", "all_volumes"])]
    no_volumes: bool,
    #[command(flatten)]
    passphrase: PassphraseArgs,
    /// Do not wait for the first backup
    #[arg(short, long)]
    detach: bool,
    /// Resume the schedule that a restore of the cluster has paused
    #[arg(long)]
    take_over: bool,
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// The times of the backups, such as '0 3 * * *' or @daily, or 'off'
    #[arg(value_name = "CRON")]
    times: Option<String>,
    /// The folder for the backups: s3://BUCKET/PATH
    url: Option<String>,
}

impl Schedule {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut status = match (self.times.as_deref(), &self.url) {
            (None, _) if self.take_over => {
                client.resume_backup_schedule().await?;
                self.first_backup(client).await?
            }
            (None, _) => client.backup_schedule().await?,
            (Some("off"), None) => {
                client.end_backup_schedule().await?;
                say!("Backups have no schedule. Those in the bucket remain.");
                return Ok(());
            }
            (Some(_), None) => {
                bail!("give the times and the folder, such as @daily s3://BUCKET/PATH")
            }
            (Some(times), Some(url)) => self.set(client, times, url).await?,
        };

        let is_default = status.plan.volumes.is_empty() && !status.plan.all_volumes;
        status.plan.no_volumes |= is_default && super::omits_volumes(client).await?;
        match self.format {
            TextOrJson::Json => print_json(&status)?,
            TextOrJson::Text => say!("{}", describe(&status, Timestamp(milliseconds_now()))),
        }
        Ok(())
    }

    /// Mistakes are reported before the user types a passphrase.
    async fn set(&self, client: &Client, times: &str, url: &str) -> anyhow::Result<BackupSchedule> {
        Calendar::new(times, self.timezone.as_deref()).map_err(anyhow::Error::msg)?;
        let mut bucket = bucket::lasting_access(url)
            .await
            .with_context(|| format!("cannot use {url}"))?;
        bucket.key = Base64(self.passphrase.get_new()?.as_bytes().to_vec());

        let is_default = self.volume.is_empty() && !self.no_volumes;
        let request = SetBackupSchedule {
            bucket,
            schedule: times.to_owned(),
            timezone: self.timezone.clone(),
            retention_ms: self.retention,
            volumes: self.volume.clone(),
            all_volumes: self.all_volumes || (is_default && super::omits_volumes(client).await?),
            no_volumes: self.no_volumes,
            take_over: self.take_over,
        };
        client.set_backup_schedule(&request).await?;
        self.first_backup(client).await
    }

    async fn first_backup(&self, client: &Client) -> anyhow::Result<BackupSchedule> {
        loop {
            let status = client.backup_schedule().await?;
            if let Some(problem) = &status.outcome.problem {
                bail!("the schedule is set, but its first backup has a problem: {problem}");
            }
            if self.detach || status.outcome.last.is_some() {
                return Ok(status);
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }
}

fn describe(status: &BackupSchedule, now: Timestamp) -> String {
    let (plan, span) = (&status.plan, |time: Duration| duration(time).to_lowercase());
    let volumes = match plan.volumes.join(", ") {
        _ if plan.all_volumes => "all".to_owned(),
        _ if plan.no_volumes => "none".to_owned(),
        names if names.is_empty() => "all that have no continuous backup".to_owned(),
        names => names,
    };
    let last = status
        .outcome
        .last
        .as_ref()
        .map_or("none yet".to_owned(), |last| {
            format!(
                "{}, {}, {} ago",
                last.url,
                format_size(last.bytes),
                span(now.since(last.at))
            )
        });
    let next = match status.next_at_ms {
        Some(at) if at > now => format!("in {}", span(at.since(now))),
        Some(_) => "now".to_owned(),
        None => "never".to_owned(),
    };

    let mut lines = vec![
        ("Schedule", plan.schedule.to_string()),
        ("Folder", plan.url.clone()),
        ("Retention", span(plan.retention())),
        ("Volumes", volumes),
        ("Last", last),
        ("Next", next),
    ];
    lines.extend(
        status
            .outcome
            .problem
            .clone()
            .map(|problem| ("Problem", problem)),
    );
    facts(&lines)
}
