//! `compose logs`, and the output that `up` shows. Each line begins with the name of its task.
mod follow;
mod printed;
mod writer;

use clap::Args;
use minicloud_client::types::LogQuery;

use super::labels;
use super::node::ProjectNode;
use crate::flags::parse::{self, Since};
use crate::format::render::milliseconds_now;
use crate::local_node::data_dir::Choice;
use crate::project::load::{LongProjectArgs, ProjectArgs};
use crate::runtime::block_on;
use crate::terminal::interrupt::interrupted;
use crate::terminal::output::{Escaping, warn};
pub(super) use follow::Follow;
pub(super) use writer::LineFormat;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud compose logs -f worker
  minicloud compose logs --tail 100 rng hasher")]
pub(super) struct Logs {
    /// Follow the output
    #[arg(short = 'f', long)]
    follow: bool,
    /// Number of lines to show from the end of the output of each replica, or 'all'
    #[arg(short = 'n', long, value_name = "N", default_value = "all")]
    tail: String,
    /// Show output since a time: 10m (ago) or 2026-01-31T14:00:00Z
    #[arg(long, value_name = "TIME", value_parser = parse::since)]
    since: Option<Since>,
    /// Show timestamps
    #[arg(short, long)]
    timestamps: bool,
    /// Produce monochrome output
    #[arg(long)]
    no_color: bool,
    /// Don't print the names of the tasks in front of their output
    #[arg(long)]
    no_log_prefix: bool,
    /// Show the output without the names of the tasks, and do not escape control characters
    #[arg(long)]
    raw: bool,
    /// Services to show [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: LongProjectArgs,
}

impl Logs {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let project = ProjectArgs::from(self.project.clone()).within(outer);
        let name = project.name()?;
        let tail = match self.tail.as_str() {
            "all" => None,
            text => Some(text.parse().map_err(|_| {
                anyhow::anyhow!("invalid number of lines '{text}': use for example 100, or all")
            })?),
        };
        let since_ms = self.since.map(|since| since.at_ms(milliseconds_now()));
        let query = LogQuery {
            follow: self.follow,
            tail,
            since_ms,
            ..LogQuery::default()
        };
        let format = LineFormat {
            timestamps: self.timestamps,
            no_prefix: self.no_log_prefix || self.raw,
            no_colour: self.no_color,
            escaping: Escaping::unless(self.raw),
        };

        let node = ProjectNode::find(choice, &name)?;
        block_on(async {
            let client = node.client(&name).await?;
            let services = labels::chosen(&client, &name, &self.services).await?;
            for service in &services {
                if service.labels.contains_key(labels::STOPPED) {
                    let key = labels::key(service);
                    warn(&[format!(
                        "service {key} is stopped, and its output was removed with its tasks"
                    )]);
                }
            }
            let mut follow = Follow::new(query, format);

            // With --tail, print the last lines first, and then follow the output after them.
            if let Some(tail) = tail.filter(|tail| *tail > 0) {
                let query = LogQuery {
                    follow: false,
                    ..query
                };
                let mut past = Follow::new(query, format);
                past.add_services(&client, services.clone()).await?;
                let lines = past.collect().await?;
                past.write_last_lines(&lines, tail)?;
                follow.continue_after(past.writer, &lines);
            }

            if self.follow {
                follow.add_services(&client, services).await?;
                return tokio::select! {
                    result = follow.run() => result,
                    () = interrupted() => Ok(()),
                };
            }
            if tail.is_none() {
                follow.add_services(&client, services).await?;
                follow.write_sorted().await?;
            }
            Ok(())
        })
    }
}
