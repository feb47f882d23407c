//! The problems of nodes, and of the cluster as a whole.
use minicloud_client::types::Explanation;
use minicloud_core::state::{Availability, Node, NodeStatus};
use minicloud_core::units::format_size;

use super::{Finding, Kind, Situation};
use crate::limits::{DISK_AMPLE_BYTES, DISK_FREE_PERCENT_MIN};
use crate::report::Disk;
use crate::text::{count, list, node_name, number, sentence};

impl Situation {
    pub(super) fn quorum(&self) -> Option<Finding> {
        let names = self
            .missing_managers
            .iter()
            .map(|id| node_name(&self.state, *id));
        let names = list(names.collect());
        (!self.missing_managers.is_empty()).then(|| {
            Finding::problem(
                Kind::NoQuorum,
                format!("The cluster has no quorum, because it cannot reach {names}. Tasks continue, but none is replaced, and no change is possible."),
                format!("Check the network, and run 'minicloud start' on {names}. For managers that are lost for good, see 'minicloud recover --help'."),
            )
        })
    }

    pub(super) fn of_cluster(&self) -> Vec<Finding> {
        let mut findings = Vec::from_iter(self.quorum());
        findings.extend(self.scheduled_backups());
        findings.extend(self.stack_conflicts());
        if let Some(problem) = &self.webhook_problem {
            findings.push(Finding::warning(
                Kind::Export,
                format!("Notifications fail: {problem}."),
                "Check the webhook, or change it with 'minicloud update --notify URL'.".to_owned(),
            ));
        }

        let failing = self.load.nodes.iter().filter_map(|(id, node)| {
            Some((
                node_name(&self.state, *id),
                node.report.export_problem.as_ref()?,
            ))
        });
        let (nodes, problems): (Vec<_>, Vec<_>) = failing.unzip();
        if let Some(problem) = problems.first() {
            findings.push(Finding::warning(
                Kind::Export,
                format!("The collector gets no data from {}: {problem}.", list(nodes)),
                "Start the collector, or change its address with 'minicloud update --otlp-endpoint URL'.".to_owned(),
            ));
        }

        let mut nodes = self.load.nodes.iter();
        let rejected =
            nodes.find_map(|(id, node)| Some((*id, node.report.export_rejection.as_ref()?)));
        findings.extend(rejected.map(|(id, rejection)| {
            let node = node_name(&self.state, id);
            Finding::warning(
                Kind::Export,
                format!(
                    "The collector does not take all data of {node}. {}",
                    sentence(rejection)
                ),
                "Check the limits and the log of the collector.".to_owned(),
            )
        }));
        findings
    }

    /// Viewers see this, so it names no secret.
    fn stack_conflicts(&self) -> Option<Finding> {
        let objects = match self.state.stack_conflicts().len() {
            0 => return None,
            1 => "1 object".to_owned(),
            count => format!("{count} objects"),
        };
        Some(Finding::warning(
            Kind::StackConflict,
            format!(
                "Stacks with overlapping names claim {objects}, which some of their deployers cannot use."
            ),
            "List the conflicts with 'minicloud user conflicts', and settle them.".to_owned(),
        ))
    }

    pub(super) fn of_node(&self, node: &Node) -> Vec<Finding> {
        let name = &node.hostname;
        if node.status == NodeStatus::Down {
            let mut others = self
                .state
                .nodes
                .values()
                .filter(|other| other.id != node.id);
            let advice = match others.any(|other| other.hostname.eq_ignore_ascii_case(name)) {
                true => format!(
                    "Another node has the same name. If the machine has joined again, run 'minicloud node rm --force id:{}'.",
                    node.id
                ),
                false => format!(
                    "Check its machine, and run 'minicloud start' there. If it is lost for good, run 'minicloud node rm --force {name}'."
                ),
            };
            return vec![Finding::problem(
                Kind::NodeDown,
                format!(
                    "Node {name} has been down for {}.{}",
                    self.since(node.status_at),
                    self.waiting_for(node)
                ),
                advice,
            )];
        }

        let mut findings = Vec::from_iter(of_bad_disk(node));
        findings.extend(self.of_drain(node));
        let Some(report) = self.load.nodes.get(&node.id).map(|load| &load.report) else {
            return findings;
        };
        findings.extend(report.disk.and_then(|disk| of_disk(name, disk)));
        if let Some(problem) = report.route_problems.first() {
            findings.push(Finding::problem(
                Kind::PortClosed,
                format!("Node {name} does not answer for routes. {}", sentence(problem)),
                "Free the port, or move the routes with 'minicloud update --http-port PORT --https-port PORT'.".to_owned(),
            ));
        }
        findings.extend(self.refusals_of_node(node).findings);
        findings
    }

    /// A task leaves a drained node only when another node can run its replacement.
    fn of_drain(&self, node: &Node) -> Option<Finding> {
        if node.availability != Availability::Drain {
            return None;
        }

        let (mut names, mut reason) = (Vec::new(), None);
        for task in self
            .state
            .tasks_of_node(node.id)
            .filter(|task| task.occupies_node())
        {
            let mut slot = self.state.tasks_of_slot(task.service, task.slot);
            let waiting =
                slot.find(|it| it.is_live() && it.node.is_none() && !it.status.message.is_empty());
            if let Some(replacement) = waiting {
                names.push(self.state.task_name(task));
                reason.get_or_insert(&replacement.status.message);
            }
        }

        let (name, reason) = (&node.hostname, reason?);
        Some(Finding::warning(
            Kind::DrainBlocked,
            format!(
                "Node {name} is drained, but still runs {}, which cannot move: {reason}.",
                list(names)
            ),
            format!(
                "Before you stop {name}, add a node that can run them, or change the constraints of their services."
            ),
        ))
    }

    pub(super) fn explain_node(&self, node: &Node) -> Explanation {
        let (name, mut sentences) = (&node.hostname, Vec::new());
        let tasks = self
            .state
            .tasks_of_node(node.id)
            .filter(|task| task.is_running())
            .count();
        match node.status {
            NodeStatus::Ready => sentences.push(format!(
                "Node {name} is a {}, and runs {}.",
                node.role,
                count(tasks, "task")
            )),
            NodeStatus::Unknown => {
                sentences.push(format!("Node {name} has not connected to the leader yet."))
            }
            NodeStatus::Down => {}
        }

        let load = self.load.nodes.get(&node.id);
        if let Some(load) = load.filter(|_| node.status != NodeStatus::Down) {
            sentences.push(format!(
                "It uses {} of {}, and {} of {} of memory.",
                number(load.cores),
                count(node.description.cpu_millis as usize / 1_000, "core"),
                format_size(load.report.usage.memory_bytes.unwrap_or(0)),
                format_size(node.description.memory_bytes)
            ));
        } else if node.is_ready() {
            sentences.push(match self.is_silent(node) {
                true => "It does not answer this manager.".to_owned(),
                false => "Its version is too old to report its load.".to_owned(),
            });
        }

        sentences.extend(self.refusals_of_node(node).history);
        let mut explanation = self.explanation("node", name, sentences, self.of_node(node));
        let effect = match node.availability {
            Availability::Active => return explanation,
            Availability::Pause => "It is paused, so it gets no new tasks.",
            Availability::Drain => "It is drained, so it gets no tasks.",
        };
        explanation.sentences.push(effect.to_owned());
        let advice =
            format!("To give it tasks, run 'minicloud node update --availability active {name}'.");
        explanation.advice.push(advice);
        explanation
    }

    pub(super) fn is_silent(&self, node: &Node) -> bool {
        !self.load.nodes.contains_key(&node.id)
    }

    /// Returns a sentence after a space, or nothing.
    fn waiting_for(&self, node: &Node) -> String {
        let tasks = self.state.tasks_of_node(node.id).filter(|task| {
            let service = self.state.services.get(&task.service);
            task.is_live() && service.is_some_and(|service| !service.spec.mode.is_per_node())
        });
        let names = Vec::from_iter(tasks.map(|task| self.state.task_name(task)));
        if names.is_empty() {
            return String::new();
        }
        format!(" These tasks wait for it: {}.", list(names))
    }
}

fn of_bad_disk(node: &Node) -> Option<Finding> {
    let (name, problem) = (&node.hostname, node.description.disk_problem?);
    Some(Finding::problem(
        Kind::DiskFailed,
        format!("The disk of node {name} {problem}, so the node gets no new tasks."),
        format!(
            "Repair the disk. To move the running tasks, run 'minicloud node update --availability drain {name}'."
        ),
    ))
}

fn of_disk(node: &str, disk: Disk) -> Option<Finding> {
    let space = format!(
        "{} of {} are free",
        format_size(disk.free_bytes),
        format_size(disk.total_bytes)
    );
    let advice = format!(
        "Free some space on {node}, for example with 'minicloud image prune', or enlarge its disk."
    );
    if disk.is_full {
        let summary =
            format!("The disk of node {node} is full, so its tasks cannot write: {space}.");
        return Some(Finding::problem(Kind::DiskFull, summary, advice));
    }

    let default_bytes = DISK_AMPLE_BYTES.min(disk.total_bytes / 100 * DISK_FREE_PERCENT_MIN);
    let is_short = disk.free_bytes < disk.warning_bytes.unwrap_or(default_bytes);
    let summary = format!("The disk of node {node} is nearly full: {space}.");
    is_short.then(|| Finding::warning(Kind::DiskFull, summary, advice))
}
