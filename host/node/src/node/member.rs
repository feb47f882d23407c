//! A node as a member of its cluster: its identity, its connections to other nodes, and on managers
//! consensus.
//!
//! The functions are called in this order:
//!
//! 1. `listen` opens the UDP socket.
//! 2. `create_cluster` or `join` creates the node, once in its life.
//! 3. `open` opens the node at each start. It does not accept connections yet.
//! 4. `Router::run` accepts connections, for the services that `services` returns.
//! 5. `enlist` makes a new manager vote.
//!
//! When the role changes later, `request_certificate` returns a certificate with the new role, and
//! `use_certificate` stores it. A new manager then calls `start_consensus`. A new worker calls
//! `stop_consensus` before `use_certificate`.
mod renewal;
#[cfg(test)]
mod tests;

use std::net::{SocketAddr, UdpSocket};
use std::sync::Arc;

use minicloud_node_base::disk::FileError;
use minicloud_node_base::env::Env;
use minicloud_node_consensus::bootstrap::{self, ClusterOptions};
use minicloud_node_consensus::cluster::{Cluster, ClusterError, ClusterSlot, ProposeError};
use minicloud_node_consensus::raft::promise::Promise;
use minicloud_node_consensus::raft::{StoreError, Tuning, recover};
use minicloud_node_transport::hello::Local;
use minicloud_node_transport::identity::IdentityError;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::{self, Quic};
use minicloud_node_transport::router::{Allow, Services};
use minicloud_node_transport::{StreamKind, Transport};

use crate::limits::ROLE_RETRY_DELAY;
use crate::manager::buckets::BucketService;
use crate::manager::certificates::delivery::CertificateService;
use crate::manager::files::{FileHandler, FileService};
use crate::manager::join::{self, JoinError, JoinHandler, Joined, Joining};
use crate::manager::seal::{SealKeyService, SealKeys};
use crate::node::data_dir::{DataDir, DataDirError, NodeFile};
use minicloud_core::state::Role;
use parking_lot::Mutex;
use tokio::time::sleep;
use tracing::warn;

/// An open node. Call `shutdown` to stop it; dropping this value is not enough.
pub struct Member {
    pub env: Env,
    pub dir: DataDir,
    pub file: NodeFile,
    /// Held while the file of the node is changed.
    file_change: Mutex<()>,
    pub transport: Arc<dyn Transport>,
    tuning: Tuning,
    pub peers: Peers,
    /// Empty on workers.
    pub cluster: ClusterSlot,
    /// The keys that encrypt secrets. Only managers have them.
    pub seal_keys: SealKeys,
}

#[derive(Debug, thiserror::Error)]
pub enum MemberError {
    #[error(transparent)]
    DataDir(#[from] DataDirError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error("cannot listen on {address}: {error}")]
    Listen {
        address: SocketAddr,
        error: std::io::Error,
    },
    #[error(transparent)]
    Identity(#[from] IdentityError),
    #[error("this node is a worker and has no copy of the cluster state; run this on a manager")]
    NotAManager,
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Join(#[from] JoinError),
    #[error(transparent)]
    Cluster(#[from] ClusterError),
}

/// Opens the UDP socket. Port 0 means any free port, which later starts use again.
pub fn listen(address: SocketAddr) -> Result<UdpSocket, MemberError> {
    quic::bind_socket(address).map_err(|error| MemberError::Listen { address, error })
}

/// Creates a cluster. The data directory must not contain a node. `listen` is the address of the
/// socket. Its port replaces port 0 in `options.address`.
pub fn create_cluster(
    env: &Env,
    dir: &DataDir,
    listen: SocketAddr,
    mut options: ClusterOptions,
) -> Result<NodeFile, MemberError> {
    dir.must_be_empty()?;
    if options.address.port() == 0 {
        options.address.set_port(listen.port());
    }

    // An earlier attempt may have failed after it created the log.
    dir.remove_raft(&*env.disk)?;
    let (cluster, identity) = bootstrap::prepare(env, &options)?;
    let file = NodeFile {
        version: NodeFile::VERSION,
        node: identity.certified.node,
        role: Role::Manager,
        cluster: cluster.id,
        epoch: 0,
        listen,
        advertise: options.address,
        managers: Vec::new(),
        contacts: Vec::new(),
        promise: Promise::default(),
    };

    dir.write_identity(&identity)?;
    bootstrap::write_log(env, &dir.raft()?, &options, cluster)?;
    dir.write_node(&file)?;
    Ok(file)
}

/// Joins a cluster. The data directory must not contain a node. `joining.listen` is the address of
/// the socket.
pub async fn join(env: &Env, dir: &DataDir, joining: Joining) -> Result<NodeFile, MemberError> {
    dir.must_be_empty()?;
    dir.remove_raft(&*env.disk)?;
    let joined = join::join(&joining).await?;
    write_joined(dir, joined, joining.listen, joining.managers)
}

/// Writes the files of a node that has joined. `contacts` are the managers that the user named.
pub fn write_joined(
    dir: &DataDir,
    joined: Joined,
    listen: SocketAddr,
    contacts: Vec<SocketAddr>,
) -> Result<NodeFile, MemberError> {
    let file = NodeFile {
        version: NodeFile::VERSION,
        node: joined.identity.certified.node,
        role: joined.identity.certified.role,
        cluster: joined.identity.cluster,
        epoch: joined.epoch,
        listen,
        advertise: joined.address,
        managers: joined.managers,
        contacts,
        promise: Promise::default(),
    };

    dir.write_identity(&joined.identity)?;
    if let Some(key) = &joined.seal_key {
        dir.seal_keys()?.keep(key)?;
    }
    dir.write_node(&file)?;
    Ok(file)
}

/// Makes a stopped manager the only one of its cluster. The other managers must be lost for good.
pub async fn force_new_cluster(env: &Env, dir: &DataDir) -> Result<NodeFile, MemberError> {
    let file = dir.node()?;
    if dir.identity()?.certified.role != Role::Manager {
        return Err(MemberError::NotAManager);
    }
    recover::force_new_cluster(env, &dir.raft()?, file.node).await?;
    Ok(file)
}

impl Member {
    /// Opens the node in the data directory. `socket` comes from [`listen`], with the address in
    /// the file of the node.
    pub async fn open(env: &Env, dir: DataDir, socket: UdpSocket) -> Result<Member, MemberError> {
        let address = dir.node()?.listen;
        let identity = dir.identity()?;
        let reset_key = dir.reset_key(&*env.random)?;
        let transport = Quic::new(socket, &identity, &reset_key, env.clock.clone())
            .map_err(|error| MemberError::Listen { address, error })?;
        Member::open_on(env, dir, Arc::new(transport), Tuning::default()).await
    }

    /// Like [`Member::open`], but with any transport and other settings of consensus.
    pub async fn open_on(
        env: &Env,
        dir: DataDir,
        transport: Arc<dyn Transport>,
        tuning: Tuning,
    ) -> Result<Member, MemberError> {
        let file = dir.node()?;
        let identity = dir.identity()?;
        let seal_keys = dir.seal_keys()?;

        let role = identity.certified.role;
        let local = Local::new(
            identity.certified.node,
            role,
            identity.cluster,
            file.epoch,
            file.advertise,
        );
        let peers = Peers::new(local, transport.clone());
        // The node itself is included, because a manager can request a certificate from itself.
        peers.learn(identity.certified.node, file.advertise, role);
        for (node, address) in &file.managers {
            peers.learn(*node, *address, Role::Manager);
        }

        let member = Member {
            env: env.clone(),
            dir,
            file,
            file_change: Mutex::default(),
            transport,
            tuning,
            peers,
            cluster: ClusterSlot::default(),
            seal_keys,
        };

        match role {
            Role::Manager => {
                member.start_consensus().await?;
                member.renew_alone_if_untimely()?;
            }
            // The node may have stopped during its demotion.
            Role::Worker => member.remove_manager_data()?,
        }
        Ok(member)
    }

    /// Stores the epoch of the cluster if it has changed.
    pub fn store_epoch(&self) -> Result<(), MemberError> {
        let epoch = self.peers.local().epoch();
        self.change_file(|file| file.epoch = epoch)
    }

    pub(super) fn store_addresses(
        &self,
        listen: SocketAddr,
        advertise: SocketAddr,
    ) -> Result<(), MemberError> {
        self.change_file(|file| (file.listen, file.advertise) = (listen, advertise))
    }

    /// Changes the file of the node. Several Tokio tasks do this at the same time, and none of them
    /// must undo the change of another.
    fn change_file(&self, change: impl FnOnce(&mut NodeFile)) -> Result<(), MemberError> {
        let _one_at_a_time = self.file_change.lock();
        let old = self.dir.node()?;
        let mut new = old.clone();
        change(&mut new);

        if new != old {
            self.dir.write_node(&new)?;
        }
        Ok(())
    }

    pub fn role(&self) -> Role {
        self.peers.local().role()
    }

    /// Starts to take part in consensus. A new manager must call [`Member::enlist`] afterwards.
    pub async fn start_consensus(&self) -> Result<Cluster, MemberError> {
        let issued = self.dir.identity()?.certified.issued;
        let promise = self.dir.node()?.promise;
        let cluster = Cluster::open(
            &self.env,
            &self.dir.raft()?,
            &self.peers,
            issued,
            promise,
            &self.tuning,
        )
        .await?;
        self.cluster.fill(cluster.clone());
        Ok(cluster)
    }

    /// Stops taking part in consensus. The log and the state remain on disk, and may be deleted
    /// afterwards.
    pub async fn stop_consensus(&self) {
        let Some(cluster) = self.cluster.get() else {
            return;
        };
        self.cluster.empty();
        cluster.shutdown().await;

        // Without the promise, it would not be safe to delete the log.
        let promise = cluster.promise();
        while let Err(error) = self.change_file(|file| file.promise = promise) {
            warn!(%error, "cannot store the last vote of this node; trying again");
            sleep(ROLE_RETRY_DELAY).await;
        }
    }

    /// Removes the data that only managers may have: the log and the state, which contain the key
    /// of the certificate authority, and the keys that encrypt secrets.
    fn remove_manager_data(&self) -> Result<(), FileError> {
        self.dir.remove_raft(&*self.env.disk)?;
        self.seal_keys.remove_all_except(None)
    }

    /// On a manager, adds the services for consensus, joining nodes, secrets, configs and certificates.
    pub fn services(&self, services: Services) -> Services {
        let Some(cluster) = self.cluster.get() else {
            return services;
        };
        let join = JoinHandler::new(&self.env, &cluster, &self.peers, &self.seal_keys);
        let join = Arc::new(join.listening_on(self.transport.clone()));
        let seal_keys = SealKeyService::new(&self.seal_keys, &cluster);
        let files = Arc::new(FileService(FileHandler {
            cluster: cluster.clone(),
            peers: self.peers.clone(),
            keys: self.seal_keys.clone(),
        }));
        let certificates = Arc::new(CertificateService {
            cluster: cluster.clone(),
            peers: self.peers.clone(),
            keys: self.seal_keys.clone(),
        });
        let buckets = Arc::new(BucketService {
            cluster: cluster.clone(),
            peers: self.peers.clone(),
            keys: self.seal_keys.clone(),
        });

        cluster
            .serve(services)
            .stream(StreamKind::Bucket, Allow::Members, buckets)
            .stream(StreamKind::SealKey, Allow::Managers, seal_keys)
            .stream(StreamKind::File, Allow::Members, files)
            .stream(StreamKind::Certificate, Allow::Members, certificates)
            .stream(StreamKind::Join, Allow::Members, join.clone())
            .joining_nodes(join)
    }

    /// On a manager, waits until it votes. The router must be running.
    pub async fn enlist(&self) -> Result<(), ProposeError> {
        match self.cluster.get() {
            Some(cluster) => cluster.enlist(&self.file.contacts).await,
            None => Ok(()),
        }
    }

    /// Transfers the leadership, stops consensus, and closes all connections.
    pub async fn shutdown(&self) {
        if let Some(cluster) = self.cluster.get() {
            cluster.shutdown().await;
        }
        self.transport.close().await;
    }
}

/// Returns the address of a socket, with its actual port.
pub fn local_address(socket: &UdpSocket) -> Result<SocketAddr, MemberError> {
    socket.local_addr().map_err(|error| MemberError::Listen {
        address: SocketAddr::from(([0, 0, 0, 0], 0)),
        error,
    })
}
