use async_trait::async_trait;
use minicloud_node_base::env::Env;
use minicloud_node_transport::BoxStream;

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

#[tokio::test(start_paused = true)]
async fn a_node_of_a_large_cluster_waits_longer_for_a_silent_leader() {
    for (nodes, expected_ms) in [(20, 1_500), (45, 2_500), (1_000, 8_500)] {
        let mut view = NodeView::default();
        for id in (0..nodes).map(NodeId) {
            let row = serde_json::json!({
                "id": id, "hostname": "node", "role": Role::Worker, "address": "127.0.0.1:1", "live": true
            });
            view.nodes
                .insert(id, Arc::new(serde_json::from_value(row).unwrap()));
        }
        let handle = SessionHandle::detached();
        handle.shared.view.send_replace(Arc::new(view));

        let (reader, _leader) = tokio::io::duplex(64);
        let began = Instant::now();
        assert!(receive(&handle.shared, reader).await.is_none());
        assert_eq!(began.elapsed().as_millis(), expected_ms);
    }
}
