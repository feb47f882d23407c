//! Runs the nodes of a cluster in this process, on ports that the system chooses.
use std::net::{SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::command::Command;
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_core::spec::VolumeSpec;
use minicloud_core::state::{Availability, ClusterState, Role};
use minicloud_node::manager::join::Joining;
use minicloud_node::node::data_dir::DataDir;
use minicloud_node::node::member::{self, Member, MemberError};
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap::ClusterOptions;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_consensus::token::Token;
use minicloud_node_transport::Transport;
use minicloud_node_transport::router::{Router, Services};
use tempfile::TempDir;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

/// The longest time that any condition of these tests may take, on a busy machine.
pub(crate) const DEADLINE: Duration = Duration::from_secs(30);

/// A running node.
pub(crate) struct Node {
    pub member: Member,
    router: JoinHandle<()>,
}

/// The folders of the nodes. They are removed at the end.
pub(crate) struct Folders(TempDir);

impl Folders {
    pub(crate) fn new() -> Folders {
        Folders(tempfile::tempdir().unwrap())
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }
}

pub(crate) fn loopback() -> SocketAddr {
    "127.0.0.1:0".parse().unwrap()
}

fn listen_address(socket: &UdpSocket) -> SocketAddr {
    socket.local_addr().unwrap()
}

pub(crate) fn cluster_options() -> ClusterOptions {
    ClusterOptions {
        hostname: "first".into(),
        availability: Availability::Active,
        address: loopback(),
        address_pool: "10.0.0.0/8".parse().unwrap(),
    }
}

impl Node {
    pub(crate) async fn create_cluster(folder: PathBuf) -> Node {
        Node::found_in(&Env::real(), folder).await
    }

    pub(crate) async fn found_in(env: &Env, folder: PathBuf) -> Node {
        let dir = DataDir::lock(&folder).unwrap();
        let socket = member::listen(loopback()).unwrap();
        member::create_cluster(env, &dir, listen_address(&socket), cluster_options()).unwrap();
        Node::run(Member::open(env, dir, socket).await.unwrap())
    }

    /// Opens a node that was stopped. Its previous process, or its previous run in this process,
    /// may not have released the files yet.
    pub(crate) async fn open(folder: PathBuf) -> Node {
        Node::open_in(&Env::real(), folder).await
    }

    pub(crate) async fn open_in(env: &Env, folder: PathBuf) -> Node {
        let end = Instant::now() + DEADLINE;
        loop {
            match Node::try_open(env, &folder).await {
                Ok(member) => return Node::run(member),
                Err(error) => assert!(Instant::now() < end, "{error}"),
            }
            sleep(Duration::from_millis(10)).await;
        }
    }

    async fn try_open(env: &Env, folder: &Path) -> Result<Member, MemberError> {
        let dir = DataDir::lock(folder)?;
        let socket = member::listen(dir.node()?.listen)?;
        Member::open(env, dir, socket).await
    }

    /// Joins a cluster. A manager also waits until it votes.
    pub(crate) async fn join(folder: PathBuf, token: Token, managers: &[SocketAddr]) -> Node {
        let node = Node::try_join(folder, token, managers).await.unwrap();
        timeout(DEADLINE, node.member.enlist())
            .await
            .unwrap()
            .unwrap();
        node
    }

    pub(crate) async fn try_join(
        folder: PathBuf,
        token: Token,
        managers: &[SocketAddr],
    ) -> Result<Node, MemberError> {
        Node::join_in(&Env::real(), folder, token, managers).await
    }

    pub(crate) async fn join_in(
        env: &Env,
        folder: PathBuf,
        token: Token,
        managers: &[SocketAddr],
    ) -> Result<Node, MemberError> {
        let dir = DataDir::lock(&folder)?;
        let socket = member::listen(loopback())?;
        let joining = Joining {
            token,
            managers: managers.to_vec(),
            hostname: folder.file_name().unwrap().to_string_lossy().into_owned(),
            availability: Availability::Active,
            listen: listen_address(&socket),
            advertise: None,
        };
        member::join(env, &dir, joining).await?;
        Ok(Node::run(Member::open(env, dir, socket).await?))
    }

    fn run(member: Member) -> Node {
        let transport: Arc<dyn Transport> = member.transport.clone();
        let router = Router::new(&member.peers, member.services(Services::default()));
        let router = tokio::spawn(router.run(transport));
        Node { member, router }
    }

    /// Requests a new certificate, uses it from now on, and returns its role.
    pub(crate) async fn renew(&self) -> Role {
        let renewed = self.member.request_certificate().await.unwrap();
        self.member.use_certificate(&renewed).unwrap()
    }

    pub(crate) fn id(&self) -> NodeId {
        self.member.file.node
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.member.file.advertise
    }

    pub(crate) fn cluster(&self) -> Cluster {
        self.member.cluster.get().unwrap()
    }

    pub(crate) async fn token(&self, role: Role) -> Token {
        self.cluster().join_token(role).await.unwrap()
    }

    pub(crate) fn leads(&self) -> bool {
        self.cluster().leadership().borrow().leading
    }

    /// Ends the node without transferring leadership.
    pub(crate) async fn crash(self) {
        self.member.transport.close().await;
        self.router.abort();
        // The services of the router are dropped when its task has ended.
        let _ = self.router.await;
    }

    pub(crate) async fn stop(self) {
        self.member.shutdown().await;
        self.router.await.unwrap();
    }
}

pub(crate) fn create_volume(number: u64) -> Command {
    let spec = VolumeSpec {
        name: format!("volume-{number}"),
        labels: Default::default(),
        node: None,
    };
    Command::CreateVolume {
        id: VolumeId(number),
        spec,
    }
}

pub(crate) fn has_volume(state: &ClusterState, number: u64) -> bool {
    state.volumes.contains_key(&VolumeId(number))
}

/// Waits for a condition. If that takes too long, the test fails and names the condition.
pub(crate) async fn wait_for(what: &str, mut condition: impl AsyncFnMut() -> bool) {
    let end = Instant::now() + DEADLINE;
    while !condition().await {
        assert!(
            Instant::now() < end,
            "not within {} s: {what}",
            DEADLINE.as_secs()
        );
        sleep(Duration::from_millis(10)).await;
    }
}

/// Waits for a leader and returns its position.
pub(crate) async fn leader(nodes: &[Node]) -> usize {
    let mut found = None;
    wait_for("a leader", async || {
        found = nodes.iter().position(Node::leads);
        found.is_some()
    })
    .await;
    found.unwrap()
}
