//! What a client sends to an HTTP component, with WASI 0.2 and 0.3.
//!
//! The node must close the connection after the input, and the component must still answer.
use std::sync::LazyLock;

use minicloud_net::TaskNet;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::engine_node::{HTTP2, HTTP3, NETWORK, Node, Running, get, in_time};
use crate::runtime::block_on;

struct World {
    client: TaskNet,
    servers: Vec<(&'static str, Running)>,
    _node: Node,
}

static WORLD: LazyLock<World> = LazyLock::new(|| block_on(World::start()));

pub fn run(input: &[u8]) {
    let world = &*WORLD;
    for (name, server) in &world.servers {
        block_on(async {
            in_time("the end of the connection", world.send(server, input)).await;
            let (status, _) = get(&world.client, name, "/").await;
            assert_eq!(status, 200, "{name} no longer answers");
        });
    }
}

impl World {
    async fn start() -> World {
        let node = Node::new();
        let mut servers = Vec::new();
        for (name, guest) in [("p2", HTTP2), ("p3", HTTP3)] {
            // A log that the harness keeps would grow without a limit.
            let no_log = |spec: &mut minicloud_engine::RunSpec| {
                spec.log = std::sync::Arc::new(|_, _| {});
            };
            servers.push((name, node.run_with(name, guest, &[], no_log).await));
        }

        World {
            client: node.client(NETWORK),
            servers,
            _node: node,
        }
    }

    async fn send(&self, server: &Running, input: &[u8]) {
        let address = (server.address, 80).into();
        let mut connection = self.client.connect(None, address).await.unwrap();
        let _ = connection.write_all(input).await;
        let _ = connection.shutdown().await;
        let _ = connection.read_to_end(&mut Vec::new()).await;
    }
}
