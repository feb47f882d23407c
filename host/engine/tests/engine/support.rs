//! A node for tests: an engine, a switch, and the routes that a cluster would send.
#[expect(dead_code, reason = "only the tests on clusters wait for channels")]
#[path = "../../../../tests/e2e/support/deadline.rs"]
mod deadline;

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use minicloud_core::id::{Index, NetworkId, NodeId, ServiceId, TaskId};
use minicloud_core::spec::{Digest, EndpointMode};
use minicloud_core::state::Slot;
use minicloud_core::task::{Exit, LogStream};
use minicloud_core::view::{Backend, NetworkRoute, Routes, ServiceRoute};
use minicloud_engine::{
    Component, ComponentSource, Engine, EngineError, EngineOptions, RunSpec, Task,
};
use minicloud_net::{Connection, NoUplink, Switch, TaskNet};
use sha2::Digest as _;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use deadline::Deadline;

/// The longest time that a test waits for anything.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(20);
pub(crate) const NETWORK: NetworkId = NetworkId(1);
pub(crate) const OTHER_NETWORK: NetworkId = NetworkId(2);
const NODE: NodeId = NodeId(1);

/// The test guests: commands and HTTP services for WASI 0.2 and 0.3.
pub(crate) const CLI2: &str = "test-cli2";
pub(crate) const CLI3: &str = "test_cli3";
pub(crate) const LIFECYCLE: &str = "test_lifecycle";
pub(crate) const HTTP2: &str = "test_http2";
pub(crate) const HTTP3: &str = "test_http3";

/// A node on which tasks find services by name.
pub(crate) struct Node {
    pub engine: Engine,
    pub switch: Switch,
    routes: Mutex<Routes>,
}

/// A running task with its log.
pub(crate) struct Running {
    pub task: Task,
    pub net: TaskNet,
    pub address: Ipv4Addr,
    pub log: Log,
}

/// The lines that a task has logged.
#[derive(Clone, Default)]
pub(crate) struct Log(Arc<Mutex<Vec<(LogStream, String)>>>);

impl Log {
    pub(crate) fn lines(&self) -> Vec<String> {
        let lines = self.0.lock().unwrap();
        lines.iter().map(|(_, line)| line.clone()).collect()
    }

    /// Returns the lines of one stream.
    pub(crate) fn of(&self, stream: LogStream) -> Vec<String> {
        let mut lines = self.0.lock().unwrap().clone();
        lines.retain(|(line_stream, _)| *line_stream == stream);
        lines.into_iter().map(|(_, line)| line).collect()
    }

    pub(crate) fn text(&self) -> String {
        self.lines().join("\n")
    }

    fn sink(&self) -> minicloud_engine::LogSink {
        let lines = self.0.clone();
        Arc::new(move |stream, line| {
            let line = String::from_utf8_lossy(line).into_owned();
            lines.lock().unwrap().push((stream, line));
        })
    }
}

pub(crate) fn options() -> EngineOptions {
    let folder = option_env!("CARGO_TARGET_TMPDIR").map_or_else(std::env::temp_dir, PathBuf::from);
    // The engine refuses the cache of another user.
    let user = std::fs::metadata("/proc/self").unwrap().uid();
    let cache_dir = folder.join(format!("minicloud-engine-cache-{user}"));
    EngineOptions {
        memory_bytes: 128 << 20,
        guest_threads: 2,
        // Otherwise the other tests in this process would starve a busy task.
        background_niceness: 0,
        ..EngineOptions::new(cache_dir)
    }
}

/// Reads a component that was built in the workspace `guests`.
pub(crate) fn guest(name: &str) -> Bytes {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!(
        "../../guests/target/wasm32-wasip2/release/{name}.wasm"
    ));
    match std::fs::read(&path) {
        Ok(bytes) => bytes.into(),
        Err(error) => {
            panic!(
                "cannot read {}: {error}: run 'cd guests && cargo build --workspace --release --target wasm32-wasip2'",
                path.display()
            )
        }
    }
}

pub(crate) fn digest_of(bytes: &[u8]) -> Digest {
    Digest(sha2::Sha256::digest(bytes).into())
}

pub(crate) async fn load(engine: &Engine, bytes: Bytes) -> Result<Component, EngineError> {
    engine
        .load(digest_of(&bytes), ComponentSource::Bytes(bytes))
        .await
}

impl Node {
    pub(crate) fn new() -> Node {
        Node::with(options())
    }

    pub(crate) fn with(options: EngineOptions) -> Node {
        let node = Node {
            engine: Engine::new(options).unwrap(),
            switch: Switch::new(NODE, Arc::new(NoUplink)),
            routes: Mutex::default(),
        };

        node.change_routes(|routes| {
            for (id, name, octet) in [(NETWORK, "net", 1), (OTHER_NETWORK, "other", 2)] {
                let subnet = format!("10.{octet}.0.0/16").parse().unwrap();
                let network = NetworkRoute {
                    id,
                    name: name.to_owned(),
                    subnet,
                    internal: false,
                    attachable: true,
                    ingress: false,
                    egress: false,
                };
                routes.networks.insert(id, Arc::new(network));
            }
        });
        node
    }

    fn change_routes(&self, change: impl FnOnce(&mut Routes)) {
        let mut routes = self.routes.lock().unwrap();
        change(&mut routes);
        routes.index = Index(routes.index.0 + 1);
        self.switch.set_routes(routes.clone());
    }

    /// Attaches the test itself to a network, like a task without a component.
    pub(crate) fn client(&self, network: NetworkId) -> TaskNet {
        self.attach("client", network, 0).1
    }

    /// Like [`Node::client`], with another address.
    pub(crate) fn second_client(&self, network: NetworkId) -> TaskNet {
        self.attach("client", network, 1).1
    }

    /// Attaches a task of a service to a network, and adds it to the routes.
    ///
    /// The addresses are 10.N.S.1 for the virtual IP of the service and 10.N.S.2 and up for its
    /// tasks, where N is the number of the network and S that of the service.
    fn attach(&self, service: &str, network: NetworkId, slot: u8) -> (Ipv4Addr, TaskNet) {
        let mut number = 0;
        let mut task = TaskId(0);
        let mut address = Ipv4Addr::UNSPECIFIED;
        self.change_routes(|routes| {
            let known = routes
                .services
                .values()
                .find(|route| route.name == service)
                .map(|route| route.id);

            number = known.map_or(routes.services.len() as u64 + 1, |id| id.0);
            task = TaskId(number * 1000 + u64::from(slot));

            let octet = network.0 as u8;
            address = Ipv4Addr::new(10, octet, number as u8, slot + 2);
            let vip = Ipv4Addr::new(10, octet, number as u8, 1);

            let backend = Backend {
                task,
                slot: Slot::Replica(1),
                node: NODE,
                addresses: BTreeMap::from([(network, address)]),
                old_http_port: None,
            };

            let mut route = match routes.services.get(&ServiceId(number)) {
                Some(route) => ServiceRoute::clone(route),
                None => ServiceRoute {
                    id: ServiceId(number),
                    name: service.to_owned(),
                    endpoint_mode: EndpointMode::Vip,
                    vips: BTreeMap::from([(network, vip)]),
                    aliases: BTreeMap::from([(network, Vec::new())]),
                    ports: Vec::new(),
                    backends: Vec::new(),
                    expects_tasks: true,
                    http_routes: Vec::new(),
                },
            };
            route.backends.retain(|known| known.task != task);
            route.backends.push(backend);
            routes.services.insert(route.id, Arc::new(route));
        });

        let addresses = BTreeMap::from([(network, address)]);
        let net = self.switch.attach(task, Some(ServiceId(number)), addresses);
        (address, net)
    }

    /// Runs a guest of the workspace `guests` as a task of `service`.
    pub(crate) async fn run(&self, service: &str, guest_name: &str, args: &[&str]) -> Running {
        self.run_with(service, guest_name, args, |_| {}).await
    }

    pub(crate) async fn run_with(
        &self,
        service: &str,
        guest_name: &str,
        args: &[&str],
        change: impl FnOnce(&mut RunSpec),
    ) -> Running {
        let component = load(&self.engine, guest(guest_name))
            .await
            .expect(guest_name);
        self.start(service, &component, NETWORK, args, change)
            .await
            .expect(service)
    }

    pub(crate) async fn start(
        &self,
        service: &str,
        component: &Component,
        network: NetworkId,
        args: &[&str],
        change: impl FnOnce(&mut RunSpec),
    ) -> Result<Running, EngineError> {
        self.start_slot(service, 1, component, network, args, change)
            .await
    }

    pub(crate) async fn start_slot(
        &self,
        service: &str,
        slot: u8,
        component: &Component,
        network: NetworkId,
        args: &[&str],
        change: impl FnOnce(&mut RunSpec),
    ) -> Result<Running, EngineError> {
        let (address, net) = self.attach(service, network, slot);
        let log = Log::default();
        let mut spec = RunSpec::new(net.task(), service);
        spec.log = log.sink();
        spec.args = args.iter().map(|arg| (*arg).to_owned()).collect();
        change(&mut spec);

        let task = self.engine.start(spec, component, net.clone()).await?;
        Ok(Running {
            task,
            net,
            address,
            log,
        })
    }
}

impl Running {
    pub(crate) async fn wait(&self) -> Exit {
        in_time("the task to end", self.task.wait()).await
    }
}

/// Sends one request on a new connection.
pub(crate) async fn get(net: &TaskNet, host: &str, path: &str) -> (u16, Bytes) {
    let mut client = HttpClient::connect(net, host).await;
    client.get(path).await
}

/// An HTTP connection that is kept alive.
pub(crate) struct HttpClient {
    sender: SendRequest<Full<Bytes>>,
    host: String,
}

impl HttpClient {
    pub(crate) async fn connect(net: &TaskNet, host: &str) -> HttpClient {
        let (name, port) = host.split_once(':').unwrap_or((host, "80"));
        let ip = net.resolve(name).expect(name)[0];
        let address = SocketAddr::new(ip, port.parse().unwrap());
        let connection = net.connect(None, address).await.expect(host);

        let (sender, driver) = handshake(TokioIo::new(connection)).await.unwrap();
        tokio::spawn(driver);
        HttpClient {
            sender,
            host: host.to_owned(),
        }
    }

    pub(crate) async fn send(
        &mut self,
        method: &str,
        path: &str,
        body: impl Into<Bytes>,
    ) -> http::Response<hyper::body::Incoming> {
        let request = http::Request::builder()
            .method(method)
            .uri(path)
            .header("host", &self.host)
            .body(Full::new(body.into()))
            .unwrap();
        in_time("the connection to be ready", self.sender.ready())
            .await
            .unwrap();
        in_time("a response", self.sender.send_request(request))
            .await
            .unwrap()
    }

    pub(crate) async fn get(&mut self, path: &str) -> (u16, Bytes) {
        let response = self.send("GET", path, Bytes::new()).await;
        let status = response.status().as_u16();
        let body = in_time("a body", response.into_body().collect()).await;
        (status, body.unwrap().to_bytes())
    }
}

/// Waits for a future, and panics after `TIMEOUT`. That passes more slowly on a busy machine.
pub(crate) async fn in_time<T>(what: &str, future: impl Future<Output = T>) -> T {
    let (mut future, mut deadline) = (std::pin::pin!(future), Deadline::after(TIMEOUT));
    loop {
        match tokio::time::timeout(Duration::from_secs(1), &mut future).await {
            Ok(output) => return output,
            Err(_) => assert!(!deadline.has_passed(), "waited {TIMEOUT:?} for {what}"),
        }
    }
}

/// Waits for a condition by testing it again and again, and panics after `TIMEOUT`.
pub(crate) async fn eventually(what: &str, condition: impl Fn() -> bool) {
    let mut deadline = Deadline::after(TIMEOUT);
    while !condition() {
        assert!(!deadline.has_passed(), "waited {TIMEOUT:?} for {what}");
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
}

/// Connects to the HTTP port of a task, and sends these bytes.
pub(crate) async fn send(net: &TaskNet, server: &Running, bytes: impl AsRef<[u8]>) -> Connection {
    let address = (server.address, 80).into();
    let mut connection = net.connect(None, address).await.unwrap();
    connection.write_all(bytes.as_ref()).await.unwrap();
    connection
}

/// Reads until the server closes the connection.
pub(crate) async fn rest(mut connection: Connection) -> String {
    let mut text = String::new();
    let reading = connection.read_to_string(&mut text);
    in_time("the end of the response", reading).await.unwrap();
    text
}
