//! One instance of a pool. It takes a request only when it has nothing else to run, so that the request can never
//! be stuck behind a handler that computes or blocks.
use std::future::poll_fn;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use futures::stream::{FuturesUnordered, StreamExt};
use parking_lot::Mutex;
use tokio::task::coop;
use tokio::time::Instant;
use wasmtime::component::Accessor;
use wasmtime_wasi_http::handler::Proxy;
use wasmtime_wasi_http::p3::bindings::Service;

use super::queue::{Queued, Seat};
use super::roster::{Order, Status};
use crate::cpu::scheduler::{Signal, Turn};
use crate::guest::cut_off::Alive;
use crate::guest::store::{GuestState, TaskContext};
use crate::http::instance::job::Job;
use crate::http::instance::watchdog::Watchdog;
use crate::http::instance::{Instance, report};
use crate::limits::{REQUESTS_BATCH_MAX, REQUESTS_BATCH_STEPS_MAX};

/// An instance that is never idle gets a request after this many steps of its event loop.
const STEPS_PER_REQUEST_MAX: usize = REQUESTS_BATCH_STEPS_MAX / REQUESTS_BATCH_MAX;

/// The code inside the event loop of wasmtime does not run while a handler blocks, so the code around it reports to
/// the roster. Both share this.
struct Member {
    seat: Seat,
    turn: Arc<Turn>,
    watchdog: Arc<Watchdog>,
    exchange: Mutex<Exchange>,
}

#[derive(Default)]
struct Exchange {
    next: Option<Job>,
    may_retire: bool,
    /// The number of handlers that have not returned.
    calls: usize,
}

/// Returns when the instance has trapped, was blocked for too long, or is no longer needed.
pub(super) async fn run(context: Arc<TaskContext>, mut instance: Instance, seat: Seat) {
    let Proxy::P3(service) = &instance.proxy else {
        unreachable!("only WASI 0.3 components have a pool");
    };
    let member = Member {
        seat,
        turn: instance.turn.clone(),
        watchdog: Arc::default(),
        exchange: Mutex::default(),
    };

    let event_loop = instance
        .store
        .run_concurrent(async |accessor| member.handle(accessor, service).await);
    tokio::select! {
        biased;
        served = member.drive(async { event_loop.await.flatten() }) => {
            if let Err(error) = served {
                report(&context, &error);
            }
        }
        () = member.watchdog.report_blocked(&context) => {}
    }
}

impl Member {
    /// Runs the event loop. Before each step, it gets an order from the roster, and afterwards it reports the status.
    async fn drive(
        &self,
        event_loop: impl Future<Output = wasmtime::Result<()>>,
    ) -> wasmtime::Result<()> {
        let mut event_loop = pin!(event_loop);
        let signal = Arc::new(Signal::default());
        let waker = Waker::from(signal.clone());
        let (Seat { queue, id }, mut steps) = (&self.seat, 0);

        poll_fn(|cx| {
            let order = queue.change(|roster| roster.begin(*id, cx.waker(), Instant::now()));
            self.exchange.lock().may_retire = matches!(order, Order::Retire);
            match order {
                Order::Handle(Queued { job, taker }) => {
                    taker.get_or_init(|| self.watchdog.clone());
                    self.exchange.lock().next = Some(job);
                    steps = 0;
                }
                Order::Continue | Order::Retire => steps += 1,
                Order::Abort => return Poll::Ready(Ok(())),
            }

            signal.pass_on_to(cx.waker());
            signal.begin_poll();
            let polled = event_loop.as_mut().poll(&mut Context::from_waker(&waker));
            if polled.is_ready() {
                return polled;
            }

            // Without a budget, Tokio refuses operations that could continue.
            let is_idle = signal.try_to_wait() && coop::has_budget_remaining();
            let exchange = self.exchange.lock();
            let status = match (self.turn.is_in_call() || exchange.next.is_some(), is_idle) {
                (true, true) => Status::Blocked,
                (false, _) if is_idle || steps >= STEPS_PER_REQUEST_MAX => Status::Ready {
                    calls: exchange.calls,
                },
                (_, _) => Status::Working,
            };
            drop(exchange);

            queue.change(|roster| roster.report(*id, status, Instant::now()));
            if !is_idle {
                cx.waker().wake_by_ref();
            }
            Poll::Pending
        })
        .await
    }

    /// Runs inside the event loop, which polls it at each step. An error is a trap.
    async fn handle(
        &self,
        accessor: &Accessor<GuestState>,
        service: &Service,
    ) -> wasmtime::Result<()> {
        let alive = Alive::default();
        let mut calls = FuturesUnordered::new();
        let Seat { queue, id } = &self.seat;

        poll_fn(|cx| {
            let next = self.exchange.lock().next.take();
            calls.extend(next.map(|job| job.run(accessor, service, &alive)));

            if accessor.with(|mut store| store.data_mut().stacks().take_progress()) {
                self.watchdog.record_progress(0);
            }
            while let Poll::Ready(Some(called)) = calls.poll_next_unpin(cx) {
                called?;
            }

            let mut exchange = self.exchange.lock();
            exchange.calls = calls.len();
            let may_retire = exchange.may_retire && calls.is_empty();
            drop(exchange);

            // Handlers can continue after their responses, and clients can read their bodies later.
            let has_retired = may_retire
                && accessor.poll_no_interesting_tasks(cx).is_ready()
                && queue.change(|roster| {
                    (roster.is_closed() || !alive.has_bodies()) && roster.retire(*id)
                });
            match has_retired {
                true => Poll::Ready(Ok(())),
                false => Poll::Pending,
            }
        })
        .await
    }
}
