//! Runs the tasks of this node. The agent receives each view, updates the routes, and starts and
//! stops the assigned tasks.
//!
//! Each assigned task has a small Tokio task (`driver`), which executes the decisions of a state
//! machine (`machine`). If the process ends while tasks run, they are started again with the same
//! ids afterwards, because the view still contains them. The leader decides which tasks should run.
//! `session` reports their states to the leader.
//!
//! ```text
//! let (agent, running) = Agent::new(options);
//! tokio::spawn(agent.run(shutdown));    // returns after every task has ended
//! ```
use std::collections::BTreeMap;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::FutureExt;
use minicloud_core::id::{Index, NodeId, ServiceId, TaskId};
use minicloud_core::task::{TaskState, TaskStatus};
use minicloud_core::view::{AssignedTask, NodeView};
use minicloud_net::Switch;
use minicloud_node_base::env::Clock;
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::{Instrument, error, info};

use crate::task_log;
use crate::worker::console::Consoles;
use crate::worker::executor::{Executor, LogFn};
use crate::worker::files::FileSource;
use crate::worker::session::SessionHandle;
use crate::worker::volumes::Volumes;

mod driver;
mod health;
mod machine;
mod mounts;
mod prepare;
mod refusals;
mod room;
mod running;
mod sleeper;
mod started_jobs;

pub use prepare::ImageSource;
pub use running::RunningTasks;
pub use started_jobs::StartedJobs;

use driver::{Driver, DriverContext, Instruction};
pub(crate) use prepare::Preparer;
use room::Room;

pub struct AgentOptions {
    pub node: NodeId,
    pub clock: Arc<dyn Clock>,
    pub session: SessionHandle,
    pub executor: Arc<dyn Executor>,
    pub images: Arc<dyn ImageSource>,
    pub files: Arc<dyn FileSource>,
    pub logs: Arc<dyn LogSink>,
    pub consoles: Consoles,
    pub volumes: Arc<dyn Volumes>,
    pub started_jobs: StartedJobs,
    /// Gets the routes of every view before the agent acknowledges the view.
    pub switch: Switch,
    /// Called with every view before the agent acknowledges it, for `Peers::set_endpoints`.
    pub on_view: Box<dyn Fn(&NodeView) + Send + Sync>,
}

/// Receives the output of tasks.
pub trait LogSink: Send + Sync + 'static {
    fn open(&self, task: TaskId) -> LogFn;
    /// Marks the end of a task's output. The agent calls this before it reports the end of the
    /// task, even if the task never started.
    fn ended(&self, task: TaskId);
    /// Frees the memory for the log of a task that has left the view. The log stays readable.
    fn release(&self, _task: TaskId) {}
    /// Notes that a task belongs to a service of a preview, before the task has any output.
    fn mark_preview(&self, _task: TaskId, _service: ServiceId) {}
    /// Deletes the logs of those marked tasks that `is_over` selects.
    fn purge_previews(&self, _is_over: &dyn Fn(TaskId, ServiceId) -> bool) {}
}

/// The agent of a node. Start it with [`Agent::run`].
pub struct Agent {
    tools: Arc<DriverContext>,
    on_view: Box<dyn Fn(&NodeView) + Send + Sync>,
    view: Arc<NodeView>,
    orders: BTreeMap<TaskId, watch::Sender<Instruction>>,
    drivers: JoinSet<Ended>,
}

/// A driver that has ended.
struct Ended {
    task: TaskId,
    panicked: bool,
}

impl Agent {
    pub fn new(options: AgentOptions) -> (Agent, RunningTasks) {
        let running = RunningTasks::default();
        let tools = DriverContext {
            node: options.node,
            clock: options.clock,
            session: options.session,
            preparer: Preparer::new(options.images, Arc::clone(&options.executor)),
            room: Room::new(options.executor.tasks_max()),
            executor: options.executor,
            files: options.files,
            volumes: options.volumes,
            started_jobs: options.started_jobs,
            logs: options.logs,
            consoles: options.consoles,
            switch: options.switch,
            running: running.clone(),
        };

        let agent = Agent {
            tools: Arc::new(tools),
            on_view: options.on_view,
            view: Arc::default(),
            orders: BTreeMap::new(),
            drivers: JoinSet::new(),
        };
        (agent, running)
    }

    pub(crate) fn preparer(&self) -> Arc<Preparer> {
        Arc::clone(&self.tools.preparer)
    }

    /// Applies each new view until `shutdown` is cancelled. Then stops every task gracefully, and
    /// returns.
    ///
    /// End the session first, or at the same time. These tasks should run again when the node
    /// restarts, so the leader must not receive a report that they have ended.
    pub async fn run(mut self, shutdown: CancellationToken) {
        let mut views = self.tools.session.view();
        views.mark_changed();

        loop {
            tokio::select! {
                biased;
                () = shutdown.cancelled() => break,
                Some(ended) = self.drivers.join_next() => self.driver_ended(ended.ok()),
                changed = views.changed() => match changed {
                    Ok(()) => {
                        let view = Arc::clone(&views.borrow_and_update());
                        self.apply(view);
                    }
                    Err(_) => break,
                },
            }
        }
        self.halt().await;
    }

    /// Applies a view: first the routes, then the tasks. The acknowledgement comes last, because it
    /// confirms that the view is in use.
    fn apply(&mut self, view: Arc<NodeView>) {
        if view.index == Index(0) {
            return;
        }

        self.tools.switch.set_routes(view.routes.clone());
        (self.on_view)(&view);
        self.tools.executor.note_view(&view);

        let before = std::mem::replace(&mut self.view, Arc::clone(&view));
        if before.index == Index(0) {
            self.tools.started_jobs.keep_those_in(&view);
        }
        for task in before.tasks.keys() {
            if !view.tasks.contains_key(task) {
                self.order(*task, Instruction::Withdraw);
            }
        }
        for (task, assigned) in &view.tasks {
            match before.tasks.get(task) {
                Some(same) if Arc::ptr_eq(same, assigned) || same == assigned => {}
                _ => self.assign(Arc::clone(assigned)),
            }
        }

        self.purge_logs_of_previews();
        self.tools.session.acknowledge(view.index);
    }

    /// Deletes the logs of previews whose tasks have ended, and whose services were removed.
    fn purge_logs_of_previews(&self) {
        self.tools.logs.purge_previews(&|task, service| {
            !self.view.routes.services.contains_key(&service) && !self.orders.contains_key(&task)
        });
    }

    /// Passes an assignment to the driver of its task. Starts the driver if there is none.
    fn assign(&mut self, assigned: Arc<AssignedTask>) {
        let task = assigned.id;
        if self.orders.contains_key(&task) {
            return self.order(task, Instruction::Assign(assigned));
        }

        // Only previews have this setting.
        if assigned.template.settings.spares_disk {
            self.tools.logs.mark_preview(task, assigned.service);
        }

        let span = task_log::received(&assigned);
        let (orders, receiver) = watch::channel(Instruction::Assign(assigned));
        self.orders.insert(task, orders);
        let driver = Box::new(Driver::new(Arc::clone(&self.tools), task, receiver));

        self.drivers.spawn(async move {
            let outcome = AssertUnwindSafe(driver.run().instrument(span))
                .catch_unwind()
                .await;
            Ended {
                task,
                panicked: outcome.is_err(),
            }
        });
    }

    fn order(&self, task: TaskId, order: Instruction) {
        if let Some(orders) = self.orders.get(&task) {
            orders.send_replace(order);
        }
    }

    fn driver_ended(&mut self, ended: Option<Ended>) {
        let Some(Ended { task, panicked }) = ended else {
            return;
        };
        self.orders.remove(&task);
        if panicked {
            self.report_panic(task);
        } else if let Some(assigned) = self.view.tasks.get(&task).cloned() {
            // The task was assigned again before its driver had ended.
            self.assign(assigned);
        } else {
            self.tools.logs.release(task);
            self.purge_logs_of_previews();
        }
    }

    /// Reports a task as failed because its driver panicked, which is a bug. The node continues.
    fn report_panic(&self, task: TaskId) {
        error!(%task, "the driver of a task panicked");
        let message = "the node has an internal error; see its log".to_owned();
        let status = TaskStatus {
            state: TaskState::Failed,
            at: self.tools.clock.now(),
            message,
            ..TaskStatus::default()
        };
        self.tools.session.report(task, status);
    }

    async fn halt(mut self) {
        info!(tasks = self.orders.len(), "stopping the tasks of this node");
        for orders in self.orders.values() {
            orders.send_replace(Instruction::Halt);
        }
        while self.drivers.join_next().await.is_some() {}
    }
}
