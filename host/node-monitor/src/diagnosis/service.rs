//! The problems of services: tasks that crash or are missing, updates that have stopped, ports and memory.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_client::types::Explanation;
use minicloud_core::external;
use minicloud_core::plan::missing_endpoint;
use minicloud_core::state::{Service, Slot, Task, UpdateState};
use minicloud_core::task::TaskState;
use minicloud_core::units::format_size;

use super::refusals::Refusals;
use super::{Finding, Kind, Situation};
use crate::limits::{CRASH_RECOVERY, CRASH_WINDOW, MEMORY_PERCENT_MAX};
use crate::text::{count, list, node_name, sentence};

/// The tasks of each slot that was not removed, the newest one last.
type Slots<'a> = BTreeMap<Slot, Vec<&'a Task>>;

impl Situation {
    pub(super) fn of_service(&self, service: &Service) -> Vec<Finding> {
        if service.removing {
            return Vec::new();
        }

        let slots = self.slots(service);
        let of_tasks = self
            .of_external_server(service, &slots)
            .or_else(|| self.crashing(service, &slots))
            .or_else(|| self.lacking(service, &slots))
            .or_else(|| self.of_unanswered(service));
        let findings = [
            of_tasks,
            self.of_last_run(service),
            self.of_update(service),
            self.of_ports(service),
            self.of_lock(service),
            self.of_errors(service),
            self.of_saturation(service),
            self.of_memory(service),
        ];
        let mut findings = Vec::from_iter(findings.into_iter().flatten());
        findings.extend(self.of_listeners(service));
        findings.extend(self.of_unsaved(service));
        findings.extend(self.refusals_beside(service, &findings).findings);
        findings
    }

    pub(super) fn refusals_beside(&self, service: &Service, findings: &[Finding]) -> Refusals {
        let failures = [Kind::Crashing, Kind::LacksTasks, Kind::JobFailed];
        let is_failing = findings
            .iter()
            .any(|finding| failures.contains(&finding.kind));
        self.refusals_of(service, is_failing)
    }

    pub(super) fn explain_service(&self, service: &Service) -> Explanation {
        let (name, mut findings) = (&service.spec.name, self.of_service(service));
        let has = |kinds: &[Kind]| findings.iter().any(|finding| kinds.contains(&finding.kind));
        let tasks = || self.state.tasks_of_service(service.id);
        let failed = tasks()
            .filter(|task| task.has_failed())
            .max_by_key(|task| task.ended_at);

        let mut sentences = Vec::new();
        if !has(&[Kind::LacksTasks, Kind::JobFailed]) || self.of_last_run(service).is_some() {
            sentences.push(self.headline(service));
        }
        if !has(&[Kind::Crashing, Kind::LacksTasks, Kind::JobFailed]) {
            let starting = tasks().find(|task| task.is_live() && !self.state.serves(task));
            sentences.extend(starting.map(|task| self.of_waiting(service, task).summary));
            sentences.extend(failed.map(|task| {
                format!(
                    "Its last failure: task {} {}.",
                    self.state.task_name(task),
                    self.ending_of(task)
                )
            }));
        }
        sentences.extend(self.progress_of_update(service));
        sentences.extend(self.automation_of(service));
        sentences.extend(self.refusals_beside(service, &findings).history);
        let hosts = BTreeSet::from_iter(service.spec.routes.iter().map(|route| &route.host));
        sentences.extend(
            hosts
                .into_iter()
                .flat_map(|host| self.refusals_of_host(host)),
        );

        findings.extend(self.of_locks_beside(service));
        let path = self.follow_calls(service);
        sentences.extend(path.sentences);
        for cause in path.findings {
            if !findings
                .iter()
                .any(|finding| finding.summary == cause.summary)
            {
                findings.push(cause);
            }
        }

        let mut explanation = self.explanation("service", name, sentences, findings);
        explanation.closed_ports = self.closed_targets(service);
        explanation.failed_task = failed
            .filter(|_| !explanation.advice.is_empty())
            .map(|task| task.id);
        if explanation.advice.is_empty() {
            explanation.advice.extend(path.advice);
        }
        explanation
    }

    fn headline(&self, service: &Service) -> String {
        let (name, tasks) = (&service.spec.name, || {
            self.state.tasks_of_service(service.id)
        });
        let running = tasks().filter(|task| self.state.serves(task)).count();
        let desired = self.desired.get(&service.id).copied().unwrap_or(0) as usize;

        if service.removing {
            format!("{name} is being removed.")
        } else if let Some(headline) = self.headline_of_schedule(service) {
            headline
        } else if service.spec.mode.is_job() {
            let done = tasks().filter(|task| service.is_done(task)).count();
            format!(
                "Job {name} has completed {}, and runs {running}.",
                count(done, "task")
            )
        } else if desired > 0 {
            format!("{name} runs {running} of {}.", count(desired, "task"))
        } else if service.spec.mode.is_per_node() {
            format!("{name} runs no task, because no active node meets its constraints.")
        } else {
            format!("{name} runs no task, because it is scaled to 0.")
        }
    }

    fn slots(&self, service: &Service) -> Slots<'_> {
        let mut slots = Slots::new();
        for task in self
            .state
            .tasks_of_service(service.id)
            .filter(|task| task.desired < TaskState::Remove)
        {
            slots.entry(task.slot).or_default().push(task);
        }
        for tasks in slots.values_mut() {
            tasks.sort_by_key(|task| (task.created, task.id));
        }
        slots
    }

    /// The task of an external service fails its health check while the server is unreachable.
    fn of_external_server(&self, service: &Service, slots: &Slots<'_>) -> Option<Finding> {
        let (name, template) = (&service.spec.name, &service.spec.task);
        let [host, port, ..] = &template.args[..] else {
            return None;
        };
        let tasks = || slots.values().flatten();
        let is_external = template.image.name.trim_end_matches(":latest") == external::IMAGE;
        if !is_external || tasks().any(|task| self.state.serves(task)) {
            return None;
        }

        // The outage has begun with the end of the last task that was healthy.
        let has_failed_check = |task: &Task| {
            task.template_version == service.template_version
                && task
                    .status
                    .message
                    .contains(&format!("port {}:", external::STATUS_PORT))
        };
        let newest = tasks()
            .filter(|task| has_failed_check(task))
            .max_by_key(|task| task.created)?;
        let healthy = tasks()
            .filter(|task| task.running_at.is_some())
            .max_by_key(|task| task.created);
        let oldest = tasks().min_by_key(|task| task.created).unwrap_or(newest);
        let since = healthy.map_or(oldest.created_at, |task| {
            task.ended_at.unwrap_or(task.status.at)
        });

        Some(Finding::problem(
            Kind::LacksTasks,
            format!(
                "{name} leads to the server at {host}:{port}, which has accepted no connection for at least {}.",
                self.since(since)
            ),
            format!(
                "Start that server, or correct its address. 'minicloud service logs {name}' shows the error. {name} returns by itself."
            ),
        ))
    }

    fn crashing(&self, service: &Service, slots: &Slots<'_>) -> Option<Finding> {
        let crashes = slots
            .values()
            .filter_map(|tasks| self.last_crash(service, tasks));
        let last = crashes.max_by_key(|task| task.ended_at)?;
        let verb = if last.has_failed() {
            "crashing"
        } else {
            "ending"
        };
        let (name, task) = (&service.spec.name, self.state.task_name(last));

        let summary = format!("{name} keeps {verb}. Task {task} {}.", self.ending_of(last));
        Some(Finding::problem(
            Kind::Crashing,
            summary,
            self.advice_after(service, last),
        ))
    }

    /// Returns the last task that has ended, if the tasks of the slot keep ending and are still replaced.
    fn last_crash<'a>(&self, service: &Service, tasks: &[&'a Task]) -> Option<&'a Task> {
        let newest = *tasks.last()?;
        let has_recovered = newest.is_live()
            && newest
                .running_at
                .is_some_and(|at| self.now.since(at) >= CRASH_RECOVERY);
        if has_recovered || !newest.is_wanted() || service.is_done(newest) {
            return None;
        }

        let is_recent = |task: &Task| {
            task.ended_at
                .is_some_and(|at| self.now.since(at) < CRASH_WINDOW)
        };
        let mut ended = tasks.iter().rev().filter(|task| {
            task.ended_unasked
                && task.template_version == service.template_version
                && is_recent(task)
        });
        let last = *ended.next()?;
        ended.next().map(|_| last)
    }

    fn lacking(&self, service: &Service, slots: &Slots<'_>) -> Option<Finding> {
        let (name, is_job) = (&service.spec.name, service.spec.mode.is_job());
        let tasks = || slots.values().flatten();
        let running = tasks().filter(|task| self.state.serves(task)).count();
        let desired = self.desired.get(&service.id).copied().unwrap_or(0) as usize;
        // During a rollout, the old tasks serve while a new one is stuck.
        let is_rolling = service.update.as_ref().is_some_and(|update| {
            matches!(
                update.state,
                UpdateState::Updating | UpdateState::RollbackStarted
            )
        });
        if running >= desired && !is_rolling {
            return None;
        }

        let headline = self.headline(service);
        if service.allocated != service.version
            && let Some(reason) = missing_endpoint(&self.state, service)
        {
            let advice =
                format!("Change its networks or ports with 'minicloud service update {name}'.");
            return Some(Finding::problem(
                Kind::LacksTasks,
                format!("{headline} {}", sentence(&reason)),
                advice,
            ));
        }

        // A global service only has one task less while a node is down.
        let is_spare = |task: &Task| {
            service.spec.mode.is_per_node() && running > 0 && self.is_on_lost_node(task)
        };
        let is_stuck = |task: &&&Task| {
            task.is_live() && !self.state.serves(task) && !self.is_starting(task) && !is_spare(task)
        };
        if let Some(task) = tasks().find(is_stuck) {
            let mut finding = self.of_waiting(service, task);
            finding.summary = format!("{headline} {}", finding.summary);
            return Some(finding);
        }

        if running >= desired || service.spec.automation.schedule.is_some() {
            return None;
        }

        // The planner marks a task that it does not replace as unwanted. One that has completed was meant to end.
        let mut newest = slots.values().filter_map(|tasks| tasks.last());
        let given_up = newest.find(|task| {
            task.ended_unasked && !task.is_wanted() && task.status.state != TaskState::Complete
        })?;
        let (task, ending) = (self.state.task_name(given_up), self.ending_of(given_up));
        Some(Finding::problem(
            if is_job {
                Kind::JobFailed
            } else {
                Kind::LacksTasks
            },
            format!(
                "{headline} Task {task} {ending}. Its restart policy allows no further attempt."
            ),
            format!(
                "{} To start it again, run 'minicloud service update --force {name}'.",
                self.advice_after(service, given_up)
            ),
        ))
    }

    fn of_update(&self, service: &Service) -> Option<Finding> {
        let (name, update) = (&service.spec.name, service.update.as_ref()?);
        let advice = match update.state {
            UpdateState::Paused => {
                format!("Run 'minicloud service rollback {name}', or update it again.")
            }
            UpdateState::RollbackPaused => {
                format!("Run 'minicloud service update {name}' with settings that work.")
            }
            _ => return None,
        };
        let summary = format!(
            "The rollout of {name} has stopped. {}",
            sentence(&update.message)
        );
        Some(Finding::problem(Kind::UpdatePaused, summary, advice))
    }

    fn progress_of_update(&self, service: &Service) -> Option<String> {
        let update = service.update.as_ref()?;
        let since = self.since(update.started_at);
        match update.state {
            UpdateState::Updating => Some(format!("An update has been running for {since}.")),
            UpdateState::RollbackStarted => {
                Some(format!("A rollback has been running for {since}."))
            }
            UpdateState::RollbackCompleted => {
                Some(match update.message.strip_prefix("update rolled back: ") {
                    Some(reason) => format!("It was rolled back {since} ago: {reason}."),
                    None => format!("It was rolled back {since} ago."),
                })
            }
            _ => None,
        }
    }

    fn of_ports(&self, service: &Service) -> Option<Finding> {
        let closed = self.load.nodes.iter().filter_map(|(id, node)| {
            let problem = node
                .report
                .services
                .get(&service.id)?
                .port_problems
                .first()?;
            Some((node_name(&self.state, *id), problem))
        });
        let (nodes, problems): (Vec<_>, Vec<_>) = closed.unzip();
        Some(Finding::problem(
            Kind::PortClosed,
            format!(
                "A port of {} is not open on {}: {}.",
                service.spec.name,
                list(nodes),
                problems.first()?
            ),
            "Stop the program that uses the port, or publish another one.".to_owned(),
        ))
    }

    fn of_memory(&self, service: &Service) -> Option<Finding> {
        let (name, limit) = (
            &service.spec.name,
            service.spec.task.resources.limit_memory_bytes,
        );
        let used = self.load.services.get(&service.id)?.task_memory_bytes_max;
        (limit > 0 && used >= limit / 100 * MEMORY_PERCENT_MAX).then(|| {
            Finding::warning(
                Kind::Memory,
                format!(
                    "A task of {name} uses {} of its {} of memory.",
                    format_size(used),
                    format_size(limit)
                ),
                format!(
                    "Raise the limit with 'minicloud service update --limit-memory SIZE {name}'."
                ),
            )
        })
    }
}

/// For a service that should run no task, but gets requests.
pub(super) fn advice_without_tasks(service: &Service) -> String {
    let name = &service.spec.name;
    match service.spec.mode.is_per_node() {
        true => format!("Give {name} a node that meets its constraints."),
        false => format!("Run 'minicloud service scale {name}=1'."),
    }
}
