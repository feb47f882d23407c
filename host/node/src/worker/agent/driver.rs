//! Executes the decisions of `machine` for one task. Each task has its own driver, which is a small
//! Tokio task.
//!
//! The driver owns everything that a running task needs: its instance, network namespace, files and
//! volumes. It also owns the current step. It makes no decisions: every result is passed to the
//! machine as an event.
mod steps;

use std::collections::VecDeque;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::task::{Exit, TaskState, TaskStatus};
use minicloud_core::view::AssignedTask;
use minicloud_net::{Hold, Sleep, Switch, TaskNet};
use minicloud_node_base::env::Clock;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::debug;

use super::LogSink;
use super::health::{self, Check};
use super::machine::{Action, Event, Machine};
use super::mounts::{self, Mounts};
use super::prepare::{Prepared, Preparer};
use super::refusals::Refusals;
use super::room::{Place, Room};
use super::running::RunningTasks;
use super::sleeper::{Recipe, Sleeper};
use super::started_jobs::StartedJobs;
use crate::limits::HALT_GRACE_MAX;
use crate::task_log;
use crate::worker::console::Consoles;
use crate::worker::executor::{
    Console, Executor, Launch, RunBucket, RunFile, RunningTask, Streams, TaskError,
};
use crate::worker::files::FileSource;
use crate::worker::session::SessionHandle;
use crate::worker::volumes::Volumes;
use steps::{end_run, leave_routes, leave_routes_unhealthy, needing_disk, run_until, wait_until};

/// An instruction of the agent to a driver. Only the latest one counts.
#[derive(Clone, Debug)]
pub(super) enum Instruction {
    /// The view contains the task with this assignment.
    Assign(Arc<AssignedTask>),
    /// The view no longer contains the task.
    Withdraw,
    /// The node is shutting down. The task is stopped without a report, because it should still run
    /// on this node.
    Halt,
}

/// What all drivers of a node share.
pub(super) struct DriverContext {
    pub(super) node: NodeId,
    pub(super) clock: Arc<dyn Clock>,
    pub(super) session: SessionHandle,
    pub(super) preparer: Arc<Preparer>,
    pub(super) executor: Arc<dyn Executor>,
    pub(super) room: Arc<Room>,
    pub(super) files: Arc<dyn FileSource>,
    pub(super) volumes: Arc<dyn Volumes>,
    pub(super) started_jobs: StartedJobs,
    pub(super) logs: Arc<dyn LogSink>,
    pub(super) consoles: Consoles,
    pub(super) switch: Switch,
    pub(super) running: RunningTasks,
}

/// The result of a step.
enum StepEnd {
    Prepared(Result<(Prepared, Vec<RunFile>), TaskError>),
    StartDue,
    Mounted(Result<Mounts, TaskError>),
    Started(Result<(Arc<dyn RunningTask>, Option<Place>), TaskError>),
    RouteRemoved,
    /// The task was killed, but did not end.
    Stuck,
    Stopped,
}

/// The resources of a running task.
#[derive(Default)]
struct TaskResources {
    component: Option<Prepared>,
    /// Kept while the task runs, so that other tasks of this node can use them without a request.
    files: Vec<RunFile>,
    mounts: Mounts,
    net: Option<TaskNet>,
    running: Option<Arc<dyn RunningTask>>,
    /// A task with an idle timeout has a sleep, and takes a place whenever it wakes.
    place: Option<Place>,
    sleep: Option<Sleep>,
    kept_awake: Option<Hold>,
}

pub(super) struct Driver {
    tools: Arc<DriverContext>,
    task: TaskId,
    orders: watch::Receiver<Instruction>,
    machine: Machine,
    held: TaskResources,
    /// Passed to the executor at the start, or closed if the task ends without one.
    console: Option<Console>,
    step: Option<BoxFuture<'static, StepEnd>>,
    exit: Option<BoxFuture<'static, Exit>>,
    probe: Option<BoxFuture<'static, Result<(), String>>>,
    refusals: Refusals,
    /// The last status in the log of the node.
    logged: TaskStatus,
    halting: bool,
    assigned_at: Instant,
}

impl Driver {
    pub(super) fn new(
        tools: Arc<DriverContext>,
        task: TaskId,
        mut orders: watch::Receiver<Instruction>,
    ) -> Self {
        let console = match &*orders.borrow() {
            Instruction::Assign(assigned) if assigned.template.console => {
                Some(tools.consoles.open(task))
            }
            _ => None,
        };

        orders.mark_changed();
        Driver {
            tools,
            task,
            orders,
            machine: Machine::new(),
            held: TaskResources::default(),
            console,
            step: None,
            exit: None,
            probe: None,
            refusals: Refusals::default(),
            logged: TaskStatus::default(),
            halting: false,
            assigned_at: Instant::now(),
        }
    }

    /// Runs until the task is withdrawn and has ended. Without the box, the future would contain three drivers.
    pub(super) async fn run(mut self: Box<Self>) {
        let mut events = VecDeque::new();
        loop {
            let event = match events.pop_front() {
                Some(event) => event,
                None => self.next_event().await,
            };

            self.machine.set_refusal(self.refusals.latest());
            for action in self.machine.handle(event, self.tools.clock.now()) {
                if action == Action::Forget {
                    return self.forget();
                }
                events.extend(self.perform(action));
            }

            let held = &mut self.held;
            if let Some(net) = held.net.as_ref().filter(|_| self.machine.should_stop()) {
                net.mark_unwanted();
            }
            let sleep = held.sleep.as_ref().filter(|_| !self.machine.may_sleep());
            held.kept_awake = sleep.and_then(Sleep::try_hold);
        }
    }

    fn forget(&self) {
        if !self.halting {
            self.tools.started_jobs.forget(self.task);
        }
        self.tools.session.forget(self.task);
    }

    /// Waits for the next event: an instruction, the end of the task, a health check, a refused
    /// connection or a step.
    async fn next_event(&mut self) -> Event {
        loop {
            tokio::select! {
                biased;
                changed = self.orders.changed() => return self.order(changed.is_ok()),
                exit = wait_for(&mut self.exit) => {
                    self.exit = None;
                    return Event::Exited(exit);
                }
                answer = wait_for(&mut self.probe) => {
                    self.probe = None;
                    return Event::Probed(answer);
                }
                () = self.refusals.changed() => return Event::Refused,
                end = wait_for(&mut self.step) => {
                    self.step = None;
                    if let Some(event) = self.step_ended(end) {
                        return event;
                    }
                }
            }
        }
    }

    /// Returns the event for the latest instruction. If the agent is gone, the task is withdrawn.
    fn order(&mut self, agent_lives: bool) -> Event {
        match self.orders.borrow_and_update().clone() {
            Instruction::Assign(assigned) if agent_lives => Event::Assigned(assigned),
            Instruction::Withdraw => Event::Withdrawn,
            Instruction::Assign(_) | Instruction::Halt => {
                self.halting = true;
                Event::Withdrawn
            }
        }
    }

    fn step_ended(&mut self, end: StepEnd) -> Option<Event> {
        Some(match end {
            StepEnd::Prepared(prepared) => Event::Prepared(prepared.map(|(component, files)| {
                self.held.component = Some(component);
                self.held.files = files;
            })),
            StepEnd::StartDue => Event::StartDue,
            StepEnd::Mounted(mounts) => {
                Event::Mounted(mounts.map(|mounts| self.held.mounts = mounts))
            }
            StepEnd::Started(running) => Event::Started(running.map(|(running, place)| {
                self.held.place = place;
                self.keep(running);
            })),
            StepEnd::RouteRemoved => Event::RouteRemoved,
            StepEnd::Stuck => Event::Exited(Exit::Stopped),
            StepEnd::Stopped => return None,
        })
    }

    /// Stores the instance of the task, and waits for its exit.
    fn keep(&mut self, running: Arc<dyn RunningTask>) {
        debug!(took_us = self.assigned_at.elapsed().as_micros(), "running");

        if let (Some(assigned), Some(net)) = (self.machine.assigned(), &self.held.net) {
            self.tools
                .running
                .insert(Arc::clone(assigned), Arc::clone(&running), net.clone());
        }

        self.held.running = Some(Arc::clone(&running));
        self.exit = Some(Box::pin(run_until(running, self.held.mounts.lost())));
    }

    /// Executes an action, or starts its step. Returns an event if the result is available
    /// immediately.
    fn perform(&mut self, action: Action) -> Option<Event> {
        let assigned = self.machine.assigned().cloned()?;
        match action {
            Action::Report(status) => {
                task_log::observed(&self.logged, &status);
                self.logged.clone_from(&status);

                if status.state.is_final() {
                    self.tools.logs.ended(self.task);
                    self.console = None;
                }
                if !self.halting {
                    self.tools.session.report(self.task, status);
                }
            }
            Action::Prepare => return self.prepare(assigned),
            Action::WaitUntil(due) => self.step = Some(wait_until(due, self.tools.clock.now())),
            Action::Mount => return self.mount(&assigned),
            Action::Start => self.start(&assigned),
            Action::AwaitRouteRemoval(index) => {
                self.step = Some(leave_routes(&self.tools.session, index))
            }
            Action::AwaitUnhealthyRouteRemoval => {
                self.step = Some(leave_routes_unhealthy(&self.tools.session, &assigned))
            }
            Action::Probe(after) => self.probe(&assigned, after),
            Action::Stop(grace) => self.stop(grace),
            Action::Cancel => self.step = None,
            Action::Release => self.release(),
            Action::Forget => {}
        }
        None
    }

    fn prepare(&mut self, assigned: Arc<AssignedTask>) -> Option<Event> {
        let digest = assigned.template.image.digest;
        let ready = self.tools.preparer.ready(digest);
        let has_files = assigned.template.files().next().is_some();
        if let Some(component) = &ready
            && !has_files
        {
            self.held.component = Some(component.clone());
            return Some(Event::Prepared(Ok(())));
        }

        let preparer = Arc::clone(&self.tools.preparer);
        let files = Arc::clone(&self.tools.files);
        let work = async move {
            let component = async {
                match ready {
                    Some(component) => Ok(component),
                    None => preparer.prepare(&assigned.template.image).await,
                }
            };
            let files = async {
                if has_files {
                    files.files(&assigned).await.map_err(TaskError::new)
                } else {
                    Ok(Vec::new())
                }
            };
            tokio::try_join!(component, files)
        };
        self.step = Some(needing_disk(&self.tools.session, work, StepEnd::Prepared));
        None
    }

    fn mount(&mut self, assigned: &Arc<AssignedTask>) -> Option<Event> {
        if assigned.template.mounts.is_empty() {
            return Some(Event::Mounted(Ok(())));
        }

        let volumes = Arc::clone(&self.tools.volumes);
        let assigned = Arc::clone(assigned);
        let waits = mounts::obstacle(&*volumes, &assigned).map(Event::MountWaits);
        let work = async move { mounts::take(&*volumes, &assigned).await };
        self.step = Some(needing_disk(&self.tools.session, work, StepEnd::Mounted));
        waits
    }

    fn start(&mut self, assigned: &Arc<AssignedTask>) {
        let net = self.tools.switch.attach(
            assigned.id,
            Some(assigned.service),
            assigned.addresses.clone(),
        );
        let net = net.with_egress(assigned.template.egress.clone());
        self.refusals = Refusals::of(&net);
        self.held.net = Some(net.clone());
        self.held.sleep = assigned
            .template
            .settings
            .idle_timeout()
            .map(|_| net.sleep());
        let task = self.launch(assigned);

        let streams = Streams {
            log: match assigned.template.settings.no_logs {
                true => Arc::new(|_, _| ()),
                false => self.tools.logs.open(assigned.id),
            },
            console: self.console.take(),
        };
        let tools = Arc::clone(&self.tools);
        let lost = self.held.mounts.lost();
        let is_job = assigned.desired == TaskState::Complete;
        let work = async move {
            if is_job {
                tools.started_jobs.start(task.assigned.id).await?;
            }
            tokio::select! {
                biased;
                started = tools.launch(task, net, streams) => started,
                () = lost => Err(TaskError::new("another node has taken over its volume")),
            }
        };
        self.step = Some(needing_disk(&self.tools.session, work, StepEnd::Started));
    }

    fn launch(&mut self, assigned: &Arc<AssignedTask>) -> Launch {
        let template = &assigned.template;
        let (passwords, files): (Vec<_>, Vec<_>) = self
            .held
            .files
            .iter()
            .cloned()
            .partition(|file| file.target.is_empty());

        let mut buckets = Vec::new();
        for bucket in &template.keyvalue {
            let id = bucket.password.as_ref().map(|secret| secret.id);
            let password = passwords.iter().find(|file| Some(file.id) == id);
            buckets.push(RunBucket {
                spec: bucket.spec.clone(),
                password: password.map(|file| Arc::clone(&file.content)),
            });
        }

        let component = self.held.component.clone().unwrap_or(Prepared {
            digest: template.image.digest,
            path: PathBuf::new(),
        });
        Launch {
            assigned: Arc::clone(assigned),
            node: self.tools.node,
            digest: component.digest,
            component: component.path,
            mounts: std::mem::take(&mut self.held.mounts.run),
            recorders: self.held.mounts.recorders(),
            files,
            buckets,
        }
    }

    fn probe(&mut self, assigned: &AssignedTask, after: Duration) {
        if let Some(check) = Check::of(assigned) {
            self.probe = Some(Box::pin(health::ask(
                self.tools.switch.clone(),
                self.task,
                self.held.sleep.clone(),
                check,
                after,
            )));
        }
    }

    fn stop(&mut self, grace: Duration) {
        let grace = if self.halting {
            grace.min(HALT_GRACE_MAX)
        } else {
            grace
        };
        if let Some(running) = self.held.running.clone() {
            self.step = Some(Box::pin(end_run(running, grace)));
        }
    }

    /// Releases the resources of the task, and kills it if it still runs.
    fn release(&mut self) {
        self.tools.running.remove(self.task);
        self.exit = None;
        self.probe = None;

        let held = std::mem::take(&mut self.held);
        if let Some(running) = held.running {
            running.kill();
        }
        if let Some(net) = held.net {
            net.close();
        }
    }
}

impl DriverContext {
    async fn launch(
        &self,
        launch: Launch,
        net: TaskNet,
        streams: Streams,
    ) -> Result<(Arc<dyn RunningTask>, Option<Place>), TaskError> {
        let Some(idle_timeout) = launch.assigned.template.settings.idle_timeout() else {
            let place = self.room.enter(net.task(), None).await?;
            return Ok((
                self.executor.launch(launch, net, streams).await?,
                Some(place),
            ));
        };

        let (executor, room) = (Arc::clone(&self.executor), Arc::clone(&self.room));
        let recipe = Recipe {
            executor,
            room,
            launch,
            net,
            log: streams.log,
            idle_timeout,
        };
        Ok((Sleeper::start(recipe).await?, None))
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        self.release();
    }
}

/// Waits for the future, or forever if there is none.
async fn wait_for<T>(future: &mut Option<BoxFuture<'static, T>>) -> T {
    match future {
        Some(future) => future.await,
        None => std::future::pending().await,
    }
}
