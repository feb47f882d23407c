//! What a node does about copies of its data directory: it asks whether it is one, and then stays
//! stopped.
//!
//! The leader refuses the session of a copy; see `manager::dispatcher`. That is not enough for a
//! manager, which votes before it has a session, and may be the leader of its own copy of the
//! cluster. A manager therefore looks for its original itself, at the address that it has left.
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::Path;
use std::sync::Arc;

use minicloud_core::state::Role;
use minicloud_node_base::env::Env;
use minicloud_node_transport::hello::Local;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::Quic;
use minicloud_node_transport::{BoxStream, StreamKind, Transport, frame};
use tokio::time::timeout;
use tracing::warn;

use super::data_dir::DataDir;
use super::member;
use super::settings::Settings;
use crate::addresses::Addresses;
use crate::limits::ORIGINAL_TIMEOUT;
use crate::manager::dispatcher::message::{ToLeader, ToNode};

/// Returns the error of a node whose original runs at `original`. `program` is the beginning of the
/// commands in it.
pub fn explain_copy(original: SocketAddr, program: &str) -> String {
    format!(
        "this data directory is a copy of a node that already runs at {original}, so it was refused; to add this machine as a new node, run '{program} leave' and join again; to move the node here, stop the other one for good and run '{program} start --force'"
    )
}

/// Records that this node is a copy, and returns the error for the user.
pub(super) fn give_up(folder: &Path, original: SocketAddr) -> anyhow::Error {
    if let Err(error) = Settings::change(folder, |settings| settings.copy_of = Some(original)) {
        warn!(error = %format_args!("{error:#}"), "cannot record that this node is a copy");
    }
    anyhow::anyhow!(explain_copy(original, "minicloud"))
}

/// Whether a process with the identity of this stopped manager answers at `old`. Waits at most
/// [`ORIGINAL_TIMEOUT`] for it. `new` contains the addresses with which the manager starts.
pub(super) async fn has_original(
    env: &Env,
    dir: &DataDir,
    old: SocketAddr,
    new: Addresses,
) -> anyhow::Result<bool> {
    let source: IpAddr = match old {
        _ if new.listen.is_ipv4() == old.is_ipv4() => new.listen.ip(),
        SocketAddr::V4(_) => Ipv4Addr::UNSPECIFIED.into(),
        SocketAddr::V6(_) => Ipv6Addr::UNSPECIFIED.into(),
    };
    // Without such a socket, this machine cannot reach the address.
    let Ok(socket) = member::listen(SocketAddr::new(source, 0)) else {
        return Ok(false);
    };

    let (file, identity) = (dir.node()?, dir.identity()?);
    let reset_key = dir.reset_key(&*env.random)?;
    let transport = Arc::new(Quic::new(socket, &identity, &reset_key, env.clock.clone())?);
    let role = identity.certified.role;
    let local = Local::new(file.node, role, file.cluster, file.epoch, new.advertise);
    let peers = Peers::new(local, transport.clone());

    let answered = match timeout(ORIGINAL_TIMEOUT, Twin::find(&peers, old)).await {
        Ok(Some(twin)) => twin.accepts_to_continue().await,
        _ => false,
    };
    crate::spawn(async move { transport.close().await });
    Ok(answered)
}

/// Another process with the identity of this manager.
pub(super) struct Twin<'a> {
    peers: &'a Peers,
    address: SocketAddr,
    /// The address that the process advertises.
    pub advertised: SocketAddr,
    stream: BoxStream,
}

impl<'a> Twin<'a> {
    /// Connects to `address`. If this process runs already, it can be the one that answers there.
    pub(super) async fn find(peers: &'a Peers, address: SocketAddr) -> Option<Twin<'a>> {
        let node = peers.local().node();
        let opening = peers.open_once(node, address, Role::Manager, StreamKind::Dispatcher);
        let (stream, peer) = opening.await.ok()?;
        Some(Twin {
            peers,
            address,
            advertised: peer.address,
            stream,
        })
    }

    /// Offers that this process stops. If the twin accepts, it reports the copy in its events.
    pub(super) async fn accepts_to_continue(mut self) -> bool {
        let asking = frame::ask(&mut self.stream, &ToLeader::CopyGivesUp);
        match timeout(QUERY_TIMEOUT, asking).await {
            Ok(Ok(answer)) => return matches!(answer, ToNode::Heard),
            Ok(Err(_)) => {}
            Err(_) => return false,
        }

        // The stream has broken. The twin may have stopped just now.
        let again = timeout(ORIGINAL_TIMEOUT, Twin::find(self.peers, self.address));
        matches!(again.await, Ok(Some(_)))
    }
}
