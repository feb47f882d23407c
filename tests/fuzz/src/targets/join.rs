//! What a stranger sends to a manager in order to join.
//!
//! In the input, `$SECRET` is the secret of the join token, and `$REQUEST` is a valid certificate
//! signing request. The manager must admit no input without the secret.
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use minicloud_core::state::{Availability, Role};
use minicloud_node::manager::join::JoinHandler;
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::member::{self, Member};
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap::ClusterOptions;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::identity::NodeKey;
use minicloud_node_transport::memory_stream;
use minicloud_node_transport::router::JoinService;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::lines;
use crate::runtime::block_on;

/// A manager delays its answer to a wrong token. The target does not wait that long.
const REFUSAL_WAIT: Duration = Duration::from_millis(2);
const ANSWER_WAIT: Duration = Duration::from_secs(20);
const ANY_PORT: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 0);

struct Manager {
    handler: JoinHandler,
    cluster: Cluster,
    secret: String,
    signing_request: String,
    _member: Arc<Member>,
    _folder: TempDir,
}

static MANAGER: LazyLock<Manager> = LazyLock::new(|| block_on(Manager::start()));

pub fn run(input: &[u8]) {
    let manager = &*MANAGER;
    let with_secret = lines::replace(input, "$SECRET", &manager.secret);
    let knows_secret = with_secret != input;
    let request = lines::replace(&with_secret, "$REQUEST", &manager.signing_request);

    let nodes_before = manager.cluster.state().nodes.len();
    let wait = if knows_secret {
        ANSWER_WAIT
    } else {
        REFUSAL_WAIT
    };
    block_on(manager.serve(&lines::to_frames(&request), wait));

    let is_admitted = manager.cluster.state().nodes.len() > nodes_before;
    assert!(knows_secret || !is_admitted, "admitted without the secret");
}

impl Manager {
    async fn start() -> Manager {
        let env = Env::real();
        let folder = tempfile::tempdir().unwrap();
        let dir = DataDir::lock(folder.path()).unwrap();
        let socket = member::listen(ANY_PORT).unwrap();
        let address = socket.local_addr().unwrap();
        let options = ClusterOptions {
            hostname: "manager".into(),
            availability: Availability::Active,
            address,
            address_pool: "10.0.0.0/8".parse().unwrap(),
        };
        member::create_cluster(&env, &dir, address, options).unwrap();

        let member = Arc::new(Member::open(&env, dir, socket).await.unwrap());
        let cluster = member.cluster.get().unwrap();
        let token = cluster.join_token(Role::Worker).await.unwrap();
        let request = NodeKey::generate().unwrap().request_der().unwrap();
        Manager {
            handler: JoinHandler::new(&env, &cluster, &member.peers, &member.seal_keys),
            cluster,
            secret: token.secret.to_hex().to_string(),
            signing_request: format!("{request:?}"),
            _member: member,
            _folder: folder,
        }
    }

    async fn serve(&self, request: &[u8], wait: Duration) {
        let (mut near, far) = memory_stream::pair();
        let sending = async {
            let _ = near.write_all(request).await;
            let _ = near.shutdown().await;
        };
        let serving = async { tokio::join!(sending, self.handler.serve(ANY_PORT, far)) };
        let _ = timeout(wait, serving).await;
    }
}
