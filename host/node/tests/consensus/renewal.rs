//! Tests that nodes renew their certificates before these expire. The tests control the clock.
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use minicloud_core::id::{ClusterId, Index};
use minicloud_core::state::Role;
use minicloud_core::time::Timestamp;
use minicloud_node::node::member;
use minicloud_node_base::env::{Clock, Env};
use minicloud_node_transport::hello::Local;
use minicloud_node_transport::identity::{Authority, NodeKey, Subject};
use minicloud_node_transport::limits::CERTIFICATE_LIFE;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::{Quic, ResetKey};
use minicloud_node_transport::{StreamKind, frame};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use crate::harness::{Folders, Node, loopback};

/// A clock that a test advances. It starts at the time of the system clock, because a joining node
/// checks the certificate of the manager against that clock.
#[derive(Clone)]
struct TestClock(Arc<AtomicU64>);

impl TestClock {
    fn env() -> (TestClock, Env) {
        let clock = TestClock(Arc::new(AtomicU64::new(Env::real().now().0)));
        (
            clock.clone(),
            Env {
                clock: Arc::new(clock),
                ..Env::real()
            },
        )
    }

    fn pass(&self, time: Duration) {
        self.0
            .fetch_add(u64::try_from(time.as_millis()).unwrap(), Ordering::Relaxed);
    }
}

impl Clock for TestClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::Relaxed))
    }
}

/// Whether a manager serves a stream that only managers may open.
async fn is_served(peers: &Peers, manager: &Node) -> bool {
    let Ok(mut stream) = peers.open(manager.id(), StreamKind::Forward).await else {
        return false;
    };

    // Every manager answers this request. If the stream is refused, it is reset.
    let written = frame::write(&mut stream, "Managers").await;
    if written.is_err() || stream.shutdown().await.is_err() {
        return false;
    }
    stream.read_u8().await.is_ok()
}

#[tokio::test]
async fn members_renew_their_certificates_even_if_the_join_tokens_were_rotated() {
    let folders = Folders::new();
    let (clock, env) = TestClock::env();
    let first = Node::found_in(&env, folders.path("first")).await;
    let at = [first.address()];
    let second = Node::join_in(
        &env,
        folders.path("second"),
        first.token(Role::Manager).await,
        &at,
    )
    .await
    .unwrap();
    second.member.enlist().await.unwrap();
    let worker = Node::join_in(
        &env,
        folders.path("worker"),
        first.token(Role::Worker).await,
        &at,
    )
    .await
    .unwrap();

    for role in [Role::Manager, Role::Worker] {
        first.cluster().rotate_join_token(role).await.unwrap();
    }

    let nodes = [&first, &second, &worker];
    let before: Vec<_> = nodes
        .iter()
        .map(|node| node.member.dir.identity().unwrap())
        .collect();

    for node in nodes {
        assert!(
            node.member.certificate_index_and_renewal().unwrap().1
                > env.now() + CERTIFICATE_LIFE / 100 * 45
        );
    }

    clock.pass(CERTIFICATE_LIFE / 100 * 80);
    for (node, before) in nodes.into_iter().zip(&before) {
        assert!(node.member.certificate_index_and_renewal().unwrap().1 <= env.now());
        assert_eq!(node.renew().await, before.certified.role);
        let renewed = node.member.dir.identity().unwrap();
        assert_eq!(renewed.certified.node, before.certified.node);
        assert!(
            renewed.not_after > before.not_after
                && node.member.certificate_index_and_renewal().unwrap().1 > env.now()
        );
    }

    // The nodes continue to work after their first certificates have expired.
    clock.pass(CERTIFICATE_LIFE / 100 * 40);
    assert!(before.iter().all(|identity| identity.is_expired(env.now())));
    for node in nodes {
        node.member.peers.redial();
    }
    assert!(is_served(&second.member.peers, &first).await);
    assert!(is_served(&first.member.peers, &second).await);
    assert_eq!(worker.renew().await, Role::Worker);
}

#[tokio::test]
async fn nodes_that_were_off_for_a_year_can_reconnect() {
    let folders = Folders::new();
    let (clock, env) = TestClock::env();
    let first = Node::found_in(&env, folders.path("first")).await;
    let at = [first.address()];
    let second = Node::join_in(
        &env,
        folders.path("second"),
        first.token(Role::Manager).await,
        &at,
    )
    .await
    .unwrap();
    second.member.enlist().await.unwrap();
    let worker = Node::join_in(
        &env,
        folders.path("worker"),
        first.token(Role::Worker).await,
        &at,
    )
    .await
    .unwrap();

    for node in [worker, second, first] {
        node.stop().await;
    }
    clock.pass(CERTIFICATE_LIFE * 4);
    let worker = Node::open_in(&env, folders.path("worker")).await;
    assert!(worker.member.dir.identity().unwrap().is_expired(env.now()));

    let (first, second) = tokio::join!(
        Node::open_in(&env, folders.path("first")),
        Node::open_in(&env, folders.path("second"))
    );
    assert_eq!(first.cluster().read().await.unwrap().managers(), 2);
    assert!(is_served(&second.member.peers, &first).await);
    assert_eq!(worker.renew().await, Role::Worker);
    assert!(!worker.member.dir.identity().unwrap().is_expired(env.now()));
}

#[tokio::test]
async fn a_certificate_outside_its_validity_can_only_be_renewed() {
    let folders = Folders::new();
    let (clock, env) = TestClock::env();
    let first = Node::found_in(&env, folders.path("first")).await;
    let second = Node::join_in(
        &env,
        folders.path("second"),
        first.token(Role::Manager).await,
        &[first.address()],
    )
    .await
    .unwrap();
    second.member.enlist().await.unwrap();

    let state = first.cluster().read().await.unwrap();
    let settings = &state.cluster.as_ref().unwrap().settings;
    let authority = Authority::from_pem(&settings.ca_certificate, &settings.ca_key).unwrap();
    let (foreign, foreign_key) = Authority::create(env.now()).unwrap();
    let foreign = Authority::from_pem(&foreign, &foreign_key).unwrap();
    let peers = |signer: &Authority, cluster: ClusterId, now: Timestamp| {
        let subject = Subject {
            node: second.id(),
            role: Role::Manager,
            cluster,
            issued: Index(0),
        };

        let key = NodeKey::generate().unwrap();
        let signed = signer
            .sign(&key.request_der().unwrap(), subject, now)
            .unwrap();
        let identity = key
            .into_identity(signed, authority.certificate().clone())
            .unwrap();

        let transport = Quic::new(
            member::listen(loopback()).unwrap(),
            &identity,
            &ResetKey([0; ResetKey::BYTES]),
            env.clock.clone(),
        );
        let local = Local::new(second.id(), Role::Manager, cluster, 0, second.address());
        let peers = Peers::new(local, Arc::new(transport.unwrap()));
        peers.learn(first.id(), first.address(), Role::Manager);
        peers
    };

    let cluster = settings.id;
    let issued_at = env.now();
    clock.pass(CERTIFICATE_LIFE / 2);
    assert!(is_served(&peers(&authority, cluster, issued_at), &first).await);
    first.renew().await;

    clock.pass(CERTIFICATE_LIFE / 4 * 3);
    second.member.renew_alone(&state).unwrap();
    for signed_at in [issued_at, env.now() + CERTIFICATE_LIFE] {
        let member = peers(&authority, cluster, signed_at);
        assert!(!is_served(&member, &first).await);
        assert!(member.open(first.id(), StreamKind::Join).await.is_ok());

        let stranger = peers(&foreign, cluster, signed_at);
        assert!(stranger.open(first.id(), StreamKind::Join).await.is_err());
    }
}
