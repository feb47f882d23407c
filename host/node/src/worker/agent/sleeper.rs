//! A task with an idle timeout. It stops its instance when it is idle, and starts another one for the next client.
//!
//! To the driver it is one running task, so the cluster learns nothing of this. The task keeps its addresses, its
//! files and its log. `host/net/src/sleep.rs` keeps its ports open.
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use minicloud_core::task::{Exit, TaskUsage};
use minicloud_net::{Sleep, TaskNet};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{Instrument, debug};

use super::room::{Place, Room};
use crate::limits::{KILL_WAIT, WAKE_LISTEN_WAIT};
use crate::worker::executor::{Executor, Launch, LogFn, RunningTask, Streams, TaskError};

/// What each instance needs.
pub(super) struct Recipe {
    pub(super) executor: Arc<dyn Executor>,
    pub(super) room: Arc<Room>,
    pub(super) launch: Launch,
    pub(super) net: TaskNet,
    pub(super) log: LogFn,
    pub(super) idle_timeout: Duration,
}

pub(super) struct Sleeper {
    recipe: Recipe,
    sleep: Sleep,
    started_at: Instant,
    current: Mutex<Current>,
    fate: watch::Sender<Fate>,
}

/// Both parts share one channel, because a node can have ten thousand sleepers.
struct Fate {
    order: Order,
    exit: Option<Exit>,
}

#[derive(Default)]
struct Current {
    instance: Option<Arc<dyn RunningTask>>,
    /// The counters of the earlier instances.
    earlier: TaskUsage,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    Run,
    Stop(Duration),
    Kill,
}

struct Awake {
    instance: Arc<dyn RunningTask>,
    place: Place,
}

impl Sleeper {
    /// The task starts awake, so that a broken one fails now and not for its first client.
    pub(super) async fn start(recipe: Recipe) -> Result<Arc<dyn RunningTask>, TaskError> {
        let sleeper = Arc::new(Sleeper {
            sleep: recipe.net.sleep(),
            recipe,
            started_at: Instant::now(),
            current: Mutex::default(),
            fate: watch::Sender::new(Fate {
                order: Order::Run,
                exit: None,
            }),
        });
        let awake = sleeper.wake().await?;
        crate::spawn(sleeper.clone().run(awake).in_current_span());
        Ok(sleeper)
    }

    async fn run(self: Arc<Self>, awake: Awake) {
        let _files = awake.instance.keep_temporary_files();
        let exit = tokio::select! {
            biased;
            () = self.ordered(|order| order == Order::Kill) => Exit::Stopped,
            exit = self.live(awake) => exit,
        };

        let instance = self.current.lock().instance.take();
        if let Some(instance) = instance {
            instance.kill();
            instance.wait().await;
        }
        self.fate.send_modify(|fate| fate.exit = Some(exit));
    }

    /// The futures for an instance are boxed, so that a sleeping task does not pay for them.
    async fn live(&self, mut awake: Awake) -> Exit {
        loop {
            if let Some(exit) = Box::pin(self.serve(awake)).await {
                return exit;
            }

            tokio::select! {
                biased;
                () = self.sleep.called() => {}
                () = self.ordered(|order| order != Order::Run) => return Exit::Stopped,
            }
            debug!("waking");
            awake = match Box::pin(self.wake()).await {
                Ok(awake) => awake,
                Err(error) => {
                    let message = format!("cannot wake: {error}");
                    return Exit::Trapped {
                        message,
                        backtrace: String::new(),
                    };
                }
            };
        }
    }

    async fn wake(&self) -> Result<Awake, TaskError> {
        let Recipe {
            executor,
            room,
            launch,
            net,
            log,
            ..
        } = &self.recipe;
        let place = room.enter(net.task(), Some(&self.sleep)).await?;

        self.sleep.begin_waking();
        let streams = Streams {
            log: log.clone(),
            console: None,
        };
        let instance = executor
            .launch(launch.clone(), net.clone(), streams)
            .await?;
        self.current.lock().instance = Some(instance.clone());
        self.sleep.end_waking();
        Ok(Awake { instance, place })
    }

    /// Returns how the task has ended, or `None` if it sleeps.
    async fn serve(&self, Awake { instance, place }: Awake) -> Option<Exit> {
        let (stopping, grace) = (
            self.ordered(|order| order != Order::Run),
            self.recipe.launch.assigned.template.stop_grace_ms,
        );
        tokio::select! {
            biased;
            exit = instance.wait() => return Some(exit),
            () = stopping => {
                let order = self.fate.borrow().order;
                if let Order::Stop(grace) = order {
                    instance.stop(grace).await;
                }
                return Some(instance.wait().await);
            }
            () = self.fall_asleep(&place) => {}
            () = self.close_unused_ports() => {}
        }

        debug!("falling asleep");
        let grace = Duration::from_millis(grace);
        let _ = timeout(grace + KILL_WAIT, instance.stop(grace)).await;
        instance.kill();
        instance.wait().await;

        let mut current = self.current.lock();
        current.earlier = counters(&current.earlier, &instance.usage());
        current.instance = None;
        None
    }

    async fn fall_asleep(&self, place: &Place) {
        let idle_timeout = self.recipe.idle_timeout;
        let mut pause = Duration::ZERO;
        loop {
            let idle = async {
                sleep(pause).await;
                self.sleep.idle_for(idle_timeout).await;
            };
            tokio::select! {
                () = idle => {}
                () = place.evicted() => {}
            }

            if !self.sleep.has_parked_ports() && self.recipe.net.fall_asleep() {
                return;
            }
            // A task that does not listen may do so later.
            pause = idle_timeout;
        }
    }

    /// Never returns. A new instance may listen on other ports than the last one, whose clients would wait forever.
    async fn close_unused_ports(&self) {
        if self.sleep.has_parked_ports() {
            sleep(WAKE_LISTEN_WAIT).await;
            self.sleep.close_parked_ports();
        }
        std::future::pending().await
    }

    async fn ordered(&self, is_meant: impl Fn(Order) -> bool) {
        let mut fate = self.fate.subscribe();
        drop(fate.wait_for(|fate| is_meant(fate.order)).await);
    }
}

#[async_trait]
impl RunningTask for Sleeper {
    async fn wait(&self) -> Exit {
        let mut fate = self.fate.subscribe();
        let ended = fate.wait_for(|fate| fate.exit.is_some()).await;
        let exit = ended.ok().and_then(|fate| fate.exit.clone());
        exit.unwrap_or(Exit::Stopped)
    }

    async fn stop(&self, grace: Duration) {
        self.fate.send_modify(|fate| {
            if fate.order == Order::Run {
                fate.order = Order::Stop(grace);
            }
        });
        self.wait().await;
    }

    fn kill(&self) {
        self.fate.send_modify(|fate| fate.order = Order::Kill);
        if let Some(instance) = &self.current.lock().instance {
            instance.kill();
        }
    }

    fn usage(&self) -> TaskUsage {
        let current = self.current.lock();
        let now = current
            .instance
            .as_ref()
            .map(|instance| instance.usage())
            .unwrap_or_default();
        let TaskUsage {
            cpu_us,
            requests,
            saturated_us,
            ..
        } = counters(&current.earlier, &now);
        TaskUsage {
            cpu_us,
            requests,
            saturated_us,
            uptime_us: u64::try_from(self.started_at.elapsed().as_micros()).unwrap_or(u64::MAX),
            is_sleeping: self.sleep.is_asleep(),
            ..now
        }
    }

    async fn profile(&self, duration: Duration) -> Option<BTreeMap<String, u64>> {
        let instance = self.current.lock().instance.clone();
        match instance {
            Some(instance) => instance.profile(duration).await,
            None => Some(BTreeMap::new()),
        }
    }
}

/// Returns the sums of the counters, without the current values.
fn counters(earlier: &TaskUsage, later: &TaskUsage) -> TaskUsage {
    TaskUsage {
        cpu_us: earlier.cpu_us + later.cpu_us,
        requests: earlier.requests + later.requests,
        saturated_us: earlier.saturated_us + later.saturated_us,
        ..TaskUsage::default()
    }
}
