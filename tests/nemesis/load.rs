//! Clients that use the cluster while faults happen. For each manager, one client writes and reads
//! registers. For each node, another client sends HTTP requests to a published port.
//!
//! A register is a label of a service without tasks.
use std::net::SocketAddr;
use std::os::fd::AsFd;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use minicloud_client::types::UpdateService;
use minicloud_client::{Client, ClientError};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tokio::time::timeout;

use super::history::{Kind, Operation};
use crate::support::{Node, http};

pub(super) const REGISTERS: usize = 4;
const LABEL: &str = "value";
/// The published port that the clients request.
pub(super) const PORT: u16 = 8080;
/// A client gives up after this time, and the result of its operation is unknown.
const OPERATION_TIMEOUT: Duration = Duration::from_secs(9);
const PAUSE: Duration = Duration::from_millis(10);
const PAUSE_AFTER_ERROR: Duration = Duration::from_millis(50);

pub(super) fn register_name(register: usize) -> String {
    format!("register{register}")
}

/// The running clients. They end when this is dropped.
pub(super) struct Load {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
}

struct Shared {
    start: Instant,
    is_ending: AtomicBool,
    last_value: AtomicU64,
    history: Mutex<Vec<Operation>>,
    /// One value for each node.
    requests: Mutex<Vec<Requests>>,
}

/// The requests to the published port of one node.
#[derive(Clone, Copy, Debug, Default)]
struct Requests {
    answered: usize,
    failed: usize,
    /// When the last request that was answered began, in microseconds since the start.
    last_answered: Option<i64>,
}

impl Load {
    /// Starts the clients. `hub` is the network namespace from which they request the port.
    pub(super) fn start(nodes: &[Node], managers: usize, hub: &str) -> Load {
        let shared = Arc::new(Shared {
            start: Instant::now(),
            is_ending: AtomicBool::new(false),
            last_value: AtomicU64::new(0),
            history: Mutex::default(),
            requests: Mutex::new(vec![Requests::default(); nodes.len()]),
        });

        let mut threads = Vec::new();
        for (number, node) in (1..).zip(&nodes[..managers]) {
            let shared = shared.clone();
            let data_dir = node.data_dir.clone();
            threads.push(std::thread::spawn(move || {
                Registers::new(&shared, number, data_dir).run();
            }));
        }
        for (position, node) in nodes.iter().enumerate() {
            let shared = shared.clone();
            let address = SocketAddr::new(node.ip, PORT);
            let hub = PathBuf::from("/run/netns").join(hub);
            threads.push(std::thread::spawn(move || {
                let hub = std::fs::File::open(hub).expect("the namespace exists");
                move_into_link_name_space(hub.as_fd(), Some(LinkNameSpaceType::Network))
                    .expect("the test runs as root");
                shared.request(position, address);
            }));
        }
        Load { shared, threads }
    }

    /// Returns the time since the start of the load in microseconds, as in the history.
    pub(super) fn now(&self) -> i64 {
        self.shared.now()
    }

    /// Returns the time from `since` to the first acknowledgment of a write that began after
    /// `since`. Returns `None` if there is none yet. Considers only writes through these nodes.
    pub(super) fn first_write(&self, since: i64, nodes: &[usize]) -> Option<Duration> {
        let history = self.shared.history.lock().unwrap();
        let written = history.iter().filter(|operation| {
            operation.kind == Kind::Written
                && operation.begin >= since
                && nodes.contains(&operation.node)
        });
        let first = written.map(|operation| operation.end).min()?;
        Some(Duration::from_micros((first - since).unsigned_abs()))
    }

    /// Whether every node has answered a request to the published port that began after `since`.
    pub(super) fn all_answered(&self, since: i64) -> bool {
        let requests = self.shared.requests.lock().unwrap();
        requests
            .iter()
            .all(|counts| counts.last_answered >= Some(since))
    }

    /// Stops the clients, and returns the history of the registers.
    pub(super) fn stop(mut self) -> Vec<Operation> {
        self.end();
        let mut history = self.shared.history.lock().unwrap().clone();
        history.sort_by_key(|operation| operation.end);

        let count = |kind| history.iter().filter(|other| other.kind == kind).count();
        let requests = self.shared.requests.lock().unwrap().clone();
        let answered: usize = requests.iter().map(|counts| counts.answered).sum();
        let failed: usize = requests.iter().map(|counts| counts.failed).sum();
        eprintln!(
            "{} writes, {} refused, {} unknown; {} reads; {answered} requests answered, {failed} failed",
            count(Kind::Written),
            count(Kind::Refused),
            count(Kind::Unknown),
            count(Kind::Read),
        );
        history
    }

    fn end(&mut self) {
        self.shared.is_ending.store(true, Ordering::Relaxed);
        for thread in self.threads.drain(..) {
            let _ = thread.join();
        }
    }
}

impl Drop for Load {
    fn drop(&mut self) {
        self.end();
    }
}

impl Shared {
    fn now(&self) -> i64 {
        i64::try_from(self.start.elapsed().as_micros()).unwrap_or(i64::MAX)
    }

    fn is_ending(&self) -> bool {
        self.is_ending.load(Ordering::Relaxed)
    }

    /// Sends requests to the node at this position.
    fn request(&self, position: usize, address: SocketAddr) {
        while !self.is_ending() {
            let begin = self.now();
            let is_answered = http(address, "/").is_some_and(|(status, _)| status == 200);
            let mut requests = self.requests.lock().unwrap();
            let counts = &mut requests[position];
            if is_answered {
                counts.answered += 1;
                counts.last_answered = Some(begin);
            } else {
                counts.failed += 1;
            }
            drop(requests);
            std::thread::sleep(PAUSE_AFTER_ERROR);
        }
    }
}

/// A client that writes and reads registers through one manager.
struct Registers<'a> {
    shared: &'a Shared,
    node: usize,
    data_dir: PathBuf,
    runtime: tokio::runtime::Runtime,
}

impl Registers<'_> {
    fn new(shared: &Shared, node: usize, data_dir: PathBuf) -> Registers<'_> {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build();
        Registers {
            shared,
            node,
            data_dir,
            runtime: runtime.expect("the test can create a runtime"),
        }
    }

    fn run(&self) {
        let mut count = self.node;
        while !self.shared.is_ending() {
            count += 1;
            let register = count / 2 % REGISTERS;
            let succeeded = if count.is_multiple_of(2) {
                self.write(register)
            } else {
                self.read(register)
            };
            std::thread::sleep(if succeeded { PAUSE } else { PAUSE_AFTER_ERROR });
        }
    }

    fn write(&self, register: usize) -> bool {
        let value = self.shared.last_value.fetch_add(1, Ordering::Relaxed) + 1;
        let update = UpdateService {
            labels_add: [(LABEL.to_owned(), value.to_string())].into(),
            ..UpdateService::default()
        };

        let begin = self.shared.now();
        let result = self.ask(async |client| {
            client
                .update_service(&register_name(register), &update)
                .await
        });
        let kind = match result {
            Some(Ok(_)) => Kind::Written,
            Some(Err(ClientError::NotRunning(_))) => Kind::Refused,
            Some(Err(ClientError::Api { message, .. })) if !message.contains("may or may not") => {
                Kind::Refused
            }
            _ => Kind::Unknown,
        };
        self.record(register, kind, value, begin);
        kind == Kind::Written
    }

    fn read(&self, register: usize) -> bool {
        let begin = self.shared.now();
        let result = self.ask(async |client| client.service(&register_name(register)).await);
        let Some(Ok(service)) = result else {
            return false;
        };

        let value = service.spec.labels.get(LABEL).map(|value| value.parse());
        let value = value.unwrap_or(Ok(0)).expect("values are numbers");
        self.record(register, Kind::Read, value, begin);
        true
    }

    /// Sends a request. Returns `None` if the node does not answer in time.
    fn ask<T>(
        &self,
        request: impl AsyncFn(Client) -> Result<T, ClientError>,
    ) -> Option<Result<T, ClientError>> {
        self.runtime.block_on(async {
            let answer = async { request(Client::connect_data_dir(&self.data_dir).await?).await };
            timeout(OPERATION_TIMEOUT, answer).await.ok()
        })
    }

    fn record(&self, register: usize, kind: Kind, value: u64, begin: i64) {
        let end = self.shared.now();
        self.shared.history.lock().unwrap().push(Operation {
            register,
            kind,
            value,
            begin,
            end,
            node: self.node,
        });
    }
}
