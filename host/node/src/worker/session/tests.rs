use async_trait::async_trait;
use minicloud_node_base::env::Env;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer};

use super::*;
use crate::limits::SESSION_REDIRECTS_MAX;

struct Unreachable;

#[async_trait]
impl Dial for Unreachable {
    async fn dial(&self, _: Manager) -> Result<BoxStream, PeerError> {
        std::future::pending().await
    }
}

fn manager(port: u16) -> Manager {
    Manager {
        node: Some(NodeId(port.into())),
        address: SocketAddr::from(([127, 0, 0, 1], port)),
    }
}

#[test]
fn redirects_to_a_lost_leader_do_not_delay_the_session_with_its_successor() {
    let (env, folder) = (Env::real(), tempfile::tempdir().unwrap());
    let (mut session, _) = Session::new(SessionOptions {
        node: NodeId(9),
        hostname: "worker".into(),
        address: manager(9).address,
        description: NodeDescription::default(),
        dial: Arc::new(Unreachable),
        managers: vec![manager(1), manager(2), manager(3)],
        managers_file: folder.path().join("managers.json"),
        clock: env.clock,
        random: env.random,
    });

    for _ in 0..SESSION_REDIRECTS_MAX {
        session.wait_after(Ended::Redirected(manager(1)));
        session.wait_after(Ended::Failed("it does not answer".into()));
    }
    let wait = session.wait_after(Ended::Redirected(manager(2)));
    assert_eq!(wait, Duration::ZERO);

    // Managers that name each other do not keep the node busy.
    let mut circle = (0..SESSION_REDIRECTS_MAX).map(|_| Ended::Redirected(manager(3)));
    assert!(circle.any(|ended| session.wait_after(ended) > Duration::ZERO));
}

/// Managers that name the manager at this port as the leader.
struct Naming(u16);

#[async_trait]
impl Dial for Naming {
    async fn dial(&self, asked: Manager) -> Result<BoxStream, PeerError> {
        assert_ne!(asked, manager(1), "the busy leader gets more work");
        let peer = Peer {
            node: NodeId(9),
            role: Role::Worker,
            address: manager(9).address,
        };
        Ok(serve_within(peer, Arc::new(Naming(self.0))))
    }
}

#[async_trait]
impl StreamService for Naming {
    async fn serve(&self, _: Peer, mut stream: BoxStream) {
        let question = frame::read(&mut stream).await.unwrap();
        assert_eq!(question, Some(ToLeader::Locate));
        let answer = ToNode::Located {
            address: None,
            leader: Some((NodeId(self.0.into()), manager(self.0).address)),
        };
        frame::write(&mut stream, &answer).await.unwrap();
    }
}

/// Returns the milliseconds for which a node waits for the first manager, and the leader that it then knows.
async fn wait_for_silent_leader(
    nodes: u64,
    managers: u16,
    dial: &dyn Dial,
) -> (u128, Option<Manager>) {
    let mut view = NodeView::default();
    for id in (0..nodes).map(NodeId) {
        let row = serde_json::json!({
            "id": id, "hostname": "node", "role": Role::Worker, "address": "127.0.0.1:1", "live": true,
            "task_addresses": {}, "public_addresses": []
        });
        view.nodes
            .insert(id, Arc::new(serde_json::from_value(row).unwrap()));
    }
    let handle = SessionHandle::detached();
    handle.show(view);

    let inquiry = Inquiry {
        dial,
        managers: &Vec::from_iter((1..=managers).map(manager)),
        leader: manager(1),
        rotation: 7,
    };
    let (reader, _leader) = tokio::io::duplex(64);
    let began = Instant::now();
    let silence = receive(&handle.shared, reader, &inquiry).await.unwrap_err();
    (began.elapsed().as_millis(), silence.successor)
}

#[tokio::test(start_paused = true)]
async fn a_node_of_a_large_cluster_waits_longer_for_a_leader_that_has_no_successor() {
    for (nodes, expected_ms) in [(20, 1_500), (45, 2_500), (1_000, 8_500)] {
        let cases: [(_, &dyn Dial); 3] = [(3, &Naming(1)), (3, &Unreachable), (1, &Naming(2))];
        for (managers, dial) in cases {
            let waited = wait_for_silent_leader(nodes, managers, dial).await;
            assert_eq!(waited, (expected_ms, None));
        }
    }

    let waited = wait_for_silent_leader(1_000, 3, &Naming(2)).await;
    assert_eq!(waited, (1_500, Some(manager(2))));
}
