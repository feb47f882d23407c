//! Tests connections to a node that has too much to do.
use std::net::UdpSocket;
use std::sync::Arc;

use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node::node::member;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap;
use minicloud_node_consensus::bootstrap::FIRST_NODE;
use minicloud_node_transport::hello::Local;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::{Quic, ResetKey};
use minicloud_node_transport::{Link, StreamKind, Transport, hello};
use tokio::task::yield_now;
use tokio::time::timeout;

use crate::harness::{DEADLINE, cluster_options, loopback};

struct Pair {
    client: Peers,
    server: Quic,
    /// A second handle for the socket of the server.
    socket: UdpSocket,
}

impl Pair {
    fn in_cluster_of(nodes: u64) -> Pair {
        let env = Env::real();
        let (_, identity) = bootstrap::prepare(&env, &cluster_options()).unwrap();
        let transport = |socket| {
            let reset_key = ResetKey([0; ResetKey::BYTES]);
            Quic::new(socket, &identity, &reset_key, env.clock.clone()).unwrap()
        };

        let socket = member::listen(loopback()).unwrap();
        let address = socket.local_addr().unwrap();
        let server = transport(socket.try_clone().unwrap());
        let local = Local::new(FIRST_NODE, Role::Manager, identity.cluster, 0, address);
        let client = Peers::new(
            local,
            Arc::new(transport(member::listen(loopback()).unwrap())),
        );
        client.set_endpoints((1..=nodes).map(|node| (NodeId(node), address, Role::Worker)));
        Pair {
            client,
            server,
            socket,
        }
    }

    /// The second caller waits for the attempt of the first.
    async fn let_callers_give_up(&self) {
        for _ in 0..2 {
            let opened = self.client.open(FIRST_NODE, StreamKind::Blob).await;
            let error = opened.err().unwrap().to_string();
            assert!(error.ends_with("no answer"), "{error}");
        }
    }

    async fn accept(&self) -> Box<dyn Link> {
        let incoming = self.server.accept().await.unwrap();
        incoming.handshake().await.unwrap()
    }

    async fn assert_next_caller_uses(&self, link: &dyn Link) {
        let (local, certified) = (self.client.local(), link.certified().unwrap());
        hello::receive(link, local, certified, Ok).await.unwrap();

        let _stream = self
            .client
            .open(FIRST_NODE, StreamKind::Blob)
            .await
            .unwrap();
        timeout(DEADLINE, link.accept()).await.unwrap().unwrap();
    }
}

#[tokio::test]
async fn a_handshake_that_the_peer_has_answered_outlasts_its_callers() {
    let pair = Pair::in_cluster_of(3);
    let (link, ()) = tokio::join!(pair.accept(), pair.let_callers_give_up());
    pair.assert_next_caller_uses(&*link).await;
}

#[tokio::test]
async fn in_a_large_cluster_a_handshake_waits_for_its_turn() {
    let pair = Pair::in_cluster_of(200);
    pair.let_callers_give_up().await;
    pair.assert_next_caller_uses(&*pair.accept().await).await;
}

#[tokio::test]
async fn a_node_reads_waiting_packets_in_one_turn() {
    let Pair {
        server: _server,
        socket,
        ..
    } = Pair::in_cluster_of(3);
    let sender = UdpSocket::bind(loopback()).unwrap();
    let address = socket.local_addr().unwrap();
    sender.send_to(&[1], address).unwrap();
    for _ in 0..200 {
        sender.send_to(&[0], address).unwrap();
    }

    let mut next = [0];
    let first_turn = async {
        while socket.peek(&mut next).is_ok() && next == [1] {
            yield_now().await;
        }
    };
    timeout(DEADLINE, first_turn).await.unwrap();
    assert!(socket.peek(&mut next).is_err(), "packets are still waiting");
}
