//! Issues certificates: nodes join with a token, and members renew their certificates.
//!
//! Every manager can do this. It reads the state linearizably, so a token is invalid as soon as it
//! is rotated. The manager determines the subject, the names and the role in a certificate. The
//! record of a new node is in the log before its certificate is signed.
mod handler;
mod probe;

use std::io;
use std::net::{IpAddr, SocketAddr};

use minicloud_core::id::{ClusterId, NodeId};
use minicloud_core::state::{Availability, Role};
use minicloud_node_consensus::token::Token;
use minicloud_node_transport::frame;
use minicloud_node_transport::identity::{Identity, IdentityError, NodeKey};
use minicloud_node_transport::peers::{PeerError, Peers};
use minicloud_node_transport::quic::{JoinConnection, connect_joining_node};
use minicloud_node_transport::{LinkError, StreamKind};
use rustls::pki_types::CertificateDer;
use serde::{Deserialize, Serialize};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::limits::JOIN_TIMEOUT;
use crate::manager::seal::{SealKey, WireKey};

pub use handler::JoinHandler;
pub(crate) use probe::check_reachable;

#[derive(Serialize, Deserialize)]
struct JoinRequest {
    /// The secret of the join token.
    secret: String,
    /// A certificate signing request in DER. The manager uses only its key.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    request: Vec<u8>,
    hostname: String,
    availability: Availability,
    /// The address at which other nodes reach this node. `None` means the address that the manager
    /// sees.
    advertise: Option<IpAddr>,
    /// The port on which the node listens.
    port: u16,
    /// The version of the node's program. A node that sends none is too old.
    #[serde(default)]
    version: String,
    /// With this number, the node does not join, but asks for the packets of a probe.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    probe: Option<u64>,
}

impl JoinRequest {
    fn new(joining: &Joining, request: Vec<u8>) -> JoinRequest {
        JoinRequest {
            secret: joining.token.secret.to_hex().to_string(),
            request,
            hostname: joining.hostname.clone(),
            availability: joining.availability,
            advertise: joining.advertise,
            port: joining.listen.port(),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            probe: None,
        }
    }
}

#[derive(Serialize, Deserialize)]
struct RenewRequest {
    request: Vec<u8>,
}

/// The answer to a node that may join.
#[derive(Serialize, Deserialize)]
struct Admission {
    node: NodeId,
    role: Role,
    cluster: ClusterId,
    epoch: u64,
    address: SocketAddr,
    certificate: Vec<u8>,
    managers: Vec<(NodeId, SocketAddr)>,
    /// The key that encrypts secrets. Only managers get it, and only if the cluster has one.
    #[serde(default)]
    seal_key: Option<WireKey>,
}

type Answer<T> = Result<T, Denied>;

/// The certificates of a node and of the authority, in DER.
type Certificates = (Vec<u8>, Vec<u8>);

/// Why a node did not get a certificate.
#[derive(Clone, Debug, Serialize, Deserialize)]
enum Denied {
    /// Another attempt would be refused too.
    Refused(String),
    /// The cluster cannot decide at the moment.
    Later(String),
}

/// A node that wants to join.
#[derive(Clone, Debug)]
pub struct Joining {
    pub token: Token,
    /// The addresses of managers. They are tried in this order.
    pub managers: Vec<SocketAddr>,
    pub hostname: String,
    pub availability: Availability,
    /// The address on which the node will listen. The port must be the actual one.
    pub listen: SocketAddr,
    /// The address at which other nodes reach this node. `None` means the address that the manager
    /// sees.
    pub advertise: Option<IpAddr>,
}

/// A node that has joined. Nothing has been written to its disk yet.
pub struct Joined {
    pub identity: Identity,
    pub epoch: u64,
    /// The address at which other nodes reach this node.
    pub address: SocketAddr,
    pub managers: Vec<(NodeId, SocketAddr)>,
    pub seal_key: Option<SealKey>,
}

/// A renewed certificate.
pub struct Renewed {
    pub identity: Identity,
    /// The key that encrypts secrets. Only managers get it, and only if the cluster has one.
    pub seal_key: Option<SealKey>,
}

impl Renewed {
    pub fn role(&self) -> Role {
        self.identity.certified.role
    }
}

#[derive(Debug, thiserror::Error)]
pub enum JoinError {
    /// The user can fix the cause.
    #[error("{0}")]
    Refused(String),
    #[error("cannot join through any manager: {0}")]
    Unreachable(String),
    #[error(transparent)]
    Identity(#[from] IdentityError),
}

/// Joins the cluster of the token through the first manager that answers.
pub async fn join(joining: &Joining) -> Result<Joined, JoinError> {
    let mut failures = Vec::new();
    for manager in &joining.managers {
        match timeout(JOIN_TIMEOUT, join_at(*manager, joining)).await {
            Ok(Ok(joined)) => return Ok(joined),
            Ok(Err(JoinError::Unreachable(reason))) => {
                failures.push(format!("{manager}: {reason}"))
            }
            Ok(Err(error)) => return Err(error),
            Err(_) => failures.push(no_answer(*manager)),
        }
    }

    Err(JoinError::Unreachable(failures.join("; ")))
}

fn no_answer(manager: SocketAddr) -> String {
    format!(
        "{manager}: no answer; check that the manager runs, that UDP port {} is open, and that the MTU of the path is 1280 or more",
        manager.port()
    )
}

async fn connect(manager: SocketAddr, joining: &Joining) -> Result<JoinConnection, JoinError> {
    match connect_joining_node(manager, joining.token.authority, joining.listen.ip()).await {
        // The caller names the manager.
        Err(LinkError::Unreachable { reason, .. }) => Err(JoinError::Unreachable(reason)),
        connected => Ok(connected?),
    }
}

async fn join_at(manager: SocketAddr, joining: &Joining) -> Result<Joined, JoinError> {
    let unreachable = |error: io::Error| JoinError::Unreachable(error.to_string());
    let connection = connect(manager, joining).await?;
    let key = NodeKey::generate()?;
    let request = JoinRequest::new(joining, key.request_der()?);

    let mut stream = connection.open().await?;
    frame::write(&mut stream, &request)
        .await
        .map_err(unreachable)?;
    stream.shutdown().await.map_err(unreachable)?;
    let answer: Answer<Admission> = frame::expect(&mut stream).await.map_err(unreachable)?;
    let admission = answer?;

    let certificate = CertificateDer::from(admission.certificate);
    let identity = key.into_identity(certificate, connection.authority().clone())?;
    let seal_key = admission.seal_key.and_then(WireKey::key);

    Ok(Joined {
        identity,
        epoch: admission.epoch,
        address: admission.address,
        managers: admission.managers,
        seal_key,
    })
}

/// Requests a new certificate from a manager. The certificate contains the role that the node has
/// in the state now, and the node keeps its id. A worker gets its certificate only after it has
/// been removed from the voters.
pub async fn renew(peers: &Peers, manager: NodeId) -> Result<Renewed, JoinError> {
    match timeout(JOIN_TIMEOUT, renew_at(peers, manager)).await {
        Ok(renewed) => renewed,
        Err(_) => Err(JoinError::Unreachable(format!(
            "manager {manager} does not answer"
        ))),
    }
}

/// Requests a new certificate from the first of the other managers that answers.
pub async fn renew_at_any(peers: &Peers) -> Result<Renewed, JoinError> {
    let mut failure = JoinError::Unreachable("no manager is known".into());
    for (manager, _) in peers.managers() {
        match renew(peers, manager).await {
            Err(error @ JoinError::Unreachable(_)) => failure = error,
            result => return result,
        }
    }
    Err(failure)
}

async fn renew_at(peers: &Peers, manager: NodeId) -> Result<Renewed, JoinError> {
    let unreachable = |error: io::Error| JoinError::Unreachable(error.to_string());
    let key = NodeKey::generate()?;
    let request = RenewRequest {
        request: key.request_der()?,
    };

    let mut stream = peers.open(manager, StreamKind::Join).await?;
    frame::write(&mut stream, &request)
        .await
        .map_err(unreachable)?;
    stream.shutdown().await.map_err(unreachable)?;
    let answer: Answer<Certificates> = frame::expect(&mut stream).await.map_err(unreachable)?;
    let (certificate, authority) = answer?;
    let identity = key.into_identity(
        CertificateDer::from(certificate),
        CertificateDer::from(authority),
    )?;

    // Older managers do not send this frame.
    let seal_key = match frame::read::<WireKey>(&mut stream).await {
        Ok(Some(key)) => key.key(),
        _ => None,
    };
    Ok(Renewed { identity, seal_key })
}

impl From<Denied> for JoinError {
    fn from(denied: Denied) -> JoinError {
        match denied {
            Denied::Refused(reason) => JoinError::Refused(reason),
            Denied::Later(reason) => JoinError::Unreachable(reason),
        }
    }
}

impl From<LinkError> for JoinError {
    fn from(error: LinkError) -> JoinError {
        match error {
            LinkError::Refused { reason, .. } => JoinError::Refused(reason),
            error => JoinError::Unreachable(error.to_string()),
        }
    }
}

impl From<PeerError> for JoinError {
    fn from(error: PeerError) -> JoinError {
        match error {
            PeerError::Link(error) => error.into(),
            error => JoinError::Unreachable(error.to_string()),
        }
    }
}
