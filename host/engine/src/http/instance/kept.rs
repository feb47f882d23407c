//! The only instance of a WASI 0.3 task. It handles many requests at a time, and is replaced if it traps or is
//! blocked.
use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt};
use minicloud_core::task::Exit;
use tokio::sync::mpsc;
use wasmtime_wasi_http::handler::{Proxy, Request, Response};

use super::intake::Intake;
use super::job::Job;
use super::watchdog::Watchdog;
use super::{Failure, Instance, Serving, report, without_replacement};
use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::component::Component;
use crate::guest::cut_off::Alive;
use crate::guest::store::TaskContext;
use crate::http::admission::Permit;

pub(crate) struct KeptInstance {
    context: Arc<TaskContext>,
    component: Component,
    turn: Arc<Turn>,
    instance: Instance,
    jobs: mpsc::UnboundedReceiver<Job>,
    watchdog: Arc<Watchdog>,
}

/// Passes requests to the instance. Their queue needs no limit, because each one has a permit.
pub(crate) struct Caller {
    jobs: mpsc::UnboundedSender<Job>,
    watchdog: Arc<Watchdog>,
    timeout: Option<Duration>,
}

impl Caller {
    pub(crate) async fn answer(
        &self,
        request: Request,
        permit: Arc<Permit>,
    ) -> Result<Response, Failure> {
        let (job, answered) = Job::new(request, permit, self.timeout);
        self.jobs.send(job).ok();

        let answered = self.watchdog.watch(answered).await;
        answered.unwrap_or(Err(Failure::Ended))
    }
}

impl KeptInstance {
    pub(crate) async fn new(
        context: Arc<TaskContext>,
        component: Component,
        turn: Arc<Turn>,
        first: Option<Box<Serving>>,
    ) -> Result<(KeptInstance, Caller), EngineError> {
        let (sender, jobs) = mpsc::unbounded_channel();
        let caller = Caller {
            jobs: sender,
            watchdog: Arc::default(),
            timeout: context.spec.request_timeout,
        };

        context.instances.store(1, Ordering::Relaxed);
        let kept = KeptInstance {
            instance: match first {
                Some(first) => first.instance,
                None => Instance::new(&context, &component, &turn).await?,
            },
            context,
            component,
            turn,
            jobs,
            watchdog: caller.watchdog.clone(),
        };
        Ok((kept, caller))
    }

    /// Returns when the caller is gone and the guest has finished, or when an instance cannot be replaced.
    pub(crate) async fn run(mut self) -> Exit {
        loop {
            tokio::select! {
                biased;
                served = serve(&mut self.instance, &mut self.jobs, &self.watchdog, &self.turn) => match served {
                    Ok(()) => return Exit::Stopped,
                    Err(error) => report(&self.context, &error),
                },
                () = self.watchdog.report_blocked(&self.context) => {}
            }

            drop(self.instance);
            self.instance = match Instance::new(&self.context, &self.component, &self.turn).await {
                Ok(instance) => instance,
                Err(error) => return without_replacement(&error),
            };
        }
    }
}

/// Runs the event loop of the instance. An error is a trap.
async fn serve(
    instance: &mut Instance,
    jobs: &mut mpsc::UnboundedReceiver<Job>,
    watchdog: &Watchdog,
    turn: &Turn,
) -> wasmtime::Result<()> {
    let Proxy::P3(service) = &instance.proxy else {
        unreachable!("only WASI 0.3 components have a kept instance");
    };
    let (intake, alive) = (Intake::new(), Alive::default());

    let event_loop = instance.store.run_concurrent(async |accessor| {
        let mut calls = FuturesUnordered::new();
        let mut is_open = true;

        // The event loop polls this at each step, so it needs no wake-up for new room in the intake.
        poll_fn(|cx| {
            while is_open && intake.has_room() {
                match jobs.poll_recv(cx) {
                    Poll::Ready(Some(job)) if job.is_cancelled() => {}
                    Poll::Ready(Some(job)) => {
                        intake.count_request();
                        calls.push(job.run(accessor, service, &alive));
                    }
                    Poll::Ready(None) => is_open = false,
                    Poll::Pending => break,
                }
            }

            if accessor.with(|mut store| store.data_mut().stacks().take_progress()) {
                watchdog.record_progress(jobs.len());
            }

            while let Poll::Ready(Some(called)) = calls.poll_next_unpin(cx) {
                called?;

                // The host takes the first part of the body before the guest runs again. If there is no
                // batch to finish, the client need not wait for the work that follows.
                if calls.is_empty() && jobs.is_empty() {
                    accessor.with(|store| turn.interrupt(store));
                }
            }
            if is_open || !calls.is_empty() {
                return Poll::Pending;
            }

            // Handlers can continue after their responses.
            accessor.poll_no_interesting_tasks(cx).map(Ok)
        })
        .await
    });
    intake.run(event_loop).await.flatten()
}
