//! Decides when and on which thread the guests of a task run, and measures their CPU time.
//!
//! Every future that runs guest code goes through [`CpuScheduler::run`]. It normally takes its turns in
//! the foreground: on the threads of the engine's runtime, which also serve connections. While its
//! task is busy, it takes them in the background, on threads with a low priority. See
//! `host/decisions/0023-busy-tasks-run-in-the-background.md`. While it is saturated with short
//! requests, it takes them on a dedicated thread. `file_turns` has the threads for guests that use files.
mod dedicated;
mod file_turns;
mod guest;
mod load;
mod pool;
mod priority;
mod saturation;
mod signal;
mod turn;

use std::sync::Arc;

use minicloud_heap::Account;
use minicloud_mount::{Recorder, Waiting};
use minicloud_net::TaskNet;

use super::meter::CpuMeter;
use super::ticker::Pulse;
use crate::exit::ExitPublisher;
pub(crate) use dedicated::DedicatedThreads;
pub(crate) use file_turns::{FileTurns, while_syncing};
use guest::Guest;
pub(crate) use load::Load;
use load::Work;
pub(crate) use pool::{Next, Pool};
pub(crate) use priority::{Cores, Priority, is_low_priority_thread};
pub(crate) use signal::Signal;
pub(crate) use turn::Turn;

/// The CPU scheduler of one task.
pub struct CpuScheduler {
    pub net: TaskNet,
    /// Counts what the host allocates during the turns.
    pub account: Account,
    pub cpu: Arc<CpuMeter>,
    pub load: Arc<Load>,
    pub pulse: Arc<Pulse>,
    pub background: Arc<Pool>,
    pub file_turns: Arc<FileTurns>,
    pub dedicated: Arc<DedicatedThreads>,
    /// Each can suspend the task.
    pub volumes: Vec<Arc<dyn Recorder>>,
    /// The task has ended only when all of its futures are dropped, on whichever thread they were.
    pub _exit: Arc<ExitPublisher>,
}

impl CpuScheduler {
    /// Runs a future within the CPU limit of the task, and counts what it allocates. Its stores must
    /// have the same `turn`.
    pub fn run<F>(
        self: &Arc<Self>,
        turn: Arc<Turn>,
        future: F,
    ) -> impl Future<Output = F::Output> + use<F>
    where
        F: Future<Output: Send> + Send + 'static,
    {
        let future = self.account.charge(|| Box::pin(future));
        Guest::new(future, turn, self.clone()).run()
    }

    /// Returns `Some` while the task must not run, because another node could take over a volume.
    pub fn suspension(&self) -> Option<Waiting> {
        self.volumes.iter().find_map(|volume| volume.suspension())
    }

    fn count(&self, work: &Work) {
        self.cpu.charge(work.used);
        self.load.add_turn(work);

        let traffic = self.cpu.charge_traffic(&self.net);
        if !traffic.is_zero() {
            self.load.add(traffic);
        }
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::collections::BTreeMap;
    use std::future::poll_fn;
    use std::task::Poll;
    use std::time::Duration;

    use futures::FutureExt;
    use minicloud_core::id::{NodeId, TaskId};
    use minicloud_core::task::Exit;
    use minicloud_net::{NoUplink, Switch};
    use tokio::runtime::Handle;
    use tokio::sync::{oneshot, watch};

    use super::*;
    use crate::cpu::runtime::dedicated_runtime;

    pub(crate) fn scheduler(cpu_millis: u32) -> (Arc<CpuScheduler>, watch::Receiver<Option<Exit>>) {
        let switch = Switch::new(NodeId(1), Arc::new(NoUplink));
        let (publisher, exit) = ExitPublisher::new();
        let pool = |name| Pool::new(name, 1, Priority::new(0, Cores::All), &Handle::current());
        let scheduler = CpuScheduler {
            net: switch.attach(TaskId(1), None, BTreeMap::new()),
            account: Account::default(),
            cpu: Arc::new(CpuMeter::new(cpu_millis)),
            load: Arc::default(),
            pulse: Arc::default(),
            background: pool("test"),
            file_turns: FileTurns::new(&pool("test-files"), &pool("test-busy-files")),
            dedicated: DedicatedThreads::new(1, dedicated_runtime),
            volumes: Vec::new(),
            _exit: publisher,
        };
        (Arc::new(scheduler), exit)
    }

    #[tokio::test]
    async fn a_new_instance_waits_if_its_task_is_above_the_limit() {
        let (scheduler, _) = scheduler(100);
        let request = || scheduler.run(Turn::new(), async {});
        assert!(request().now_or_never().is_some());

        scheduler.cpu.charge(Duration::from_secs(100));
        assert!(request().now_or_never().is_none());
    }

    #[tokio::test]
    async fn a_guest_may_block_its_thread_only_while_it_makes_file_calls() {
        let (scheduler, _) = scheduler(0);
        let (load, files) = (scheduler.load.clone(), scheduler.file_turns.clone());
        let is_on = |name| std::thread::current().name() == Some(name);
        in_time(scheduler.run(Turn::new(), async move {
            for (thread, work) in [
                ("test-files", Duration::ZERO),
                ("test-busy-files", Duration::from_secs(1)),
            ] {
                while !is_on(thread) {
                    assert_eq!(
                        files.note_call(),
                        is_on("test-files") || is_on("test-busy-files")
                    );
                    load.add(work);
                    tokio::time::sleep(Duration::from_millis(5)).await;
                }
            }

            while !is_on("test") {
                load.add(Duration::from_secs(1));
                tokio::task::yield_now().await;
            }
            assert!(!files.note_call());
        }))
        .await;
    }

    fn is_dedicated_thread() -> bool {
        std::thread::current().name() == Some("dedicated-guest")
    }

    /// Fills each turn with answers, until the guest is on a dedicated thread or has left it.
    async fn answer_until_dedicated(net: &TaskNet, is_dedicated: bool) {
        poll_fn(|cx| {
            if is_dedicated_thread() == is_dedicated {
                return Poll::Ready(());
            }
            net.count_answer();
            cx.waker().wake_by_ref();
            Poll::Pending
        })
        .await;
    }

    async fn in_time<T>(future: impl Future<Output = T>) -> T {
        let finished = tokio::time::timeout(Duration::from_secs(60), future);
        finished.await.unwrap()
    }

    #[tokio::test]
    async fn a_guest_has_a_dedicated_thread_only_while_it_is_saturated() {
        let (scheduler, _) = scheduler(0);
        let net = scheduler.net.clone();
        in_time(scheduler.run(Turn::new(), async move {
            answer_until_dedicated(&net, true).await;
            poll_fn(|_| match is_dedicated_thread() {
                true => Poll::Pending,
                false => Poll::Ready(()),
            })
            .await;
        }))
        .await;

        assert!(scheduler.dedicated.lease(TaskId(1)).is_some());
        scheduler.dedicated.close();
    }

    #[tokio::test]
    async fn a_saturated_guest_leaves_its_dedicated_thread_for_another_task() {
        let (scheduler, _) = scheduler(0);
        let (net, dedicated) = (scheduler.net.clone(), scheduler.dedicated.clone());
        in_time(scheduler.run(Turn::new(), async move {
            answer_until_dedicated(&net, true).await;
            assert!(dedicated.lease(TaskId(2)).is_none());
            answer_until_dedicated(&net, false).await;
        }))
        .await;

        scheduler.dedicated.close();
    }

    #[tokio::test]
    async fn a_killed_task_leaves_its_dedicated_thread() {
        let (scheduler, mut exit) = scheduler(0);
        let (net, dedicated) = (scheduler.net.clone(), scheduler.dedicated.clone());
        let (moved, has_moved) = oneshot::channel();
        let running = tokio::spawn(scheduler.run(Turn::new(), async move {
            answer_until_dedicated(&net, true).await;
            moved.send(()).unwrap();
            answer_until_dedicated(&net, false).await;
        }));
        drop(scheduler);

        in_time(has_moved).await.unwrap();
        running.abort();
        in_time(exit.wait_for(Option::is_some)).await.unwrap();
        dedicated.close();
    }

    #[tokio::test]
    async fn a_killed_task_ends_only_when_its_turn_in_the_background_has_ended() {
        let (scheduler, mut exit) = scheduler(0);
        let (blocks, is_blocked) = oneshot::channel();
        let (release, released) = std::sync::mpsc::channel::<()>();
        let load = scheduler.load.clone();
        let running = tokio::spawn(scheduler.run(Turn::new(), async move {
            while !is_low_priority_thread() {
                load.add(Duration::from_secs(1));
                tokio::task::yield_now().await;
            }
            blocks.send(()).unwrap();
            released.recv().ok();
        }));
        drop(scheduler);

        is_blocked.await.unwrap();
        running.abort();
        assert!(running.await.unwrap_err().is_cancelled());
        assert_eq!(*exit.borrow(), None);

        drop(release);
        exit.wait_for(Option::is_some).await.unwrap();
    }
}
