//! `compose ps`: lists the tasks of a project.
use clap::Args;
use minicloud_client::types::{ServiceSummary, TaskSummary};
use minicloud_core::task::TaskState;

use super::labels;
use super::node::ProjectNode;
use super::project::ProjectArgs;
use crate::cluster::block_on;
use crate::data_dir::Choice;
use crate::output::say;
use crate::render::{Format, milliseconds_now, print_json, shortened, table};
use crate::service::ports_and_routes;
use crate::tasks::current;

/// Maximum length of an error, in characters.
const ERROR_CHARS_MAX: usize = 60;
const COLUMNS: &[&str] = &["NAME", "IMAGE", "SERVICE", "STATUS", "ERROR", "PORTS"];

#[derive(Args, Debug)]
pub struct Ps {
    /// Show all tasks, including those that have ended
    #[arg(short, long)]
    all: bool,
    /// Print only IDs
    #[arg(short, long)]
    quiet: bool,
    /// Print only the names of the services
    #[arg(long)]
    services: bool,
    /// Output format
    #[arg(long, value_enum, default_value_t)]
    format: Format,
    /// Services to list [default: all]
    #[arg(value_name = "SVC")]
    keys: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Ps {
    pub fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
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

        match self.format {
            Format::Json => {
                let tasks: Vec<&TaskSummary> = found.iter().flat_map(|(_, tasks)| tasks).collect();
                print_json(&tasks)?;
            }
            Format::Table => say!("{}", table(COLUMNS, self.rows(&found))),
        }
        Ok(())
    }

    fn rows(&self, found: &[(ServiceSummary, Vec<TaskSummary>)]) -> Vec<Vec<String>> {
        let mut rows = Vec::new();
        for (service, tasks) in found {
            for task in tasks {
                rows.push(cells(service, task));
            }
        }
        if self.all {
            for (service, tasks) in found {
                if tasks.is_empty() {
                    rows.extend(stopped_rows(service));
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

fn cells(service: &ServiceSummary, task: &TaskSummary) -> Vec<String> {
    let status = current(task, milliseconds_now());
    vec![
        labels::task_name(service, &task.name),
        task.image.clone(),
        labels::key(service).to_owned(),
        status,
        shortened(&task.error, ERROR_CHARS_MAX),
        ports_and_routes(service),
    ]
}

/// Rows for the tasks of a service after `compose stop`. The cluster no longer has these tasks,
/// because the service has no slots.
fn stopped_rows(service: &ServiceSummary) -> Vec<Vec<String>> {
    let Some(count) = service.labels.get(labels::STOPPED) else {
        return Vec::new();
    };

    let names: Vec<String> = match count.parse::<u32>() {
        Ok(count) => (1..=count)
            .map(|slot| format!("{}-{slot}", labels::key(service)))
            .collect(),
        Err(_) => vec![labels::key(service).to_owned()],
    };

    let row = |name| {
        vec![
            name,
            service.image.clone(),
            labels::key(service).to_owned(),
            "Stopped".to_owned(),
            String::new(),
            String::new(),
        ]
    };
    names.into_iter().map(row).collect()
}
