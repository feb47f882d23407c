//! Streams the logs of a service: the lines of all its tasks on all nodes, in chronological order.
//! A client that follows the logs also gets the lines of new tasks.
mod ending;

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::Arc;

use axum::extract::Path;
use axum::response::Response;
use bytes::Bytes;
use minicloud_client::types::{LogLine, LogQuery};
use minicloud_core::id::{NodeId, ServiceId, TaskId};
use minicloud_core::state::{ClusterState, Object, Service, Task};
use minicloud_core::task::LogStream;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::cluster::Cluster;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::error::ApiError;
use super::extract::Params;
use super::service;
use super::task::node_name;
use super::{Context, State, lines};
use crate::worker::logs::{self, LogEvent, LogSource};

/// The maximum number of logs of new tasks that wait to be added to the stream.
const NEW_SOURCES_WAITING_MAX: usize = 64;

/// The service or task whose logs are streamed.
#[derive(Clone, Copy)]
enum Subject {
    Service(ServiceId),
    Task(TaskId),
}

impl Subject {
    /// Whether no new task will be added to the stream.
    fn is_over(self, state: &ClusterState) -> bool {
        match self {
            Subject::Service(service) => crate::manager::progress::is_over(state, service),
            Subject::Task(task) => state
                .tasks
                .get(&task)
                .is_none_or(|task| task.node.is_some() || !task.is_live()),
        }
    }

    fn service(self, state: &ClusterState) -> Option<&Arc<Service>> {
        let service = match self {
            Subject::Service(service) => service,
            Subject::Task(task) => state.tasks.get(&task)?.service,
        };
        state.services.get(&service)
    }

    fn tasks(self, state: &ClusterState) -> Vec<Arc<Task>> {
        match self {
            Subject::Service(service) => state.tasks_of_service(service).cloned().collect(),
            Subject::Task(task) => state.tasks.get(&task).cloned().into_iter().collect(),
        }
    }
}

#[utoipa::path(
    get,
    path = "/v1/services/{service}/logs",
    security(("user" = ["deployer"])),
    tag = "services",
    summary = "Stream the logs of all tasks of a service, or of one task",
    params(("service" = String, Path, description = "Name or id of a service or task"), LogQuery),
    responses(
        (
            status = 200,
            body = LogLine,
            content_type = "application/x-ndjson",
            description = "One JSON value per line"
        ),
        ApiError
    )
)]
pub(super) async fn of_service(
    api: State,
    Path(name): Path<String>,
    Params(query): Params<LogQuery>,
) -> Result<Response, ApiError> {
    let cluster = api.cluster()?;
    let state = cluster.read().await?;
    let subject = find(&state, &name)?;
    api.check(|grants| match subject.service(&state) {
        Some(service) => grants.check_object(&state, Object::service(service)),
        None => Err("the service of this task was removed; ask an administrator".to_owned()),
    })?;

    let mut known = HashSet::new();
    let sources = new_sources(&api.0, &cluster, &state, subject, query, &mut known);
    let (sender, more_sources) = mpsc::channel(NEW_SOURCES_WAITING_MAX);
    let merged = logs::merge(sources, query.follow.then_some(more_sources));
    if query.follow {
        crate::spawn(add_new_tasks(
            api.0.clone(),
            cluster.clone(),
            subject,
            query,
            known,
            sender,
        ));
    }

    let ending = api.ending.clone();
    let names = Names {
        cluster,
        known: HashMap::new(),
    };
    Ok(lines::response(move |sender| {
        send_lines(merged, names, sender, ending)
    }))
}

/// Returns the lines that one task has written so far, as far as its node answers.
pub(super) async fn of_task(api: &Arc<Context>, task: TaskId, query: LogQuery) -> Vec<String> {
    let Ok(cluster) = api.cluster() else {
        return Vec::new();
    };
    let (state, subject) = (cluster.state(), Subject::Task(task));
    let sources = new_sources(api, &cluster, &state, subject, query, &mut HashSet::new());

    let (mut merged, mut lines) = (logs::merge(sources, None), Vec::new());
    while let Some(event) = merged.recv().await {
        if let LogEvent::Line(_, record) = event {
            lines.push(record.text);
        }
    }
    lines
}

fn find(state: &ClusterState, name: &str) -> Result<Subject, ApiError> {
    match service::find_any(state, name) {
        Ok(service) => Ok(Subject::Service(service.id)),
        Err(no_such_service) => match state.find_task(name) {
            Ok(task) => Ok(Subject::Task(task.id)),
            Err(_) => Err(no_such_service),
        },
    }
}

/// Opens the logs of the tasks that are not in `known`, and adds them to `known`. A task that is
/// not assigned to a node has no log yet.
fn new_sources(
    api: &Arc<Context>,
    cluster: &Cluster,
    state: &ClusterState,
    subject: Subject,
    query: LogQuery,
    known: &mut HashSet<TaskId>,
) -> Vec<LogSource> {
    let mut tasks_by_node: BTreeMap<NodeId, Vec<TaskId>> = BTreeMap::new();
    for task in subject.tasks(state) {
        if let Some(node) = task.node
            && known.insert(task.id)
        {
            tasks_by_node.entry(node).or_default().push(task.id);
        }
    }

    let mut sources = Vec::new();
    for (node, tasks) in tasks_by_node {
        if query.follow && query.until_end {
            for task in tasks {
                let (api, cluster) = (Arc::clone(api), cluster.clone());
                sources.push(ending::read(api, cluster, node, task, query));
            }
        } else if node == api.own_id() {
            for task in tasks {
                sources.push(logs::read(&api.logs, task, query));
            }
        } else {
            let hostname = node_name(state, Some(node)).unwrap_or_default();
            sources.push(logs::read_remote(&api.peers, node, hostname, tasks, query));
        }
    }
    sources
}

/// Opens the logs of new tasks when they are assigned to a node, until the client disconnects.
async fn add_new_tasks(
    api: Arc<Context>,
    cluster: Cluster,
    subject: Subject,
    query: LogQuery,
    mut known: HashSet<TaskId>,
    sender: mpsc::Sender<LogSource>,
) {
    // `tail` does not apply, because all lines of a new task are new.
    let query = LogQuery {
        tail: None,
        ..query
    };

    let mut changes = cluster.changes();
    loop {
        changes.borrow_and_update();
        let state = cluster.state();
        for source in new_sources(&api, &cluster, &state, subject, query, &mut known) {
            if sender.send(source).await.is_err() {
                return;
            }
        }
        if query.until_end && subject.is_over(&state) {
            return;
        }

        tokio::select! {
            changed = changes.changed() => if changed.is_err() { return },
            () = sender.closed() => return,
            () = cluster.ended() => return,
        }
    }
}

/// Sends lines until the log ends, the client disconnects, or this node stops or is no longer a
/// manager.
async fn send_lines(
    mut merged: LogSource,
    mut names: Names,
    sender: mpsc::Sender<Bytes>,
    ending: CancellationToken,
) {
    let cluster = names.cluster.clone();
    loop {
        let event = tokio::select! {
            event = merged.recv() => event,
            () = sender.closed() => return,
            () = ending.cancelled() => return,
            () = cluster.ended() => return,
        };

        let line = match event {
            Some(LogEvent::Line(task_id, record)) => {
                let (task, node) = names.of(task_id);
                LogLine {
                    task_id,
                    task,
                    node,
                    at_ms: record.at_ms,
                    stream: record.stream,
                    text: record.text,
                }
            }
            Some(LogEvent::Problem(problem)) => problem_line(problem),
            Some(LogEvent::CaughtUp) => continue,
            None => return,
        };
        if sender.send(lines::line(&line)).await.is_err() {
            return;
        }
    }
}

/// The names of tasks and their nodes. A task keeps its name in the stream, even if the cluster
/// removes the task from its state.
struct Names {
    cluster: Cluster,
    known: HashMap<TaskId, (String, String)>,
}

impl Names {
    /// Returns the name of a task and the hostname of its node.
    fn of(&mut self, id: TaskId) -> (String, String) {
        if let Some(names) = self.known.get(&id) {
            return names.clone();
        }

        let state = self.cluster.state();
        let names = match state.tasks.get(&id) {
            Some(task) => {
                let node = node_name(&state, task.node).unwrap_or_default();
                (state.task_name(task), node)
            }
            None => (id.to_string(), String::new()),
        };
        self.known.insert(id, names.clone());
        names
    }
}

/// Returns a line that reports missing lines.
fn problem_line(text: String) -> LogLine {
    LogLine {
        task_id: TaskId(0),
        task: "minicloud".to_owned(),
        node: String::new(),
        at_ms: Env::real().now().0,
        stream: LogStream::Stderr,
        text,
    }
}
