//! `compose top`: shows the resource usage of the tasks of a project.
use clap::Args;
use minicloud_core::task::TaskUsage;
use minicloud_core::units::format_size;

use super::labels;
use super::node::ProjectNode;
use crate::format::render::table;
use crate::local_node::data_dir::Choice;
use crate::project::load::ProjectArgs;
use crate::runtime::block_on;
use crate::terminal::output::say;

const COLUMNS: &[&str] = &[
    "NAME",
    "CPU TIME",
    "MEMORY",
    "REQUESTS",
    "QUEUED",
    "CONNECTIONS",
    "RECEIVED",
    "SENT",
];

#[derive(Args, Debug)]
pub(super) struct Top {
    /// Services to show [default: all]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Top {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let name = self.project.within(outer).name()?;
        let node = ProjectNode::find(choice, &name)?;
        let rows = block_on(async {
            let client = node.client(&name).await?;
            let mut rows = Vec::new();
            for service in labels::chosen(&client, &name, &self.services).await? {
                for task in client.service_usage(&service.name).await?.tasks {
                    if let Some(usage) = task.usage {
                        rows.push(cells(labels::task_name(&service, &task.name), &usage));
                    }
                }
            }
            Ok::<_, anyhow::Error>(rows)
        })?;
        say!("{}", table(COLUMNS, rows));
        Ok(())
    }
}

fn cells(name: String, usage: &TaskUsage) -> Vec<String> {
    vec![
        name,
        format!("{:.2} s", usage.cpu_us as f64 / 1e6),
        format_size(usage.memory_bytes),
        usage.requests.to_string(),
        usage.queued.to_string(),
        usage.connections.to_string(),
        format_size(usage.received_bytes),
        format_size(usage.sent_bytes),
    ]
}
