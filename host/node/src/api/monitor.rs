//! Watching the cluster: the endpoints behind the dashboard, `why`, `forecast`, `tap` and `profile`, and the
//! metrics. `manager::monitor` collects the measurements.
//!
//! The endpoints use the state of this manager without asking the leader, because users call them when something
//! is wrong.
mod export;
pub(super) mod overview;
mod port;
pub(super) mod profile;
pub(super) mod settings;
pub(super) mod tap;
pub(super) mod why;

use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio_util::sync::CancellationToken;

use super::dashboard::Dashboard;
use super::{NodeApi, Shared};
use crate::manager::monitor::Monitor;
use crate::worker::monitor::Reporter;
pub(super) use port::Port;

/// What the handlers and the loops share.
pub(super) struct Monitoring {
    reporter: Arc<Reporter>,
    monitor: Arc<Monitor>,
    /// The address of the port for metrics, or why it is not open. `None` if it is turned off.
    pub port: Mutex<Option<Result<SocketAddr, String>>>,
    /// Forecasts and scrapes can take a core for a while, so each kind runs one at a time.
    forecasts: Arc<tokio::sync::Mutex<()>>,
    scrapes: Arc<tokio::sync::Mutex<()>>,
}

impl Monitoring {
    pub(super) fn new(api: &NodeApi) -> Monitoring {
        let service = &api.monitor;
        let monitor = Monitor {
            cluster: api.cluster.clone(),
            clock: api.clock.clone(),
            peers: api.peers.clone(),
            seal_keys: api.seal_keys.clone(),
            data_dir: api.data_dir.clone(),
            has_space: service.reporter.has_space,
            asker: service.asker(api.peers.clone()),
            collector: Default::default(),
            webhook_problem: Mutex::default(),
        };
        Monitoring {
            reporter: service.reporter.clone(),
            monitor: Arc::new(monitor),
            port: Mutex::default(),
            forecasts: Arc::default(),
            scrapes: Arc::default(),
        }
    }

    fn reporter(&self) -> &Arc<Reporter> {
        &self.reporter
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
    loops.spawn(super::backup::run_schedule(shared.clone()));
    loops.spawn(super::volume::repairs::run(shared.clone()));
    loops.spawn(export::run(shared.clone()));
    if let Some(port) = port {
        loops.spawn(port.serve(shared.clone(), dashboard));
    }

    shared.monitoring.monitor.clone().run(shutdown).await;
    loops.shutdown().await;
}
