//! `compose ps`: lists the tasks of a project.
mod row;

use clap::Args;
use minicloud_client::types::{ServiceSummary, TaskSummary};
use minicloud_core::task::TaskState;

use super::labels;
use super::node::ProjectNode;
use crate::format::choice::{FORMAT_HELP, Format};
use crate::format::render::{print_json, table};
use crate::local_node::data_dir::Choice;
use crate::project::load::ProjectArgs;
use crate::runtime::block_on;
use crate::terminal::output::say;
use row::{COLUMNS, TaskRow};

#[derive(Args, Debug)]
pub(super) struct Ps {
    /// Show all tasks, including those that have ended
    #[arg(short, long)]
    all: bool,
    /// Print only IDs
    #[arg(short, long)]
    quiet: bool,
    /// Print only the names of the services
    #[arg(long)]
    services: bool,
    #[arg(long, default_value = "table", hide_possible_values = true, help = FORMAT_HELP)]
    format: Format,
    /// Services to list [default: all]
    #[arg(value_name = "SVC")]
    keys: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Ps {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let name = self.project.within(outer).name()?;
        let node = ProjectNode::find(choice, &name)?;
        let found = if node.is_running() {
            block_on(self.find(&node, &name))?
        } else {
            Vec::new()
        };

        if self.services {
            for (service, _) in &found {
                say!("{}", labels::key(service));
            }
            return Ok(());
        }
        if self.quiet {
            for task in found.iter().flat_map(|(_, tasks)| tasks) {
                say!("{}", task.id);
            }
            return Ok(());
        }

        match &self.format {
            Format::Template(template) => template.print_rows(&self.rows(&found))?,
            Format::Json => {
                let tasks: Vec<&TaskSummary> = found.iter().flat_map(|(_, tasks)| tasks).collect();
                print_json(&tasks)?;
            }
            Format::Table => {
                let cells = self.rows(&found).iter().map(TaskRow::cells).collect();
                say!("{}", table(COLUMNS, cells));
            }
        }
        Ok(())
    }

    fn rows(&self, found: &[(ServiceSummary, Vec<TaskSummary>)]) -> Vec<TaskRow> {
        let mut rows = Vec::new();
        for (service, tasks) in found {
            for task in tasks {
                rows.push(TaskRow::new(service, task));
            }
        }
        if self.all {
            for (service, tasks) in found {
                if tasks.is_empty() {
                    rows.extend(TaskRow::stopped(service));
                }
            }
        }
        rows
    }

    /// The chosen services with their tasks.
    async fn find(
        &self,
        node: &ProjectNode,
        name: &str,
    ) -> anyhow::Result<Vec<(ServiceSummary, Vec<TaskSummary>)>> {
        let client = node.client(name).await?;
        let mut found = Vec::new();
        for service in labels::chosen(&client, name, &self.keys).await? {
            let mut tasks = client.service_tasks(&service.name).await?;
            tasks.retain(|task| {
                self.all
                    || (task.desired_state < TaskState::Shutdown && !task.current_state.is_final())
            });
            tasks.sort_by_key(|task| (task.slot, task.since_ms));
            found.push((service, tasks));
        }
        Ok(found)
    }
}
