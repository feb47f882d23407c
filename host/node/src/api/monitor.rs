//! Watching the cluster: the endpoints behind the dashboard, `why`, `forecast`, `tap` and `profile`, and the work
//! that runs beside them. `minicloud-node-monitor` does the calculations.
//!
//! The endpoints use the state of this manager without asking the leader, because users call them when something
//! is wrong.
mod collector;
mod export;
mod notifier;
pub mod overview;
mod port;
pub mod profile;
pub mod settings;
mod situation;
mod steering;
pub mod tap;
pub mod why;

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::Shared;
use super::dashboard::Dashboard;
use crate::worker::monitor::{MonitorService, Reporter};
use collector::Collector;
pub(super) use port::Port;

/// What the handlers and the loops share.
pub(super) struct Monitoring {
    service: MonitorService,
    collector: Collector,
    /// The address of the port for metrics, or why it is not open. `None` if it is turned off.
    pub port: Mutex<Option<Result<SocketAddr, String>>>,
    webhook_problem: Mutex<Option<String>>,
    /// Forecasts and scrapes can take a core for a while, so each kind runs one at a time.
    forecasts: Arc<tokio::sync::Mutex<()>>,
    scrapes: Arc<tokio::sync::Mutex<()>>,
}

impl Monitoring {
    pub fn new(service: MonitorService) -> Monitoring {
        Monitoring {
            service,
            collector: Collector::default(),
            port: Mutex::default(),
            webhook_problem: Mutex::default(),
            forecasts: Arc::default(),
            scrapes: Arc::default(),
        }
    }

    fn reporter(&self) -> &Arc<Reporter> {
        &self.service.reporter
    }
}

/// Runs the work of a complete node until `shutdown` is cancelled.
pub(super) async fn run(
    shared: Arc<Shared>,
    port: Option<Port>,
    dashboard: Dashboard,
    shutdown: CancellationToken,
) {
    let mut loops = tokio::task::JoinSet::new();
    loops.spawn(collector::run(shared.clone()));
    loops.spawn(notifier::run(shared.clone()));
    loops.spawn(steering::run(shared.clone()));
    loops.spawn(super::backup::scheduled::run(shared.clone()));
    loops.spawn(super::volume::repairs::run(shared.clone()));
    loops.spawn(export::run(shared.clone()));
    if let Some(port) = port {
        loops.spawn(port.serve(shared.clone(), dashboard));
    }

    shutdown.cancelled().await;
    loops.shutdown().await;
    collector::save(&shared).await;
}

/// Runs a calculation on another thread, because the threads of the API also run Raft.
pub(super) async fn calculate<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    match tokio::task::spawn_blocking(work).await {
        Ok(result) => result,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime is shutting down.
        Err(_) => std::future::pending().await,
    }
}
