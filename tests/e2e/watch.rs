//! Watching a cluster: the dashboard, metrics, traces, notifications, `why`, `forecast`, `tap` and `profile`.
mod browser;
mod forecast;
mod metrics;
mod notify;
mod otlp;
mod receivers;
mod refusals;
mod sessions;
mod stats_and_logs;
mod tap;
pub(crate) mod why;

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use crate::support::{Node, guest, http, quote};

/// Clients that repeat one request until they are dropped.
pub(crate) struct Clients(Arc<AtomicBool>);

impl Clients {
    pub(crate) fn start(count: usize, node: &Node, port: u16, path: &'static str) -> Clients {
        let (stop, address) = (
            Arc::new(AtomicBool::new(false)),
            SocketAddr::new(node.ip, port),
        );
        for _ in 0..count {
            let stop = stop.clone();
            std::thread::spawn(move || {
                while !stop.load(Ordering::Relaxed) {
                    http(address, path);
                    std::thread::sleep(Duration::from_millis(20));
                }
            });
        }
        Clients(stop)
    }
}

impl Drop for Clients {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Creates a service from a test guest. `component` can be followed by its arguments.
#[track_caller]
pub(crate) fn create(node: &Node, name: &str, flags: &str, component: &str) {
    let (component, arguments) = component.split_once(' ').unwrap_or((component, ""));
    let separator = if component.starts_with("http") {
        '_'
    } else {
        '-'
    };
    let image = quote(guest(&format!("test{separator}{component}")));
    let monitor = if flags.contains("-job") {
        ""
    } else {
        "--update-monitor 1ms"
    };
    node.ok(&format!(
        "service create -q {monitor} --name {name} {flags} {image} {arguments}"
    ));
}
