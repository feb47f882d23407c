//! Why one task does not run, and what to do about it.
use minicloud_client::types::{Explanation, Severity};
use minicloud_core::spec::Constraint;
use minicloud_core::state::{Availability, NodeStatus, Service, Task};
use minicloud_core::task::{Health, TaskState};

use super::{Finding, Kind, Situation};
use crate::limits::START_PATIENCE;
use crate::text::{list, node_name, span};

/// What to do if the reason of the scheduler contains a text. `SERVICE` stands for the name.
const ADVICE_FOR_WAITING: &[(&str, &str)] = &[
    (
        "short of memory",
        "Add a node, or lower the reservation with 'minicloud service update --reserve-memory SIZE SERVICE'.",
    ),
    (
        "short of CPU",
        "Add a node, or lower the reservation with 'minicloud service update --reserve-cpu CORES SERVICE'.",
    ),
    (
        "per node",
        "Add a node, or raise the limit with 'minicloud service update --replicas-max-per-node N SERVICE'.",
    ),
    (
        "host port",
        "Add a node, or publish the port without mode=host.",
    ),
    (
        "drained",
        "Run 'minicloud node update --availability active NODE' for a drained node, or add a node.",
    ),
    (
        "paused",
        "Run 'minicloud node update --availability active NODE' for a paused node, or add a node.",
    ),
    (
        "working disk",
        "Repair the disk that 'minicloud why' names, or add a node.",
    ),
    ("down", "Start the nodes that are down, or add a node."),
    (
        "constraints",
        "Label a node with 'minicloud node update --label-add KEY=VALUE NODE', or change the constraints of SERVICE.",
    ),
    ("no suitable node", "Add a node, or run fewer tasks."),
];

/// The same for the message of a task that has ended.
const ADVICE_FOR_ENDING: &[(&str, &str)] = &[
    (
        "the disk of the node",
        "Check the disk of that node. New tasks avoid it until it works again.",
    ),
    (
        "memory limit",
        "Raise the limit with 'minicloud service update --limit-memory SIZE SERVICE'.",
    ),
    (
        "health check",
        "Correct the program or its health check. 'minicloud service logs SERVICE' shows its output.",
    ),
];

impl Situation {
    pub(super) fn explain_task(&self, task: &Task) -> Explanation {
        let name = self.state.task_name(task);
        let service = self.state.services.get(&task.service);
        let (mut sentences, mut findings) = (Vec::new(), Vec::new());

        if self.state.serves(task) {
            let since = self.since(task.running_at.unwrap_or(task.created_at));
            sentences.push(format!(
                "Task {name} has been running{} for {since}.",
                self.place_of(task)
            ));
        } else if task.is_live() {
            let finding = service.map(|service| self.of_waiting(service, task));
            findings.extend(finding);
        } else if task.occupies_node() && self.is_on_lost_node(task) {
            let node = node_name(&self.state, task.node.unwrap_or_default());
            sentences.push(format!("Task {name} was lost with its node {node}."));
        } else if !task.ended_unasked {
            sentences.push(format!("Task {name} was stopped by the cluster, as for an update, a drain or fewer replicas."));
        }

        let slot = self.state.tasks_of_slot(task.service, task.slot);
        let ended = slot.filter(|other| other.ended_unasked && other.created <= task.created);
        let last = ended.max_by_key(|other| other.created);
        if let Some((last, service)) = last.zip(service) {
            let which = if last.id == task.id {
                format!("Task {name}")
            } else {
                "An earlier task in its slot".to_owned()
            };
            let ending = format!("{which} {}.", self.ending_of(last));
            if last.has_failed() && !self.state.serves(task) {
                findings.push(Finding::problem(
                    Kind::Crashing,
                    ending,
                    self.advice_after(service, last),
                ));
            } else {
                sentences.push(ending);
            }
        }

        let mut explanation = self.explanation("task", &name, sentences, findings);
        explanation.failed_task = last.filter(|last| last.has_failed()).map(|last| last.id);
        explanation
    }

    /// Whether a live task that does not serve is only on its way.
    pub(super) fn is_starting(&self, task: &Task) -> bool {
        let is_blocked = self.is_on_lost_node(task)
            || self.volume_problem(task).is_some()
            || task.status.health == Some(Health::Unhealthy)
            || (task.node.is_none() && !task.status.message.is_empty());
        !is_blocked && self.now.since(task.start_at.unwrap_or(task.created_at)) < START_PATIENCE
    }

    /// Describes a live task that does not serve.
    pub(super) fn of_waiting(&self, service: &Service, task: &Task) -> Finding {
        let (name, service_name) = (self.state.task_name(task), &service.spec.name);
        let (message, place) = (&task.status.message, self.place_of(task));
        let logs = format!("'minicloud service logs {service_name}' shows its output.");
        let detail = if message.is_empty() {
            String::new()
        } else {
            format!(": {message}")
        };

        let (summary, advice) = if let Some(volume) = self.volume_problem(task) {
            (
                format!(
                    "waits for its volume. {}",
                    volume.summary.trim_end_matches('.')
                ),
                volume.advice,
            )
        } else if self.is_on_lost_node(task) {
            let node = node_name(&self.state, task.node.unwrap_or_default());
            let reason = match self.state.is_suspect(task) {
                true => ". It is not moved, because other nodes went down while they ran it",
                false => "",
            };
            (
                format!("is on {node}, which is down{reason}"),
                format!("Run 'minicloud start' on {node}."),
            )
        } else if task.node.is_none() && !message.is_empty() {
            // The scheduler does not check the constraints of a node that is down or drained.
            let constraints = &self.state.template(task).constraints;
            let can_fit = self
                .state
                .nodes
                .values()
                .any(|node| node.satisfies(constraints));
            let reason = if can_fit { message } else { "constraints" };
            let advice = advice_for(ADVICE_FOR_WAITING, reason, service);
            let general = format!(
                "Remove the cause, or change the service. 'minicloud service ps {service_name}' lists its tasks."
            );
            match self.of_only_nodes(service, constraints) {
                Some((nodes, advice)) => (format!("waits{detail}. {nodes}"), advice),
                None => (format!("waits{detail}"), advice.unwrap_or(general)),
            }
        } else if message.starts_with("waiting for volume") && message.contains("in use") {
            (
                format!("is {message}"),
                "Only one task at a time can use a volume. Run fewer tasks, or give each service its own volume.".to_owned(),
            )
        } else if task.status.health == Some(Health::Unhealthy) {
            (format!("fails its health check{place}{detail}"), logs)
        } else if task.status.health == Some(Health::Starting) {
            (
                format!("has not passed its health check yet{place}{detail}"),
                logs,
            )
        } else if let Some(at) = task.start_at.filter(|at| *at > self.now) {
            (
                format!("waits for its restart in {}", span(at.since(self.now))),
                logs,
            )
        } else {
            let since = self.since(task.created_at);
            (
                format!(
                    "has been starting{place} for {since}, and is {}{detail}",
                    task.status.state
                ),
                logs,
            )
        };

        let summary = format!("Task {name} {summary}.");
        match self.is_starting(task) {
            true => Finding::warning(Kind::LacksTasks, summary, advice),
            false => Finding::problem(Kind::LacksTasks, summary, advice),
        }
    }

    /// If all nodes that meet the constraints are down or take no tasks, returns a sentence without its end and an
    /// advice.
    fn of_only_nodes(
        &self,
        service: &Service,
        constraints: &[Constraint],
    ) -> Option<(String, String)> {
        let nodes = self.state.nodes.values();
        let fitting = Vec::from_iter(nodes.filter(|node| node.satisfies(constraints)));
        let (first, constraint) = (fitting.first()?, constraints.first()?);

        let mut states = Vec::new();
        for node in &fitting {
            let state = match node.availability {
                _ if node.status == NodeStatus::Down => "down",
                Availability::Drain => "drained",
                Availability::Pause => "paused",
                Availability::Active => return None,
            };
            states.push(format!("{} ({state})", node.hostname));
        }

        let (name, node) = (&service.spec.name, &first.hostname);
        let remedy = match first.status {
            NodeStatus::Down => format!("Run 'minicloud start' on {node}"),
            _ => format!("Run 'minicloud node update --availability active {node}'"),
        };
        let all = list(constraints.iter().map(Constraint::to_string).collect());
        Some((
            format!("It needs {all}, which is true only of {}", list(states)),
            format!(
                "{remedy}, or allow other nodes with 'minicloud service update --constraint-rm {constraint} {name}'."
            ),
        ))
    }

    /// For example `failed on node2 3 seconds ago: exit code 1`.
    pub(super) fn ending_of(&self, task: &Task) -> String {
        let verb = match task.status.state {
            TaskState::Complete => "completed",
            TaskState::Rejected => "was rejected",
            TaskState::Failed => "failed",
            _ => "ended",
        };
        let since = self.since(task.ended_at.unwrap_or(task.status.at));
        let reason = match (task.status.message.as_str(), task.status.exit_code) {
            ("", Some(code)) => format!(": exit code {code}"),
            ("", None) => String::new(),
            (message, _) => format!(": {}", message.trim_end_matches('.')),
        };
        format!("{verb}{} {since} ago{reason}", self.place_of(task))
    }

    pub(super) fn advice_after(&self, service: &Service, ended: &Task) -> String {
        let name = &service.spec.name;
        if ended.status.state == TaskState::Complete {
            return "A program that ends belongs in a job: use --mode replicated-job, or that deploy.mode in a compose file."
                .to_owned();
        }

        let advice = advice_for(ADVICE_FOR_ENDING, &ended.status.message, service);
        advice.unwrap_or_else(|| match ended.status.state {
            TaskState::Rejected => format!("Correct the image or the settings with 'minicloud service update {name}'."),
            _ => format!("Read its output with 'minicloud service logs {name}', and correct the program or its settings."),
        })
    }

    fn volume_problem(&self, task: &Task) -> Option<Finding> {
        let names = self.state.template(task).volumes();
        let mut findings = names.filter_map(|name| self.of_copies(self.state.volume_named(name)?));
        findings.find(|finding| finding.severity == Severity::Problem)
    }

    pub(super) fn is_on_lost_node(&self, task: &Task) -> bool {
        let is_up = |id| {
            self.state
                .nodes
                .get(&id)
                .is_some_and(|node| node.status != NodeStatus::Down)
        };
        task.node.is_some_and(|id| !is_up(id))
    }

    fn place_of(&self, task: &Task) -> String {
        let place = task
            .node
            .map(|id| format!(" on {}", node_name(&self.state, id)));
        place.unwrap_or_default()
    }
}

fn advice_for(table: &[(&str, &str)], message: &str, service: &Service) -> Option<String> {
    let (_, advice) = table.iter().find(|(part, _)| message.contains(part))?;
    Some(advice.replace("SERVICE", &service.spec.name))
}
