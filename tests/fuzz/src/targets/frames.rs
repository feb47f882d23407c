//! What a worker sends to a manager that runs tasks.
//!
//! The first byte of the input is the kind of the stream, counted from the letter `a`. See `lines`
//! for the rest. The manager must still answer its API afterwards.
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use minicloud_client::Client;
use minicloud_core::id::NodeId;
use minicloud_core::state::{Availability, Role};
use minicloud_node::manager::join::Joining;
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::member::{self, Member};
use minicloud_node::node::{Addresses, DnsListen, Node, NodeOptions, Reopen, Start};
use minicloud_node::worker::images::{BundledImage, digest_of};
use minicloud_node_base::env::Env;
use minicloud_node_transport::StreamKind;
use serde_json::json;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::engine_node::in_time;
use crate::lines;
use crate::runtime::block_on;

#[path = "../../../../host/node/tests/api/executor.rs"]
mod executor;

/// How long the manager can work on an input. Some streams stay open until a timeout.
const ANSWER_WAIT: Duration = Duration::from_millis(20);
const COMPONENT: &[u8] = b"\0asm\x0d\0\x01\0";
const ANY_PORT: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

struct World {
    client: Client,
    manager: NodeId,
    /// A node that has joined, but sends nothing by itself.
    worker: Member,
    _folder: TempDir,
}

static WORLD: LazyLock<World> = LazyLock::new(|| block_on(World::start()));

pub fn run(input: &[u8]) {
    let Some((letter, rest)) = input.split_first() else {
        return;
    };
    let number = usize::from(letter.wrapping_sub(b'a'));
    let kind = StreamKind::ALL[number % StreamKind::ALL.len()];

    let world = &*WORLD;
    block_on(async {
        world.send(kind, &lines::to_frames(rest)).await;
        in_time("the API", world.client.nodes()).await.unwrap();
    });
}

impl World {
    async fn start() -> World {
        let folder = tempfile::tempdir().unwrap();
        let client = start_manager(&folder).await;
        let worker = join_worker(&folder, &client).await;

        let network = json!({"name": "net", "attachable": true});
        let network = serde_json::from_value(network).unwrap();
        client.create_network(&network).await.unwrap();
        let service = json!({"name": "echo", "image": "echo", "networks": ["net"], "replicas": 4});
        let service = serde_json::from_value(service).unwrap();
        client.create_service(&service).await.unwrap();

        World {
            client,
            manager: worker.file.managers[0].0,
            worker,
            _folder: folder,
        }
    }

    async fn send(&self, kind: StreamKind, bytes: &[u8]) {
        let opened = in_time("a stream", self.worker.peers.open(self.manager, kind)).await;
        let mut stream = opened.unwrap();
        let _ = stream.write_all(bytes).await;
        let _ = stream.shutdown().await;
        let _ = timeout(ANSWER_WAIT, stream.read_to_end(&mut Vec::new())).await;
    }
}

async fn start_manager(folder: &TempDir) -> Client {
    let data_dir = folder.path().join("manager");
    let image = BundledImage {
        name: "echo",
        defaults: Default::default(),
        digest: digest_of(COMPONENT),
        size_bytes: COMPONENT.len() as u64,
        component: Arc::new(|| COMPONENT.to_vec()),
    };
    let options = NodeOptions {
        data_dir: data_dir.clone(),
        executor: Arc::new(executor::EchoExecutor),
        bundled: vec![image],
        page: &[],
        has_space: |_| true,
    };
    let start = Start::CreateCluster {
        addresses: Addresses {
            listen: ANY_PORT,
            advertise: ANY_PORT,
            ingress: ANY_PORT.ip(),
            dns: DnsListen::Off,
            port_offset: 0,
        },
        availability: Availability::Active,
        address_pool: "10.0.0.0/8".parse().unwrap(),
        hostname: Some("manager".into()),
    };

    let node = Node::start(options, start, Reopen::default())
        .await
        .unwrap();
    tokio::spawn(node.run(Box::pin(std::future::pending())));
    Client::connect_data_dir(&data_dir).await.unwrap()
}

async fn join_worker(folder: &TempDir, manager: &Client) -> Member {
    let env = Env::real();
    let dir = DataDir::lock(&folder.path().join("worker")).unwrap();
    let socket = member::listen(ANY_PORT).unwrap();
    let token = manager.join_token(Role::Worker).await.unwrap();
    let joining = Joining {
        token: token.token.parse().unwrap(),
        managers: vec![token.address],
        hostname: "worker".into(),
        availability: Availability::Active,
        listen: socket.local_addr().unwrap(),
        advertise: None,
    };

    member::join(&env, &dir, joining).await.unwrap();
    Member::open(&env, dir, socket).await.unwrap()
}
