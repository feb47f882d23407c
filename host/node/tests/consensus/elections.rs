//! A manager that is promoted again receives entries from a time in which it was the only voter.
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::id::Index;
use minicloud_core::state::Role;
use minicloud_node::node::member;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap;
use minicloud_node_consensus::bootstrap::FIRST_NODE;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_consensus::raft::Tuning;
use minicloud_node_consensus::raft::log::LogStore;
use minicloud_node_consensus::raft::promise::Promise;
use minicloud_node_transport::hello::Local;
use minicloud_node_transport::identity::Identity;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::{Quic, ResetKey};
use tokio::time::sleep;

use crate::harness::{Folders, cluster_options, loopback, wait_for};

/// Several election timeouts. A manager that may stand for election has elected itself by then.
const SEVERAL_ELECTIONS: Duration = Duration::from_secs(2);

/// Opens a log with the first entries of a cluster, in which this node is the only voter.
/// `certified` is the entry after which the node was made a manager, or `None` for the first
/// manager.
async fn open_first_entries(folder: &Path, certified: Option<Index>) -> Cluster {
    std::fs::create_dir_all(folder).unwrap();
    let env = Env::real();
    if let Some(certified) = certified {
        let log = LogStore::open(&env, folder).unwrap();
        assert_eq!(
            log.admitted(certified, Promise::default()).unwrap(),
            Some(certified)
        );
    }

    let (cluster, identity) = bootstrap::prepare(&env, &cluster_options()).unwrap();
    wait_for("the log is free", async || {
        bootstrap::write_log(&env, folder, &cluster_options(), cluster.clone()).is_ok()
    })
    .await;
    open(folder, &identity).await
}

async fn open(folder: &Path, identity: &Identity) -> Cluster {
    let env = Env::real();
    let socket = member::listen(loopback()).unwrap();
    let reset_key = ResetKey([0; ResetKey::BYTES]);
    let transport = Quic::new(socket, identity, &reset_key, env.clock.clone()).unwrap();
    let local = Local::new(FIRST_NODE, Role::Manager, identity.cluster, 0, loopback());
    let peers = Peers::new(local, Arc::new(transport));

    // A certificate that was renewed in the meantime makes no difference.
    let certified = Index(1_000);
    let (promise, tuning) = (Promise::default(), Tuning::default());
    Cluster::open(&env, folder, &peers, certified, promise, &tuning)
        .await
        .unwrap()
}

#[tokio::test]
async fn a_manager_that_was_promoted_again_does_not_elect_itself_from_old_entries() {
    let folders = Folders::new();
    let promoted = open_first_entries(&folders.path("promoted"), Some(Index(40))).await;
    let founder = open_first_entries(&folders.path("founder"), None).await;

    wait_for("the founder leads", async || {
        founder.leadership().borrow().leading
    })
    .await;
    sleep(SEVERAL_ELECTIONS).await;
    assert!(!promoted.leadership().borrow().leading);
    assert!(!promoted.votes());
}
