//! Answers for the HTTP routes of the cluster: ends TLS, and passes each request to a task.
//!
//! `ingress` opens the ports. `connection` serves one client, and `request` finds the service for each request.
//! `rules` may refuse it, `upstream` sends it to a task, and `response` shapes the answer. `bodies` and `fairness`
//! serve all of these. See `host/decisions/0030-routes-are-served-by-every-node.md`.
mod activity;
mod bodies;
mod client;
mod connection;
mod fairness;
mod headers;
mod origin;
mod refusal;
mod request;
mod response;
mod rules;
mod target;
mod upstream;

use std::io;
use std::num::NonZero;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use minicloud_core::id::NodeId;
use minicloud_core::spec::RoutePorts;
use minicloud_core::view::{HttpsView, NodeView};
use minicloud_net::Switch;
use minicloud_net::monitor::Cause;
use parking_lot::{Mutex, Once};
use tokio::runtime::Handle;
use tokio::time::timeout;
use tokio_util::task::TaskTracker;
use tracing::{Instrument, debug_span};

use super::certificates::Certificates;
use super::lazy_runtime::LazyRuntime;
use crate::limits::{HTTPS_MEMORY_BYTES_MAX, HTTPS_SWEEP_INTERVAL};
pub use connection::arrival::Arrival;
use connection::handshake::Handshakes;
pub use connection::tasks::TaskClients;
use fairness::budget::Budget;
use fairness::connect_queue::ConnectQueues;
use fairness::rate_limit::RateLimiter;
use fairness::turns::Turns;
use fairness::window::Windows;
pub use headers::{GATE_COOKIE, cookie_values};
use origin::{Side, WarningLimit};
pub use request::dashboard::Dashboard;
pub use response::body::DashboardBody;
use response::constants::Constants;
use rules::gate::Passes;
pub use rules::gate::{GATE_PATH, GATE_QUESTIONS, GateHeader};
use rules::passwords::Passwords;
use upstream::liveness::Liveness;
use upstream::pool::Pool;

/// Owns the threads that answer for routes. All connections end when the last clone is dropped.
#[derive(Clone)]
pub struct Https {
    node: NodeId,
    proxy: Arc<Proxy>,
    runtime: Arc<LazyRuntime>,
}

/// Takes connections. It does not keep the threads alive.
pub struct Server {
    proxy: Arc<Proxy>,
    pub runtime: Handle,
}

/// What all connections share.
struct Proxy {
    switch: Switch,
    certificates: Certificates,
    tls: Handshakes,
    /// The ports that this node has bound.
    ports: Mutex<RoutePorts>,
    pool: Arc<Pool>,
    constants: Constants,
    dashboard: OnceLock<Dashboard>,
    connect_queues: ConnectQueues,
    windows: Windows,
    liveness: Arc<Liveness>,
    budget: Arc<Budget>,
    turns: Arc<Turns>,
    requests: RateLimiter,
    handshakes: RateLimiter,
    passwords: Passwords,
    passes: Passes,
    /// Whether balancers should send their clients to other nodes.
    is_drained: AtomicBool,
    /// For mistakes in the setup of proxies.
    warnings: WarningLimit,
    /// For requests that no task answers.
    task_warnings: WarningLimit,
    connections: TaskTracker,
    /// The number of requests so far for routes with several services.
    weighted_requests: AtomicU64,
    sweeping: Once,
}

impl Https {
    pub fn new(
        node: NodeId,
        switch: Switch,
        certificates: Certificates,
    ) -> Result<Https, rustls::Error> {
        // A flood of handshakes leaves half of the cores to the tasks.
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let threads = cores.div_ceil(2);

        let proxy = Proxy {
            liveness: Arc::new(Liveness::new(node, switch.clone())),
            switch,
            tls: Handshakes::new(certificates.clone())?,
            certificates,
            ports: Mutex::default(),
            pool: Arc::default(),
            constants: Constants::default(),
            dashboard: OnceLock::new(),
            connect_queues: ConnectQueues::default(),
            windows: Windows::default(),
            budget: Arc::new(Budget::new(HTTPS_MEMORY_BYTES_MAX)),
            turns: Arc::new(Turns::new(threads)),
            requests: RateLimiter::default(),
            handshakes: RateLimiter::default(),
            passwords: Passwords::default(),
            passes: Passes::default(),
            is_drained: AtomicBool::new(false),
            warnings: WarningLimit::default(),
            task_warnings: WarningLimit::default(),
            connections: TaskTracker::new(),
            weighted_requests: AtomicU64::default(),
            sweeping: Once::new(),
        };
        Ok(Https {
            node,
            proxy: Arc::new(proxy),
            runtime: Arc::new(LazyRuntime::new("https", threads)),
        })
    }

    /// Starts the threads, unless they are running.
    pub fn server(&self) -> io::Result<Server> {
        let (proxy, runtime) = (self.proxy.clone(), self.runtime.handle()?);
        proxy.sweeping.call_once(|| {
            runtime.spawn(sweep(proxy.clone()));
            runtime.spawn(proxy.budget.clone().run());
            runtime.spawn(proxy.turns.clone().run());
        });
        Ok(Server { proxy, runtime })
    }

    /// Whether this node answers for routes.
    pub fn is_selected(&self, view: &NodeView) -> bool {
        view.nodes
            .get(&self.node)
            .is_some_and(|node| node.answers_routes)
    }

    /// Returns when no connection is open.
    pub async fn drained(&self) {
        self.proxy.connections.close();
        self.proxy.connections.wait().await;
    }

    /// Lets the health endpoint report whether this node is drained.
    pub(crate) fn set_health(&self, view: &NodeView) {
        let own = view.nodes.get(&self.node);
        let is_drained = own.is_some_and(|node| node.is_drained);
        self.proxy.is_drained.store(is_drained, Ordering::Relaxed);
    }

    /// Sets what answers for the host name of the dashboard. Later calls have no effect.
    pub fn set_dashboard(&self, dashboard: Dashboard) {
        self.proxy.dashboard.get_or_init(|| dashboard);
    }

    pub fn set_ports(&self, ports: RoutePorts) {
        *self.proxy.ports.lock() = ports;
    }
}

impl Server {
    /// Serves a client outside the cluster.
    pub fn serve(&self, arrival: Arrival) {
        self.spawn(arrival, Side::Outside);
    }

    fn serve_task(&self, arrival: Arrival) {
        self.spawn(arrival, Side::Task);
    }

    fn spawn(&self, arrival: Arrival, side: Side) {
        let span = debug_span!("connection", client = %arrival.client, entry = ?arrival.entry);
        let serving = connection::serve(self.proxy.clone(), arrival, side).instrument(span);
        self.proxy.connections.spawn_on(serving, &self.runtime);
    }
}

impl Proxy {
    /// Counts what the node refuses before it knows the service.
    fn count_refusal(&self, cause: Cause, detail: &str) {
        self.switch.monitor().count_refusal(None, cause, detail);
    }

    fn settings(&self) -> Arc<HttpsView> {
        self.switch.routes().https.clone()
    }
}

async fn sweep(proxy: Arc<Proxy>) {
    loop {
        let _ = timeout(HTTPS_SWEEP_INTERVAL, proxy.budget.needs_memory()).await;
        proxy.pool.close_idle(&proxy.switch.routes());
        proxy.constants.forget_invalid(&proxy.switch.routes());
        proxy.connect_queues.forget_unused();
        proxy.windows.forget_unused();
        proxy.turns.forget_unused();
        proxy.requests.forget_refilled();
        proxy.handshakes.forget_refilled();
        proxy.passwords.checks.forget_refilled();
        proxy.passes.forget_old();
    }
}
