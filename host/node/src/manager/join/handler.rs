//! The manager's side: decides which nodes may join, and signs the certificates.
use std::io;
use std::net::{IpAddr, Ipv6Addr, SocketAddr};
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::command::{Command, Rejection};
use minicloud_core::state::{ClusterState, Role};
use minicloud_core::version::{ClusterVersion, refusal_of_old_node};
use minicloud_node_base::env::Env;
use minicloud_node_consensus::cluster::{Cluster, ProposeError};
use minicloud_node_consensus::token::{Secret, role_of};
use minicloud_node_transport::frame;
use minicloud_node_transport::identity::{Authority, IdentityError, Subject};
use minicloud_node_transport::limits::JOIN_REQUEST_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::{JoinService, StreamService};
use minicloud_node_transport::{BoxStream, Peer, Transport};
use serde::Serialize;
use tokio::io::AsyncWriteExt;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout, timeout_at};
use tracing::{debug, info, warn};

use super::probe::{Probed, send_packets};
use super::{Admission, Answer, Certificates, Denied, JoinRequest, RenewRequest};
use crate::limits::{JOIN_REQUEST_BYTES_MAX, JOIN_TIMEOUT, JOIN_TOKEN_WAIT, JOINS_MAX};
use crate::manager::seal::{SealKeys, WireKey, get_or_fetch_key};

/// Admits nodes and renews the certificates of members, on a manager.
pub struct JoinHandler {
    env: Env,
    cluster: Cluster,
    peers: Peers,
    seal_keys: SealKeys,
    /// One permit for each node that is being admitted.
    admissions: Semaphore,
    transport: Option<Arc<dyn Transport>>,
}

impl JoinHandler {
    pub fn new(env: &Env, cluster: &Cluster, peers: &Peers, seal_keys: &SealKeys) -> JoinHandler {
        JoinHandler {
            env: env.clone(),
            cluster: cluster.clone(),
            peers: peers.clone(),
            seal_keys: seal_keys.clone(),
            admissions: Semaphore::new(JOINS_MAX),
            transport: None,
        }
    }

    /// Lets probes come from the address on which this transport listens.
    pub(crate) fn listening_on(self, transport: Arc<dyn Transport>) -> JoinHandler {
        JoinHandler {
            transport: Some(transport),
            ..self
        }
    }

    async fn probe(&self, remote: SocketAddr, request: JoinRequest, nonce: u64) -> Answer<Probed> {
        self.check_token(remote, &request).await?;
        let _permit = self.admissions.acquire().await;

        let socket = self.transport.as_ref().map(|own| own.local_address());
        let listen = match socket {
            Some(Ok(address)) => address.ip(),
            _ => IpAddr::from(Ipv6Addr::UNSPECIFIED),
        };
        let seen = remote.ip().to_canonical();
        send_packets(listen, seen, &request, nonce).await;

        let statuses = self.cluster.managers().await;
        let state = self.cluster.state();
        let working = statuses.iter().filter(|own| own.voter && own.reachable);
        let rows = working.filter_map(|manager| state.nodes.get(&manager.node));
        Ok(Probed {
            seen,
            listen,
            managers: Vec::from_iter(rows.map(|node| (node.hostname.clone(), node.address))),
        })
    }

    /// Returns the key that encrypts secrets if the node is a manager. A manager that does not get
    /// the key here requests it later.
    async fn seal_key(&self, state: &ClusterState, role: Role) -> Option<WireKey> {
        if role != Role::Manager {
            return None;
        }
        match get_or_fetch_key(&self.peers, &self.seal_keys, state).await {
            Ok(key) => key.as_ref().map(WireKey::from),
            Err(error) => {
                warn!(%error, "cannot give a manager the key that encrypts secrets");
                None
            }
        }
    }

    /// Checks the token against the state of this manager, so that strangers cause no work on the
    /// leader.
    async fn check_token(&self, remote: SocketAddr, request: &JoinRequest) -> Answer<()> {
        let deadline = Instant::now() + JOIN_TOKEN_WAIT;
        let mut changes = self.cluster.changes();

        while token_role(&self.cluster.state(), request).is_none() {
            if let Ok(Ok(())) = timeout_at(deadline, changes.changed()).await {
                continue;
            }
            return Err(match self.cluster.state().cluster {
                Some(_) => wrong_token(remote),
                None => state_not_received(),
            });
        }
        Ok(())
    }

    async fn admit(&self, remote: SocketAddr, request: JoinRequest) -> Answer<Admission> {
        self.check_token(remote, &request).await?;
        let _permit = self.admissions.acquire().await;

        let state = self.cluster.read().await?;
        let settings = &state
            .cluster
            .as_ref()
            .ok_or_else(state_not_received)?
            .settings;

        // The token may have been rotated in the meantime.
        let role = token_role(&state, &request).ok_or_else(|| wrong_token(remote))?;

        let needed = state.cluster_version();
        let known = ClusterVersion::of_program(&request.version).unwrap_or_default();
        if known < ClusterVersion::PREVIOUS {
            return Err(Denied::Refused(refusal_of_old_node()));
        }
        if role == Role::Manager && known < needed {
            return Err(Denied::Refused(format!(
                "managers of this cluster need minicloud {needed} or later; upgrade this node first"
            )));
        }

        let authority = authority(&state)?;
        let address = SocketAddr::new(request.advertise.unwrap_or(remote.ip()), request.port);
        let add = Command::AddNode {
            hostname: request.hostname,
            role,
            availability: request.availability,
            address,
        };
        let added = self.cluster.propose(add).await?;
        let node = added
            .node
            .ok_or_else(|| Denied::Later("the cluster did not assign a node id".into()))?;

        let subject = Subject {
            node,
            role,
            cluster: settings.id,
            issued: added.index,
        };
        let certificate = authority.sign(&request.request, subject, self.env.now())?;
        info!(%node, %role, %address, "admitted a node");

        let managers = state
            .nodes
            .values()
            .filter(|node| node.role == Role::Manager)
            .map(|node| (node.id, node.address))
            .collect();
        let epoch = state.cluster.as_ref().map_or(0, |cluster| cluster.epoch);
        let seal_key = self.seal_key(&state, role).await;

        Ok(Admission {
            node,
            role,
            cluster: settings.id,
            epoch,
            address,
            certificate: certificate.to_vec(),
            managers,
            seal_key,
        })
    }

    async fn renew(
        &self,
        peer: Peer,
        request: RenewRequest,
    ) -> Answer<(Certificates, Option<WireKey>)> {
        // A worker certificate confirms that the node does not vote. The node may then delete its
        // log.
        let state = self.cluster.read_settled_role(peer.node).await?;
        let settings = &state
            .cluster
            .as_ref()
            .ok_or_else(state_not_received)?
            .settings;

        let row = state.nodes.get(&peer.node).ok_or_else(|| {
            Denied::Refused(format!(
                "node {} was removed from the cluster; remove its data directory and join it again",
                peer.node
            ))
        })?;

        let authority = authority(&state)?;
        let subject = Subject {
            node: peer.node,
            role: row.role,
            cluster: settings.id,
            issued: state.index,
        };
        let certificate = authority.sign(&request.request, subject, self.env.now())?;
        info!(node = %peer.node, role = %row.role, "renewed a certificate");

        let seal_key = self.seal_key(&state, row.role).await;
        Ok((
            (certificate.to_vec(), authority.certificate().to_vec()),
            seal_key,
        ))
    }
}

#[async_trait]
impl JoinService for JoinHandler {
    async fn serve(&self, remote: SocketAddr, mut stream: BoxStream) {
        let served: io::Result<()> = async {
            let reading = frame::read_at_most(&mut stream, JOIN_REQUEST_BYTES_MAX);
            let request = timeout(JOIN_REQUEST_TIMEOUT, reading).await??;
            let request: JoinRequest = request.ok_or(io::ErrorKind::UnexpectedEof)?;

            if let Some(nonce) = request.probe {
                let answer = timeout(JOIN_TIMEOUT, self.probe(remote, request, nonce)).await?;
                return timeout(JOIN_REQUEST_TIMEOUT, reply(&mut stream, answer)).await?;
            }
            let answer = timeout(JOIN_TIMEOUT, self.admit(remote, request)).await?;
            timeout(JOIN_REQUEST_TIMEOUT, reply(&mut stream, answer)).await?
        }
        .await;

        if let Err(error) = served {
            debug!(%remote, %error, "a join request failed");
        }
    }
}

#[async_trait]
impl StreamService for JoinHandler {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        let served = async {
            let reading = frame::read_at_most(&mut stream, JOIN_REQUEST_BYTES_MAX);
            let request = timeout(JOIN_REQUEST_TIMEOUT, reading).await??;
            let request = request.ok_or(io::ErrorKind::UnexpectedEof)?;
            match self.renew(peer, request).await {
                Ok((certificates, seal_key)) => {
                    frame::write(&mut stream, &Answer::Ok(certificates)).await?;
                    if let Some(key) = seal_key {
                        frame::write(&mut stream, &key).await?;
                    }
                    stream.shutdown().await
                }
                Err(denied) => reply(&mut stream, Answer::<Certificates>::Err(denied)).await,
            }
        };

        if let Err(error) = served.await {
            debug!(node = %peer.node, %error, "a certificate renewal failed");
        }
    }
}

async fn reply<T: Serialize>(stream: &mut BoxStream, answer: Answer<T>) -> io::Result<()> {
    frame::write(stream, &answer).await?;
    stream.shutdown().await
}

/// Returns the role that the token of a request gives, or `None` if the token is wrong.
fn token_role(state: &ClusterState, request: &JoinRequest) -> Option<Role> {
    let settings = &state.cluster.as_ref()?.settings;
    let secret = Secret::from_hex(&request.secret)?;
    role_of(
        &secret,
        &settings.manager_secret_hash,
        &settings.worker_secret_hash,
    )
}

fn wrong_token(remote: SocketAddr) -> Denied {
    warn!(%remote, "refused a join token");
    let reason = "the join token is wrong or was rotated; print the current one with \
                  'minicloud join-token worker' on a manager";
    Denied::Refused(reason.into())
}

fn authority(state: &ClusterState) -> Result<Authority, Denied> {
    let settings = &state
        .cluster
        .as_ref()
        .ok_or_else(state_not_received)?
        .settings;
    Authority::from_pem(&settings.ca_certificate, &settings.ca_key)
        .map_err(|error| Denied::Later(error.to_string()))
}

fn state_not_received() -> Denied {
    Denied::Later("this manager has not received the state of the cluster yet".into())
}

impl From<ProposeError> for Denied {
    fn from(error: ProposeError) -> Denied {
        match error {
            ProposeError::Rejected(rejection) => rejection.into(),
            error => Denied::Later(error.to_string()),
        }
    }
}

impl From<Rejection> for Denied {
    fn from(rejection: Rejection) -> Denied {
        Denied::Refused(rejection.to_string())
    }
}

impl From<IdentityError> for Denied {
    fn from(error: IdentityError) -> Denied {
        Denied::Refused(error.to_string())
    }
}
