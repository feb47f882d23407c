//! An executor that runs nothing. Tests script the behaviour of tasks and see the calls.
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;

use async_trait::async_trait;
use minicloud_core::id::TaskId;
use minicloud_core::spec::Digest;
use minicloud_core::task::{Exit, TaskUsage};
use minicloud_net::{Listener, TaskNet};
use parking_lot::Mutex;
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

use crate::worker::executor::{Executor, Launch, RunningTask, Streams, TaskError};

/// How the tasks of a service behave.
#[derive(Clone, Debug, Default)]
pub struct Behaviour {
    pub start_delay: Duration,
    pub start_error: Option<String>,
    /// The task ends by itself after this time.
    pub exit: Option<(Duration, Exit)>,
    /// The time that the task needs to drain. It stops after the grace period at the latest.
    pub drain: Duration,
    /// The task ignores a stop and its grace period.
    pub deaf: bool,
    /// The task listens on this port, and sends one byte to each client.
    pub port: Option<u16>,
}

/// Records the calls and simulates the tasks.
#[derive(Default)]
pub struct FakeExecutor {
    script: Mutex<Script>,
    asked: Arc<Mutex<Vec<String>>>,
    running: Mutex<BTreeMap<TaskId, Arc<FakeTask>>>,
    preparing: AtomicUsize,
    preparing_max: AtomicUsize,
}

#[derive(Default)]
struct Script {
    behaviours: BTreeMap<String, Behaviour>,
    prepare_delay: Duration,
    prepare_error: Option<String>,
}

impl FakeExecutor {
    pub fn new() -> Arc<Self> {
        Arc::default()
    }

    /// From now on, the tasks of this service behave like this.
    pub fn script(&self, service: &str, behaviour: Behaviour) {
        self.script
            .lock()
            .behaviours
            .insert(service.to_owned(), behaviour);
    }

    /// From now on, preparing a component takes this long. It fails if there is an error.
    pub fn script_prepare(&self, delay: Duration, error: Option<&str>) {
        let mut script = self.script.lock();
        script.prepare_delay = delay;
        script.prepare_error = error.map(str::to_owned);
    }

    /// Returns the calls in order, such as `prepare`, `start web.1` and `stop web.1`.
    pub fn asked(&self) -> Vec<String> {
        self.asked.lock().clone()
    }

    /// Returns the highest number of preparations that ran at the same time.
    pub fn preparing_max(&self) -> usize {
        self.preparing_max.load(Ordering::Relaxed)
    }

    /// Returns the names of the running tasks, such as `web.1`.
    pub fn running(&self) -> Vec<String> {
        self.running
            .lock()
            .values()
            .filter(|task| task.exit.borrow().is_none())
            .map(|task| task.name.clone())
            .collect()
    }

    pub fn running_ids(&self) -> Vec<TaskId> {
        self.running
            .lock()
            .iter()
            .filter(|(_, task)| task.exit.borrow().is_none())
            .map(|(id, _)| *id)
            .collect()
    }

    /// Returns the arguments of the last start of this task.
    pub fn run_of(&self, task: TaskId) -> Option<Launch> {
        self.running.lock().get(&task).map(|task| task.run.clone())
    }

    /// Ends a task as if it ended by itself.
    pub fn end(&self, task: TaskId, exit: Exit) {
        if let Some(task) = self.running.lock().get(&task) {
            task.end(exit);
        }
    }
}

#[async_trait]
impl Executor for FakeExecutor {
    async fn prepare(&self, _digest: Digest, _component: &Path) -> Result<(), TaskError> {
        let (delay, error) = {
            let script = self.script.lock();
            (script.prepare_delay, script.prepare_error.clone())
        };

        self.asked.lock().push("prepare".into());
        let preparing = self.preparing.fetch_add(1, Ordering::Relaxed) + 1;
        self.preparing_max.fetch_max(preparing, Ordering::Relaxed);

        sleep(delay).await;
        self.preparing.fetch_sub(1, Ordering::Relaxed);
        error.map_or(Ok(()), |error| Err(TaskError::new(error)))
    }

    async fn launch(
        &self,
        run: Launch,
        net: TaskNet,
        _streams: Streams,
    ) -> Result<Arc<dyn RunningTask>, TaskError> {
        let net = net.with_settings(&run.assigned.template.settings);

        let behaviour = self
            .script
            .lock()
            .behaviours
            .get(&run.assigned.service_name)
            .cloned()
            .unwrap_or_default();

        let name = format!("{}.{}", run.assigned.service_name, run.assigned.slot);
        self.asked.lock().push(format!("start {name}"));
        if !behaviour.start_delay.is_zero() {
            sleep(behaviour.start_delay).await;
        }

        if let Some(error) = behaviour.start_error {
            return Err(TaskError::new(error));
        }

        let task = Arc::new(FakeTask {
            name,
            run,
            behaviour,
            exit: watch::Sender::default(),
            listener: Mutex::default(),
            asked: Arc::clone(&self.asked),
        });

        if let Some((after, exit)) = task.behaviour.exit.clone() {
            let task = Arc::clone(&task);
            tokio::spawn(async move {
                sleep(after).await;
                task.end(exit);
            });
        }

        if let Some(port) = task.behaviour.port {
            let listener = net.listen((Ipv4Addr::UNSPECIFIED, port).into(), 1);
            *task.listener.lock() =
                Some(listener.map_err(|error| TaskError::new(error.to_string()))?);
            tokio::spawn(Arc::clone(&task).greet());
        }

        self.running
            .lock()
            .insert(task.run.assigned.id, Arc::clone(&task));
        Ok(task)
    }
}

struct FakeTask {
    name: String,
    run: Launch,
    behaviour: Behaviour,
    exit: watch::Sender<Option<Exit>>,
    listener: Mutex<Option<Listener>>,
    asked: Arc<Mutex<Vec<String>>>,
}

impl FakeTask {
    /// The port is free as soon as the task has ended.
    async fn greet(self: Arc<Self>) {
        let accept = |cx: &mut Context<'_>| match &*self.listener.lock() {
            Some(listener) => listener.poll_accept(cx).map(Result::ok),
            None => Poll::Ready(None),
        };
        while let Some(mut connection) = poll_fn(accept).await {
            let _ = connection.write_u8(1).await;
            let _ = connection.shutdown().await;
        }
    }

    /// Ends the task. Only the first call has an effect, and it returns true.
    fn end(&self, exit: Exit) -> bool {
        self.listener.lock().take();
        self.exit.send_if_modified(|ended| {
            let first = ended.is_none();
            ended.get_or_insert(exit);
            first
        })
    }
}

#[async_trait]
impl RunningTask for FakeTask {
    async fn wait(&self) -> Exit {
        let mut exit = self.exit.subscribe();
        let ended = exit
            .wait_for(Option::is_some)
            .await
            .ok()
            .and_then(|exit| exit.clone());
        ended.unwrap_or(Exit::Stopped)
    }

    async fn stop(&self, grace: Duration) {
        self.asked.lock().push(format!("stop {}", self.name));
        if self.behaviour.deaf {
            std::future::pending::<()>().await;
        }

        let _ = timeout(grace, sleep(self.behaviour.drain)).await;
        self.end(Exit::Stopped);
    }

    fn kill(&self) {
        if self.end(Exit::Stopped) {
            self.asked.lock().push(format!("kill {}", self.name));
        }
    }

    fn usage(&self) -> TaskUsage {
        TaskUsage::default()
    }
}
