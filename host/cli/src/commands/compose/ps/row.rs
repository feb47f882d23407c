//! A row of `compose ps`: its cells, and its fields for templates.
use minicloud_client::types::{ServiceSummary, TaskSummary};
use minicloud_core::spec::{Labels, PublishedPort};
use minicloud_core::task::TaskState;

use crate::commands::compose::labels;
use crate::format::fields::values::{joined, or_empty, time_in_seconds};
use crate::format::render::service::ports_and_routes;
use crate::format::render::{ago, milliseconds_now, shortened};
use crate::format::tasks::current;
use crate::format::template::{Column, Field, Record, Row, record};

/// Maximum length of an error, in characters.
const ERROR_CHARS_MAX: usize = 60;
pub(super) const COLUMNS: &[&str] = &["NAME", "IMAGE", "SERVICE", "STATUS", "ERROR", "PORTS"];

pub(super) struct TaskRow {
    name: String,
    service: ServiceSummary,
    /// `None` after `compose stop`.
    task: Option<TaskSummary>,
}

impl TaskRow {
    pub(super) fn new(service: &ServiceSummary, task: &TaskSummary) -> TaskRow {
        TaskRow {
            name: labels::task_name(service, &task.name),
            service: service.clone(),
            task: Some(task.clone()),
        }
    }

    /// Rows for the tasks of a service after `compose stop`. The cluster no longer has these tasks,
    /// because the service has no slots.
    pub(super) fn stopped(service: &ServiceSummary) -> Vec<TaskRow> {
        let Some(count) = service.labels.get(labels::STOPPED) else {
            return Vec::new();
        };

        let names: Vec<String> = match count.parse::<u32>() {
            Ok(count) => (1..=count)
                .map(|slot| format!("{}-{slot}", labels::key(service)))
                .collect(),
            Err(_) => vec![labels::key(service).to_owned()],
        };

        let row = |name| TaskRow {
            name,
            service: service.clone(),
            task: None,
        };
        names.into_iter().map(row).collect()
    }

    pub(super) fn cells(&self) -> Vec<String> {
        vec![
            self.name.clone(),
            self.image().to_owned(),
            labels::key(&self.service).to_owned(),
            self.status(),
            self.error(),
            self.ports(),
        ]
    }

    fn image(&self) -> &str {
        let task = self.task.as_ref();
        task.map_or(&self.service.image, |task| &task.image)
    }

    fn status(&self) -> String {
        match &self.task {
            Some(task) => current(task, milliseconds_now()),
            None => "Stopped".to_owned(),
        }
    }

    /// The state of a container that is closest to that of the task.
    fn state(&self) -> &'static str {
        let Some(task) = &self.task else {
            return "exited";
        };
        match task.current_state {
            TaskState::Running => "running",
            TaskState::Starting if task.health.is_some() => "running",
            state if state.is_final() => "exited",
            _ => "created",
        }
    }

    fn error(&self) -> String {
        let error = self.task.as_ref().map_or("", |task| &task.error);
        shortened(error, ERROR_CHARS_MAX)
    }

    fn ports(&self) -> String {
        match self.task {
            Some(_) => ports_and_routes(&self.service),
            None => String::new(),
        }
    }

    /// A task that failed without an exit code, for example with a trap, must not look successful.
    fn exit_code(&self) -> i32 {
        self.task.as_ref().map_or(0, |task| {
            let has_failed = matches!(task.current_state, TaskState::Failed | TaskState::Rejected);
            task.exit_code.unwrap_or(has_failed.into())
        })
    }
}

impl Row for TaskRow {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "CONTAINER ID", |row| {
            or_empty(row.task.as_ref().map(|task| task.id))
        }),
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Names", "NAMES", |row| Field::text(&row.name)),
        ("Project", "PROJECT", |row| {
            or_empty(row.service.labels.get(labels::PROJECT))
        }),
        ("Service", "SERVICE", |row| labels::key(&row.service).into()),
        ("Image", "IMAGE", |row| row.image().into()),
        ("State", "STATE", |row| row.state().into()),
        ("Status", "STATUS", |row| row.status().into()),
        ("Health", "HEALTH", |row| {
            or_empty(row.task.as_ref().and_then(|task| task.health))
        }),
        ("ExitCode", "EXIT CODE", |row| row.exit_code().into()),
        ("Error", "ERROR", |row| row.error().into()),
        ("CreatedAt", "CREATED AT", |row| match &row.task {
            Some(task) => time_in_seconds(task.since_ms),
            None => "".into(),
        }),
        ("RunningFor", "CREATED", |row| {
            or_empty(
                row.task
                    .as_ref()
                    .map(|task| ago(task.since_ms, milliseconds_now())),
            )
        }),
        ("Ports", "PORTS", |row| row.ports().into()),
        ("Publishers", "PUBLISHERS", |row| {
            let ports = row.service.ports.iter().filter(|_| row.task.is_some());
            Field::list(ports.map(publisher))
        }),
        ("Labels", "LABELS", |row| joined(&row.service.labels)),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(&self.service.labels)
    }
}

fn publisher(port: &PublishedPort) -> Record {
    record! {
        "URL" => port.address.map_or_else(|| "0.0.0.0".into(), Field::text),
        "TargetPort" => port.target,
        "PublishedPort" => port.published,
        "Protocol" => Field::text(port.protocol),
    }
}
