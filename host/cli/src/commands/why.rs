//! `minicloud why`: prints the explanations and the problems that a manager has found.
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{Explanation, LogQuery, Problem};
use minicloud_core::id::TaskId;

use crate::format::choice::TextOrJson;
use crate::format::render::{capitalised, one_line, print_json, shortened};
use crate::terminal::output::say;

/// The number of lines from the log of a failed task, and their length in characters.
const LOG_LINES: u64 = 5;
const LOG_LINE_CHARS: usize = 200;

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud why                    list what is wrong, the worst first
  minicloud why web                explain a service, and what makes it slow
  minicloud why web.2              explain one of its tasks
  minicloud why shop.example.com   explain a route")]
pub(super) struct Why {
    /// Output format
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Service, task, node, volume, or host of a route
    name: Option<String>,
}

impl Why {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let Some(name) = &self.name else {
            let problems = client.problems().await?;
            return match self.format {
                TextOrJson::Json => print_json(&problems),
                TextOrJson::Text => print_problems(&problems),
            };
        };

        let explanations = client.why(name).await?;
        if self.format == TextOrJson::Json {
            return print_json(&explanations);
        }
        for (position, explanation) in explanations.iter().enumerate() {
            if explanations.len() > 1 {
                let gap = if position > 0 { "\n" } else { "" };
                say!(
                    "{gap}{} {}:",
                    capitalised(&explanation.subject),
                    explanation.name
                );
            }
            print_explanation(client, explanation).await?;
        }
        Ok(())
    }
}

fn print_problems(problems: &[Problem]) -> anyhow::Result<()> {
    if problems.is_empty() {
        say!("Nothing is wrong.");
    }
    for (position, problem) in problems.iter().enumerate() {
        let gap = if position > 0 { "\n" } else { "" };
        let severity = capitalised(&problem.severity.to_string());
        say!("{gap}{severity}: {}", one_line(&problem.summary));
        say!("  {}", one_line(&problem.advice));
    }
    Ok(())
}

async fn print_explanation(client: &Client, explanation: &Explanation) -> anyhow::Result<()> {
    for sentence in &explanation.sentences {
        say!("{}", one_line(sentence));
    }

    if let Some(task) = explanation.failed_task {
        let lines = last_lines(client, task).await;
        if !lines.is_empty() {
            say!(
                "\nThe last output of the task that failed:\n  {}",
                lines.join("\n  ")
            );
        }
    }

    if !explanation.advice.is_empty() {
        say!("\nWhat to do:");
    }
    for advice in &explanation.advice {
        say!("  {}", one_line(advice));
    }
    Ok(())
}

async fn last_lines(client: &Client, task: TaskId) -> Vec<String> {
    let query = LogQuery {
        tail: Some(LOG_LINES),
        ..LogQuery::default()
    };
    let mut lines = Vec::new();
    if let Ok(mut log) = client.service_logs(&task.to_string(), &query).await {
        while let Some(Ok(line)) = log.next().await {
            lines.push(shortened(&one_line(&line.text), LOG_LINE_CHARS));
        }
    }
    lines.retain(|line| !line.trim().is_empty());
    lines
}
