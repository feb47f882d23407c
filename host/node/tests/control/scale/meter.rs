//! Measures the CPU time of the managers, and the bytes that they send.
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use async_trait::async_trait;
use minicloud_node::worker::session::serve_within;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};
use rustix::time::{ClockId, clock_gettime};
use serde::Serialize;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, sleep};

#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Cost {
    /// The virtual time.
    seconds: f64,
    cpu_seconds: f64,
    /// The part of the CPU time that the planner has used.
    planner_seconds: f64,
    pub bytes: u64,
    /// The number of streams that nodes have opened.
    pub sessions: u64,
}

pub(super) struct Meter {
    cost: Mutex<Cost>,
    /// The virtual time and the CPU time of other threads at the start of the measurement.
    start: Mutex<(Instant, f64)>,
}

/// The limits of each stream from a manager to a node.
#[derive(Clone, Copy, Default)]
pub(super) struct Wire {
    pub bytes_per_second: Option<u32>,
    pub bytes_per_session: Option<usize>,
}

impl Meter {
    pub(super) fn new() -> Arc<Meter> {
        Arc::new(Meter {
            cost: Mutex::default(),
            start: Mutex::new((Instant::now(), cpu_of_other_threads())),
        })
    }

    /// Returns the cost since the last call. Only the planner runs on other threads.
    pub(super) fn take(&self) -> Cost {
        let now = (Instant::now(), cpu_of_other_threads());
        let start = std::mem::replace(&mut *self.start.lock().unwrap(), now);

        let mut cost = std::mem::take(&mut *self.cost.lock().unwrap());
        cost.seconds = (now.0 - start.0).as_secs_f64();
        cost.planner_seconds = now.1 - start.1;
        cost.cpu_seconds += cost.planner_seconds;
        cost
    }

    /// Runs a part of a manager, and counts its CPU time.
    pub(super) async fn count(self: Arc<Self>, work: impl Future<Output = ()>) {
        let mut work = pin!(work);
        poll_fn(|context| {
            let before = cpu(ClockId::ThreadCPUTime);
            let poll = work.as_mut().poll(context);
            self.cost.lock().unwrap().cpu_seconds += cpu(ClockId::ThreadCPUTime) - before;
            poll
        })
        .await;
    }

    /// Returns a service that measures `service`.
    pub(super) fn around(
        self: &Arc<Self>,
        service: Arc<dyn StreamService>,
        wire: Wire,
    ) -> Arc<dyn StreamService> {
        let meter = Arc::clone(self);
        let timed = Arc::new(Timed { meter, service });
        Arc::new(Counted { timed, wire })
    }
}

struct Timed {
    meter: Arc<Meter>,
    service: Arc<dyn StreamService>,
}

#[async_trait]
impl StreamService for Timed {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        let meter = Arc::clone(&self.meter);
        meter.count(self.service.serve(peer, stream)).await;
    }
}

struct Counted {
    timed: Arc<Timed>,
    wire: Wire,
}

#[async_trait]
impl StreamService for Counted {
    async fn serve(&self, peer: Peer, stream: BoxStream) {
        self.timed.meter.cost.lock().unwrap().sessions += 1;
        let (mut from_node, to_node) = tokio::io::split(stream);
        let (from_manager, mut to_manager) =
            tokio::io::split(serve_within(peer, self.timed.clone()));
        tokio::select! {
            _ = tokio::io::copy(&mut from_node, &mut to_manager) => {}
            () = self.pass(from_manager, to_node) => {}
        }
    }
}

impl Counted {
    async fn pass(&self, mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) {
        let (mut buffer, mut total) = (vec![0; 16 << 10], 0);
        while self.wire.bytes_per_session.is_none_or(|most| total < most) {
            let read = from.read(&mut buffer).await.unwrap_or(0);
            total += read;
            self.timed.meter.cost.lock().unwrap().bytes += read as u64;

            if let Some(speed) = self.wire.bytes_per_second {
                sleep(Duration::from_secs(read as u64) / speed).await;
            }
            if read == 0 || to.write_all(&buffer[..read]).await.is_err() {
                return;
            }
        }
    }
}

fn cpu_of_other_threads() -> f64 {
    cpu(ClockId::ProcessCPUTime) - cpu(ClockId::ThreadCPUTime)
}

fn cpu(clock: ClockId) -> f64 {
    let time = Duration::try_from(clock_gettime(clock)).unwrap();
    time.as_secs_f64()
}
