//! What the autoscaler needs to know about a service, and how `why` explains sleep, autoscaling and schedules.
use minicloud_core::automation::RunState;
use minicloud_core::plan::{Sample, room_for};
use minicloud_core::state::{Availability, Service};

use super::calls::CPU_SHARE_MIN;
use super::{Finding, Kind, Situation};
use crate::limits::DUE_TIMES_MISSED_MAX;
use crate::text::{count, node_name, sentence, span};

/// A service needs free CPU to grow if its tasks compute for this share of their working time.
const COMPUTING_SHARE_MIN: f64 = 0.25;

impl Situation {
    pub fn sample(&self, service: &Service) -> Sample {
        let (load, tasks) = (self.load.of_service(service.id), || {
            self.state.tasks_of_service(service.id)
        });
        let running = tasks().filter(|task| self.state.serves(task)).count() as u32;
        let most = service
            .spec
            .automation
            .autoscale
            .map_or(0, |bounds| bounds.max);

        // Rates only know requests that have ended, so the present queue speaks for slow ones.
        let (mut active, mut waiting) = (
            (load.served.open - load.served.queued).max(0.0),
            load.served.queued,
        );
        if load.served.requests == 0.0 && load.queued > 0 {
            let limit = service.spec.task.concurrency.unwrap_or(1).max(1);
            (active, waiting) = (f64::from(running) * f64::from(limit), load.queued as f64);
        }

        // The search for room visits all tasks of a node.
        let is_idle = waiting == 0.0 && load.cores == 0.0;
        let computes = load.cores > COMPUTING_SHARE_MIN * active.min(f64::from(running));
        let mut targets = self.load.calls_of(service.id).filter_map(|(to, _)| to);
        let calls_others = targets.any(|to| to != service.id);
        Sample {
            running,
            is_starting: tasks()
                .any(|task| task.is_live() && !self.state.serves(task) && self.is_starting(task)),
            active,
            waiting,
            cores: load.cores,
            waits_for: self
                .saturated_target(service)
                .map(|target| target.spec.name.clone()),
            may_wait_for_others: calls_others || (waiting > 0.0 && load.served.requests == 0.0),
            are_nodes_busy: computes && self.are_nodes_busy(service),
            room: if is_idle {
                0
            } else {
                room_for(&self.state, service, most)
            },
        }
    }

    fn are_nodes_busy(&self, service: &Service) -> bool {
        let nodes = self.state.nodes.values().filter(|node| {
            node.availability == Availability::Active
                && node.satisfies(&service.spec.task.constraints)
        });
        let mut used = nodes.filter_map(|node| {
            Some((
                self.load.nodes.get(&node.id)?.cores,
                node.description.cpu_millis,
            ))
        });
        used.all(|(cores, millis)| millis > 0 && cores >= CPU_SHARE_MIN * f64::from(millis) / 1e3)
    }

    /// Describes what the cluster does for the service by itself.
    pub(super) fn automation_of(&self, service: &Service) -> Vec<String> {
        let (load, mut sentences) = (self.load.of_service(service.id), Vec::new());
        if load.sleeping > 0 {
            let verb = if load.sleeping == 1 {
                "sleeps"
            } else {
                "sleep"
            };
            sentences.push(format!(
                "{} {verb} until the next connection.",
                count(load.sleeping as usize, "task")
            ));
        }

        if let Some(bounds) = service.spec.automation.autoscale {
            sentences.push(format!(
                "It autoscales between {} and {} tasks.",
                bounds.min, bounds.max
            ));
        }
        sentences.extend(
            service
                .sizing
                .as_ref()
                .map(|sizing| match sizing.is_blocked {
                    true => format!("It does not grow, because {}.", sizing.reason),
                    false => format!(
                        "It was scaled {} ago, because {}.",
                        self.since(sizing.at),
                        sizing.reason
                    ),
                }),
        );
        if service.awaits_approval() {
            sentences.push("Its update waits for the first answers of the new tasks.".to_owned());
        }

        let mut moving = self
            .state
            .tasks_of_service(service.id)
            .filter_map(|task| Some((task, task.destination?)));
        sentences.extend(moving.next().map(|(task, node)| {
            let (task, node) = (self.state.task_name(task), node_name(&self.state, node));
            format!("Task {task} is moving to {node}, to even out the load.")
        }));
        sentences
    }

    pub(super) fn headline_of_schedule(&self, service: &Service) -> Option<String> {
        let (name, runs) = (&service.spec.name, &service.runs);
        let schedule = service.spec.automation.schedule.as_ref()?;
        let mut sentences = vec![format!("Job {name} has the schedule {schedule}.")];

        sentences.extend(match (runs.current(), runs.last_ended()) {
            (Some(run), _) => Some(format!(
                "Run {} began {} ago.",
                run.number,
                self.since(run.started_at)
            )),
            (None, Some(run)) if !run.has_failed() => Some(sentence(&run.summary())),
            _ => None,
        });
        sentences.push(match runs.next_at {
            _ if runs.is_paused => format!("It is paused until 'minicloud service resume {name}'."),
            _ if runs.waiting.is_some() => {
                "The next run waits for the end of the previous one.".to_owned()
            }
            Some(at) => format!("The next run is due in {}.", span(at.since(self.now))),
            None => "It is scaled to 0, so no run is due.".to_owned(),
        });
        Some(sentences.join(" "))
    }

    /// The problem lasts until a run completes.
    pub(super) fn of_last_run(&self, service: &Service) -> Option<Finding> {
        self.of_endless_run(service)
            .or_else(|| self.of_failed_run(service))
    }

    /// A run that hangs makes the job skip its due times, or each run is replaced by the next one.
    fn of_endless_run(&self, service: &Service) -> Option<Finding> {
        let (name, runs) = (&service.spec.name, &service.runs);
        let schedule = service
            .spec
            .automation
            .schedule
            .as_ref()
            .filter(|_| runs.next_at.is_some())?;

        let latest = runs.history.iter().rev();
        let open =
            latest.take_while(|run| matches!(run.state, RunState::Running | RunState::Replaced));
        let open = Vec::from_iter(open);
        let waiting = runs.waiting.map(|trigger| trigger.due_at);
        let since = open.last().map(|run| run.started_at).or(waiting)?;

        let calendar = schedule.calendar().ok()?;
        let mut due = std::iter::successors(Some(since), |time| calendar.next_after(*time));
        if open.len() < DUE_TIMES_MISSED_MAX && due.nth(DUE_TIMES_MISSED_MAX)? > self.now {
            return None;
        }

        let limit = format!("'minicloud service update --time-limit DURATION {name}'");
        let (cause, advice) = match open[..] {
            [run] if run.state == RunState::Running => (
                format!(
                    "Run {} has been running for {}.",
                    run.number,
                    self.since(since)
                ),
                format!(
                    "See where it hangs with 'minicloud service logs {name}', and end such runs with {limit}."
                ),
            ),
            [] => (
                "Its next run waits for earlier tasks.".to_owned(),
                format!("See them with 'minicloud service ps {name}'."),
            ),
            _ => (
                "Each run is replaced by the next one.".to_owned(),
                format!(
                    "Give it a schedule with longer pauses, or use --overlap skip and {limit}."
                ),
            ),
        };
        let summary = format!(
            "Job {name} has completed no run for {DUE_TIMES_MISSED_MAX} due times or more. {cause}"
        );
        Some(Finding::problem(Kind::JobFailed, summary, advice))
    }

    fn of_failed_run(&self, service: &Service) -> Option<Finding> {
        let (name, run) = (
            &service.spec.name,
            service.runs.last_ended().filter(|run| run.has_failed())?,
        );
        let source = run.task.map_or(name.clone(), |task| task.to_string());
        Some(Finding::problem(
            Kind::JobFailed,
            format!(
                "Job {name}: {} {} ago.",
                run.summary(),
                self.since(run.ended_at?)
            ),
            format!(
                "Read its output with 'minicloud service logs {source}', and try again with 'minicloud service run {name}'."
            ),
        ))
    }
}
