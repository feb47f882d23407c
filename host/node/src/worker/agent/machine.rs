//! The state machine of a task: it turns events into actions, without a clock, I/O or await.
//!
//! It decides the order of a start (prepare, wait until the task is due, mount, start) and of a
//! stop (leave the routes, drain, release). It also evaluates the health checks and decides what is
//! reported. `driver` executes the actions, and passes the results back as events.
mod health;

use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::Index;
use minicloud_core::task::{Exit, Health, Step, TaskState, TaskStatus, next_step};
use minicloud_core::time::Timestamp;
use minicloud_core::view::AssignedTask;

use crate::limits::{STATUS_BACKTRACE_BYTES_MAX, STATUS_MESSAGE_BYTES_MAX, UNHEALTHY_GRACE_MAX};
use crate::worker::executor::TaskError;

/// What happened to the task.
#[derive(Clone, Debug)]
pub(super) enum Event {
    /// A view assigns the task, or changes its assignment. This is the first event of every task.
    Assigned(Arc<AssignedTask>),
    /// The view no longer contains the task.
    Withdrawn,
    /// The current step ended.
    Prepared(Result<(), TaskError>),
    StartDue,
    /// Another task still holds a volume.
    MountWaits(String),
    Mounted(Result<(), TaskError>),
    Started(Result<(), TaskError>),
    /// All live nodes have removed the task from their routes, or the wait for them timed out.
    RouteRemoved,
    /// A health check ended.
    Probed(Result<(), String>),
    /// The explanation of the latest refused connection has changed.
    Refused,
    /// The running task ended.
    Exited(Exit),
}

/// An action of the driver. Actions are executed in order. At most one step runs at a time.
#[derive(Clone, Debug, PartialEq)]
pub(super) enum Action {
    Report(TaskStatus),
    /// Step: fetch and compile the component. The result is `Prepared`.
    Prepare,
    /// Step: wait until the task is due. The result is `StartDue`.
    WaitUntil(Timestamp),
    /// Step: take the volumes. The results are any number of `MountWaits`, and then `Mounted`.
    Mount,
    /// Step: attach the task to its networks and run it. The result is `Started`, and later
    /// `Exited`.
    Start,
    /// Step: wait until all live nodes have acknowledged this index. The result is `RouteRemoved`.
    AwaitRouteRemoval(Index),
    /// Step: wait until all live nodes have removed the unhealthy task from their routes. The
    /// result is `RouteRemoved`.
    AwaitUnhealthyRouteRemoval,
    /// Check the health of the task after this time, independently of the current step. The result
    /// is `Probed`.
    Probe(Duration),
    /// Step: stop the task, with this grace period. The result is `Exited`.
    Stop(Duration),
    /// Cancel the current step.
    Cancel,
    /// Release the resources of the task: its instance, addresses and volumes.
    Release,
    /// End the driver.
    Forget,
}

/// What the machine waits for, if the observed state does not show it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Busy {
    No,
    /// The task waits for its volumes.
    Mounting,
    /// The other nodes are removing the task from their routes.
    Leaving,
    /// The task was asked to stop.
    Draining,
}

pub(super) struct Machine {
    assigned: Option<Arc<AssignedTask>>,
    withdrawn: bool,
    observed: TaskState,
    busy: Busy,
    /// The version of the first assignment that stops the task.
    stop_version: Index,
    /// The time at which the task is due, and how far away it was at first.
    delay: Option<(Timestamp, Duration)>,
    /// When the instance started. The task can still be `starting` until it is healthy.
    started_at: Option<Timestamp>,
    /// The number of health checks that failed in a row.
    failed_checks: u32,
    /// The reason why the task is stopped, if its health checks failed too often.
    unhealthy: Option<String>,
    /// Why the task could not connect to the outside. Every report contains it.
    refusal: String,
    /// The last report, without the refusal.
    reported: Option<TaskStatus>,
}

impl Machine {
    pub(super) fn new() -> Self {
        Machine {
            assigned: None,
            withdrawn: false,
            observed: TaskState::Assigned,
            busy: Busy::No,
            stop_version: Index(0),
            delay: None,
            started_at: None,
            failed_checks: 0,
            unhealthy: None,
            refusal: String::new(),
            reported: None,
        }
    }

    /// Returns the latest assignment. It exists before the first step.
    pub(super) fn assigned(&self) -> Option<&Arc<AssignedTask>> {
        self.assigned.as_ref()
    }

    /// A task stays awake until it serves, and while its health checks fail, so that they can decide.
    pub(super) fn may_sleep(&self) -> bool {
        self.observed == TaskState::Running && self.failed_checks == 0
    }

    pub(super) fn should_stop(&self) -> bool {
        self.desired() >= TaskState::Shutdown
    }

    pub(super) fn set_refusal(&mut self, refusal: String) {
        self.refusal = refusal;
    }

    /// Returns the actions that follow from `event`.
    pub(super) fn handle(&mut self, event: Event, now: Timestamp) -> Vec<Action> {
        let mut actions = Vec::new();
        match event {
            Event::Assigned(assigned) => self.assign(assigned),
            Event::Withdrawn => self.withdrawn = true,
            Event::Prepared(Ok(())) => {
                self.report(TaskState::Ready, String::new(), now, &mut actions)
            }
            Event::StartDue => {}
            Event::MountWaits(message) => self.report(TaskState::Ready, message, now, &mut actions),
            Event::Mounted(Ok(())) => self.start(now, &mut actions),
            Event::Started(Ok(())) => self.started(now, &mut actions),
            Event::Prepared(Err(error))
            | Event::Mounted(Err(error))
            | Event::Started(Err(error)) => {
                self.refuse(error, now, &mut actions);
            }
            Event::RouteRemoved if self.busy == Busy::Leaving => self.drain(&mut actions),
            Event::RouteRemoved => {}
            Event::Probed(answer) => self.probed(answer, now, &mut actions),
            Event::Refused => self.report_again(&mut actions),
            Event::Exited(exit) => self.exited(exit, now, &mut actions),
        }
        self.advance(now, &mut actions);
        actions
    }

    /// Stores an assignment. The desired state never moves back, so that an older view cannot
    /// restart a stopping task.
    fn assign(&mut self, assigned: Arc<AssignedTask>) {
        let before = self
            .assigned
            .as_ref()
            .map_or(TaskState::New, |assigned| assigned.desired);

        if assigned.desired >= TaskState::Shutdown && before < TaskState::Shutdown {
            self.stop_version = assigned.version;
        }
        if assigned.desired >= before {
            self.assigned = Some(assigned);
        }
    }

    /// Returns the desired state.
    fn desired(&self) -> TaskState {
        match &self.assigned {
            _ if self.withdrawn => TaskState::Remove,
            Some(assigned) => assigned.desired,
            None => TaskState::New,
        }
    }

    /// Decides the next steps, until one of them has to wait.
    fn advance(&mut self, now: Timestamp, actions: &mut Vec<Action>) {
        let start_at = self.start_at(now);
        loop {
            match next_step(self.desired(), self.observed, start_at, now) {
                Step::Accept => self.report(TaskState::Accepted, String::new(), now, actions),
                Step::Prepare => {
                    self.report(TaskState::Preparing, String::new(), now, actions);
                    return actions.push(Action::Prepare);
                }
                Step::StartAt(due) => return actions.push(Action::WaitUntil(due)),
                Step::Start => return self.mount(actions),
                Step::Stop => return self.stop(actions),
                Step::Report(state) => {
                    actions.push(Action::Cancel);
                    let status = TaskStatus {
                        state,
                        at: now,
                        ..TaskStatus::default()
                    };
                    self.end(status, actions);
                }
                Step::Forget if self.withdrawn => return actions.push(Action::Forget),
                Step::Forget | Step::Keep => return,
            }
        }
    }

    /// Returns when the task is due. If the clock is set back, the task does not wait for it to catch up.
    fn start_at(&mut self, now: Timestamp) -> Option<Timestamp> {
        let due = Timestamp(self.assigned.as_ref()?.start_at_ms?);
        let left = due.since(now);
        match self.delay {
            Some((known, at_first)) if known == due => (left <= at_first).then_some(due),
            _ => {
                self.delay = Some((due, left));
                Some(due)
            }
        }
    }

    fn mount(&mut self, actions: &mut Vec<Action>) {
        if self.busy == Busy::No {
            self.busy = Busy::Mounting;
            actions.push(Action::Mount);
        }
    }

    fn start(&mut self, now: Timestamp, actions: &mut Vec<Action>) {
        self.busy = Busy::No;
        self.report(TaskState::Starting, String::new(), now, actions);
        actions.push(Action::Start);
    }

    /// The task runs. If it was stopped in the meantime, it drains immediately, because it was
    /// never in the routes. With a health check, it stays in the state `starting` until the first
    /// check succeeds.
    fn started(&mut self, now: Timestamp, actions: &mut Vec<Action>) {
        self.started_at = Some(now);
        if self.desired() >= TaskState::Shutdown {
            self.drain(actions);
        } else if self.health().is_some() {
            self.report_health(
                TaskState::Starting,
                Health::Starting,
                String::new(),
                now,
                actions,
            );
            actions.push(Action::Probe(Duration::ZERO));
        } else {
            self.report(TaskState::Running, String::new(), now, actions);
        }
    }

    fn stop(&mut self, actions: &mut Vec<Action>) {
        match self.busy {
            // The driver cuts the start short, so the machine waits until it ends.
            _ if self.observed == TaskState::Starting && self.started_at.is_none() => {}
            // The task is not healthy yet, so it was never in the routes.
            Busy::No if self.observed == TaskState::Starting => self.drain(actions),
            // The view that no longer contains the task also has no routes to it. No later
            // acknowledgement refers to the task, so there is nothing to wait for.
            Busy::No | Busy::Leaving if self.withdrawn => {
                actions.push(Action::Cancel);
                self.drain(actions);
            }
            Busy::No => {
                self.busy = Busy::Leaving;
                actions.push(Action::AwaitRouteRemoval(self.stop_version));
            }
            Busy::Mounting | Busy::Leaving | Busy::Draining => {}
        }
    }

    /// Stops the task with its grace period.
    fn drain(&mut self, actions: &mut Vec<Action>) {
        self.busy = Busy::Draining;
        let grace_ms = self
            .assigned
            .as_ref()
            .map_or(0, |assigned| assigned.template.stop_grace_ms);
        let grace = Duration::from_millis(grace_ms);
        let grace = if self.unhealthy.is_some() {
            grace.min(UNHEALTHY_GRACE_MAX)
        } else {
            grace
        };
        actions.push(Action::Stop(grace));
    }

    /// The task could not be started. Before the state `starting`, this is a rejection. From then
    /// on, it is a failure.
    fn refuse(&mut self, error: TaskError, now: Timestamp, actions: &mut Vec<Action>) {
        let state = if self.observed < TaskState::Starting {
            TaskState::Rejected
        } else {
            TaskState::Failed
        };
        let status = TaskStatus {
            state,
            at: now,
            message: shorten(error.message, STATUS_MESSAGE_BYTES_MAX),
            ..TaskStatus::default()
        };
        self.end(status, actions);
    }

    /// The running task ended.
    fn exited(&mut self, exit: Exit, now: Timestamp, actions: &mut Vec<Action>) {
        if self.observed.is_final() {
            return;
        }

        let mut status = TaskStatus {
            state: TaskState::Complete,
            at: now,
            ..TaskStatus::default()
        };

        match exit {
            Exit::Completed => status.exit_code = Some(0),
            Exit::Failed { code } => {
                status.state = TaskState::Failed;
                status.exit_code = Some(code);
                status.message = format!("exit code {code}");
            }
            Exit::Trapped { message, backtrace } => {
                status.state = TaskState::Failed;
                status.message = shorten(message, STATUS_MESSAGE_BYTES_MAX);
                status.backtrace = shorten(backtrace, STATUS_BACKTRACE_BYTES_MAX);
            }
            Exit::Stopped => status.state = TaskState::Shutdown,
        }

        // A task that was stopped is shut down, however it ended. The message shows a problem, if
        // there was one.
        if self.busy == Busy::Draining {
            status.state = TaskState::Shutdown;
        }
        if let Some(why) = self.unhealthy.take() {
            status.message = why;
            status.health = Some(Health::Unhealthy);
            if self.desired() < TaskState::Shutdown {
                status.state = TaskState::Failed;
            }
        }

        actions.push(Action::Cancel);
        self.end(status, actions);
    }

    /// Releases the task and reports its final state.
    fn end(&mut self, status: TaskStatus, actions: &mut Vec<Action>) {
        self.busy = Busy::No;
        self.observed = status.state;
        actions.push(Action::Release);
        self.push_report(status, actions);
    }

    fn report_health(
        &mut self,
        state: TaskState,
        health: Health,
        message: String,
        now: Timestamp,
        actions: &mut Vec<Action>,
    ) {
        self.observed = state;
        let message = shorten(message, STATUS_MESSAGE_BYTES_MAX);
        let status = TaskStatus {
            state,
            at: now,
            message,
            health: Some(health),
            ..TaskStatus::default()
        };
        self.push_report(status, actions);
    }

    fn report(
        &mut self,
        state: TaskState,
        message: String,
        now: Timestamp,
        actions: &mut Vec<Action>,
    ) {
        self.observed = state;
        let message = shorten(message, STATUS_MESSAGE_BYTES_MAX);
        let status = TaskStatus {
            state,
            at: now,
            message,
            ..TaskStatus::default()
        };
        self.push_report(status, actions);
    }

    /// Repeats the last report. It keeps its time, because the task has not changed its state.
    fn report_again(&mut self, actions: &mut Vec<Action>) {
        if let Some(status) = self.reported.take_if(|status| !status.state.is_final()) {
            self.push_report(status, actions);
        }
    }

    fn push_report(&mut self, mut status: TaskStatus, actions: &mut Vec<Action>) {
        self.reported = Some(status.clone());

        if !status.message.is_empty() && !self.refusal.is_empty() {
            status.message.push_str("; ");
        }
        status.message.push_str(&self.refusal);
        actions.push(Action::Report(status));
    }
}

/// Truncates a text at the boundary of a character, and marks it with an ellipsis.
fn shorten(mut text: String, bytes_max: usize) -> String {
    if text.len() > bytes_max {
        let cut = (0..=bytes_max)
            .rev()
            .find(|at| text.is_char_boundary(*at))
            .unwrap_or(0);
        text.truncate(cut);
        text.push_str(" …");
    }
    text
}

#[cfg(test)]
#[path = "machine_tests.rs"]
mod tests;
