//! Tests which nodes may join and connect, and which errors the others get.
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::id::{ClusterId, Index, NodeId};
use minicloud_core::state::{Availability, Role};
use minicloud_node::node::member::{self, MemberError};
use minicloud_node_base::env::Env;
use minicloud_node_consensus::limits::RAFT_STREAMS_PER_PEER_MAX;
use minicloud_node_consensus::token::Secret;
use minicloud_node_transport::hello::Local;
use minicloud_node_transport::identity::{Authority, Identity, NodeKey, Subject};
use minicloud_node_transport::limits::{
    HANDSHAKES_MAX, HANDSHAKES_VALIDATED_MAX, JOIN_CONNECTIONS_MAX,
};
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::{JoinConnection, Quic, ResetKey, connect_joining_node};
use minicloud_node_transport::{CloseCode, LinkError, StreamKind, Transport};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use crate::harness::{DEADLINE, Folders, Node, loopback};

fn message(result: Result<Node, MemberError>) -> String {
    result.err().expect("the join is refused").to_string()
}

/// Returns an identity that `authority` has signed.
fn identity(authority: &Authority, node: u64, role: Role, cluster: ClusterId) -> Identity {
    let key = NodeKey::generate().unwrap();
    let subject = Subject {
        node: NodeId(node),
        role,
        cluster,
        issued: Index(0),
    };
    let certificate = authority
        .sign(&key.request_der().unwrap(), subject, Env::real().now())
        .unwrap();
    key.into_identity(certificate, authority.certificate().clone())
        .unwrap()
}

async fn authority_of(node: &Node) -> Authority {
    let state = node.cluster().read().await.unwrap();
    let settings = &state.cluster.as_ref().unwrap().settings;
    Authority::from_pem(&settings.ca_certificate, &settings.ca_key).unwrap()
}

fn transport(identity: &Identity) -> Quic {
    let socket = member::listen(loopback()).unwrap();
    let reset_key = ResetKey([0; ResetKey::BYTES]);
    Quic::new(socket, identity, &reset_key, Env::real().clock).unwrap()
}

/// Returns the client side of a node that shows this identity and claims to belong to this cluster.
fn caller(identity: &Identity, cluster: ClusterId) -> Peers {
    let transport = transport(identity);
    let local = Local::new(
        identity.certified.node,
        identity.certified.role,
        cluster,
        0,
        loopback(),
    );
    Peers::new(local, Arc::new(transport))
}

async fn refusal(peers: &Peers, address: SocketAddr) -> String {
    peers
        .open_at(address, StreamKind::Forward)
        .await
        .err()
        .expect("the connection is refused")
        .to_string()
}

#[tokio::test]
async fn a_worker_joins_with_the_token_for_workers() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let worker = Node::join(
        folders.path("worker"),
        first.token(Role::Worker).await,
        &[first.address()],
    )
    .await;

    assert_eq!(worker.member.file.role, Role::Worker);
    assert!(worker.member.cluster.get().is_none());
    let state = first.cluster().read().await.unwrap();
    let row = &state.nodes[&worker.id()];
    assert_eq!(row.role, Role::Worker);
    assert_eq!(row.hostname, "worker");
    assert_eq!(row.address, worker.address());

    let managers = first.cluster().managers().await;
    assert_eq!(managers.len(), 1);
}

#[tokio::test]
async fn nodes_can_join_through_a_follower() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let second = Node::join(
        folders.path("second"),
        first.token(Role::Manager).await,
        &[first.address()],
    )
    .await;

    let token = second.token(Role::Worker).await;
    assert_eq!(token, first.token(Role::Worker).await);
    let worker = Node::join(folders.path("worker"), token, &[second.address()]).await;

    let state = first.cluster().read().await.unwrap();
    assert!(state.nodes.contains_key(&worker.id()));
}

#[tokio::test]
async fn wrong_tokens_are_refused_with_a_reason() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let at = [first.address()];
    let old = first.token(Role::Worker).await;

    let mut wrong = old.clone();
    wrong.secret = Secret::derive("guessed", Role::Worker, 0);
    let text = message(Node::try_join(folders.path("a"), wrong, &at).await);
    assert!(text.contains("wrong or was rotated"), "{text}");

    let new = first
        .cluster()
        .rotate_join_token(Role::Worker)
        .await
        .unwrap();
    assert_ne!(new, old);
    assert_eq!(new, first.token(Role::Worker).await);

    let text = message(Node::try_join(folders.path("b"), old, &at).await);
    assert!(text.contains("wrong or was rotated"), "{text}");
    Node::join(folders.path("c"), new.clone(), &at).await;

    let mut foreign = new;
    foreign.authority = [7; 32];
    let text = message(Node::try_join(folders.path("d"), foreign, &at).await);
    assert!(text.contains("another cluster than the token"), "{text}");
    assert_eq!(
        first.cluster().state().nodes.len(),
        2,
        "only one node has joined"
    );
}

#[tokio::test]
async fn a_data_directory_belongs_to_one_node() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let token = first.token(Role::Worker).await;
    let at = [first.address()];
    let text = message(Node::try_join(folders.path("first"), token.clone(), &at).await);
    assert!(text.contains("in use by process"), "{text}");

    Node::join(folders.path("worker"), token.clone(), &at)
        .await
        .stop()
        .await;
    let text = message(Node::try_join(folders.path("worker"), token, &at).await);
    assert!(text.contains("already contains node"), "{text}");
}

#[tokio::test]
async fn a_node_without_a_certificate_reaches_only_the_join_service() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let token = first.token(Role::Worker).await;
    let connection = connect_joining_node(first.address(), token.authority, loopback().ip())
        .await
        .unwrap();

    // For a member, this would be a stream of kind `Forward`. The join service rejects it.
    let mut stream = connection.open().await.unwrap();
    stream
        .write_all(&[StreamKind::Forward as u8; 64])
        .await
        .unwrap();
    let answer = stream.read_u8().await;
    assert!(answer.is_err(), "{answer:?}");
}

#[tokio::test]
async fn a_member_needs_a_certificate_of_this_cluster() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let cluster = first.member.file.cluster;

    let (certificate, key) = Authority::create(Env::real().now()).unwrap();
    let other = Authority::from_pem(&certificate, &key).unwrap();
    // This node trusts the authority of the cluster, but another authority has signed its
    // certificate.
    let mut foreign = identity(&other, 9, Role::Manager, cluster);
    foreign.authority = authority_of(&first).await.certificate().clone();
    let text = refusal(&caller(&foreign, cluster), first.address()).await;
    assert!(!text.is_empty());

    let ours = identity(&authority_of(&first).await, 9, Role::Manager, cluster);
    let text = refusal(&caller(&ours, ClusterId(1)), first.address()).await;
    assert!(text.contains("this is cluster"), "{text}");

    let transport = transport(&ours);
    let impostor = Local::new(NodeId(1), Role::Manager, cluster, 0, loopback());
    let text = refusal(&Peers::new(impostor, Arc::new(transport)), first.address()).await;
    assert!(text.contains("certificate of node n9"), "{text}");
}

#[tokio::test]
async fn a_worker_cannot_open_streams_that_only_managers_may_open() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let worker = Node::join(
        folders.path("worker"),
        first.token(Role::Worker).await,
        &[first.address()],
    )
    .await;

    for kind in [StreamKind::Raft, StreamKind::Forward] {
        let mut stream = worker.member.peers.open(first.id(), kind).await.unwrap();
        let read = stream.read_u8().await;
        assert!(read.is_err(), "{kind:?}: {read:?}");
    }
}

#[tokio::test]
async fn a_manager_serves_a_limited_number_of_raft_streams_for_each_peer() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let token = first.token(Role::Manager).await;
    let second = Node::join(folders.path("second"), token, &[first.address()]).await;

    let open = async || {
        let opened = second.member.peers.open(first.id(), StreamKind::Raft).await;
        opened.unwrap()
    };
    let mut unanswered = Vec::new();
    for _ in 0..RAFT_STREAMS_PER_PEER_MAX {
        unanswered.push(open().await);
    }

    let mut refused = open().await;
    let read = timeout(DEADLINE, refused.read_u8()).await;
    assert!(matches!(read, Ok(Err(_))), "{read:?}");
}

#[tokio::test]
async fn a_member_renews_its_certificate_and_keeps_its_id() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let worker = Node::join(
        folders.path("worker"),
        first.token(Role::Worker).await,
        &[first.address()],
    )
    .await;

    let renewed = minicloud_node::manager::join::renew(&worker.member.peers, first.id())
        .await
        .unwrap()
        .identity;
    assert_eq!(renewed.certified.node, worker.id());

    worker.member.transport.set_identity(&renewed).unwrap();
    worker.member.dir.write_identity(&renewed).unwrap();

    let add = Command::AddNode {
        hostname: "x".into(),
        role: Role::Worker,
        availability: Availability::Active,
        address: "127.0.0.1:9".parse().unwrap(),
    };
    first.cluster().propose(add).await.unwrap();
    worker.stop().await;
    Node::open(folders.path("worker")).await;
}

#[tokio::test]
async fn connecting_to_an_unused_address_fails() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let token = first.token(Role::Worker).await;
    let nobody = member::listen(loopback()).unwrap().local_addr().unwrap();
    let connection = connect_joining_node(nobody, token.authority, loopback().ip());
    let connected = timeout(Duration::from_millis(500), connection).await;
    assert!(!matches!(connected, Ok(Ok(_))));
}

#[test]
fn a_refused_connection_shows_the_reason_of_the_peer() {
    let refused = LinkError::Refused {
        code: CloseCode::WrongCluster,
        reason: "x".into(),
    };
    assert_eq!(refused.to_string(), "x");
}

#[tokio::test]
async fn a_removed_or_demoted_node_is_refused_although_its_certificate_is_valid() {
    let folders = Folders::new();
    let first = Node::create_cluster(folders.path("first")).await;
    let worker = Node::join(
        folders.path("worker"),
        first.token(Role::Worker).await,
        &[first.address()],
    )
    .await;
    first
        .cluster()
        .propose(Command::RemoveNode {
            node: worker.id(),
            force: true,
        })
        .await
        .unwrap();
    let text = refusal(&worker.member.peers, first.address()).await;
    assert!(text.contains("was removed"), "{text}");

    let second = Node::join(
        folders.path("second"),
        first.token(Role::Manager).await,
        &[first.address()],
    )
    .await;
    first.cluster().demote(second.id()).await.unwrap();

    let mut stream = second
        .member
        .peers
        .open(first.id(), StreamKind::Forward)
        .await
        .unwrap();
    assert!(
        stream.read_u8().await.is_err(),
        "the certificate says manager, but the node is a worker"
    );
}

/// Connects to a manager without a certificate.
async fn stranger(manager: &Node) -> JoinConnection {
    let authority = manager.token(Role::Worker).await.authority;
    connect_joining_node(manager.address(), authority, loopback().ip())
        .await
        .unwrap()
}

#[tokio::test]
async fn a_node_without_a_certificate_gets_one_stream_and_a_small_request() {
    let folders = Folders::new();
    let manager = Node::create_cluster(folders.path("manager")).await;
    let stranger = stranger(&manager).await;

    let mut stream = stranger.open().await.unwrap();
    let second = timeout(Duration::from_millis(300), stranger.open()).await;
    assert!(second.is_err(), "a second stream was opened");

    // The frame claims to have 16 MiB. The manager ends the stream instead of waiting for the rest.
    let announced = (16u32 << 20).to_le_bytes();
    stream.write_all(&announced).await.unwrap();
    let mut answer = Vec::new();
    let ended = timeout(DEADLINE, stream.read_to_end(&mut answer)).await;
    assert!(ended.is_ok() && answer.is_empty(), "{answer:?}");
}

#[tokio::test]
async fn silent_connections_do_not_keep_nodes_from_joining() {
    let folders = Folders::new();
    let manager = Node::create_cluster(folders.path("manager")).await;
    let token = manager.token(Role::Worker).await;

    let mut strangers = Vec::new();
    for _ in 0..JOIN_CONNECTIONS_MAX + 10 {
        strangers.push(stranger(&manager).await);
    }

    Node::join(folders.path("worker"), token, &[manager.address()]).await;
}

#[tokio::test]
async fn a_wrong_token_is_refused_without_the_leader() {
    let folders = Folders::new();
    let leader = Node::create_cluster(folders.path("leader")).await;
    let mut token = leader.token(Role::Manager).await;
    let follower = Node::join(folders.path("follower"), token.clone(), &[leader.address()]).await;
    leader.crash().await;

    token.secret = Secret::derive("guessed", Role::Worker, 0);
    let text = message(Node::try_join(folders.path("a"), token, &[follower.address()]).await);
    assert!(text.contains("wrong or was rotated"), "{text}");
}

#[tokio::test]
async fn a_new_handshake_replaces_the_oldest_one_if_too_many_are_in_progress() {
    let folders = Folders::new();
    let authority = authority_of(&Node::create_cluster(folders.path("first")).await).await;
    let identity = identity(&authority, 9, Role::Manager, ClusterId(1));
    let (server, client) = (transport(&identity), transport(&identity));
    let address = server.local_address().unwrap();

    let mut stalled = Vec::new();
    let mut attempts = tokio::task::JoinSet::new();
    for _ in 0..=HANDSHAKES_MAX + HANDSHAKES_VALIDATED_MAX {
        let client = client.clone();
        attempts.spawn(async move { client.connect(address, None, Role::Manager).await.is_ok() });
        stalled.push(timeout(DEADLINE, server.accept()).await.unwrap().unwrap());
    }

    // The clients before this one did not have to prove their addresses.
    let oldest = stalled.swap_remove(HANDSHAKES_MAX).handshake().await;
    let error = oldest.err().expect("the handshake fails").to_string();
    assert!(error.contains("too many handshakes"), "{error}");
}
