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
use tokio::time::timeout;
use tracing::warn;

use super::data_dir::DataDir;
use super::member;
use super::settings::Settings;
use crate::addresses::Addresses;
use crate::env::Env;
use crate::limits::{ORIGINAL_TIMEOUT, QUERY_TIMEOUT};
use crate::manager::dispatcher::message::{ToLeader, ToNode};
use crate::transport::hello::Local;
use crate::transport::peers::Peers;
use crate::transport::quic::Quic;
use crate::transport::{BoxStream, StreamKind, Transport, frame};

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
        warn!(%error, "cannot record that this node is a copy");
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

    let opening = peers.open_once(file.node, old, Role::Manager, StreamKind::Dispatcher);
    let answered = match timeout(ORIGINAL_TIMEOUT, opening).await {
        Ok(Ok((stream, _))) => {
            admit_to_be_a_copy(stream).await;
            true
        }
        _ => false,
    };
    tokio::spawn(async move { transport.close().await });
    Ok(answered)
}

/// Whether another process with the identity of this running manager answers at `address`.
pub(super) async fn has_twin(peers: &Peers, address: SocketAddr) -> bool {
    let local = peers.local();
    let before = local.address();
    let opening = peers.open_once(local.node(), address, Role::Manager, StreamKind::Dispatcher);
    match opening.await {
        // This process itself can answer at several addresses.
        Ok((stream, peer)) if ![before, local.address()].contains(&peer.address) => {
            admit_to_be_a_copy(stream).await;
            true
        }
        _ => false,
    }
}

/// Lets the original report this copy in its events.
async fn admit_to_be_a_copy(mut stream: BoxStream) {
    let asking = frame::ask::<ToNode>(&mut stream, &ToLeader::CopyGivesUp);
    let _ = timeout(QUERY_TIMEOUT, asking).await;
}
