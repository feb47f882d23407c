//! Creates a cluster: its certificate authority, its join secrets, and a log whose first entries
//! make this node its manager.
//!
//! The log is written in one commit before consensus starts. A crash therefore leaves either no
//! cluster or a complete one. The entries are:
//!
//! 0. the membership, which contains only this node
//! 1. the record of this node, whose id is the index of this entry
//! 2. the record of the cluster
//! 3. the current cluster version
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;

use ipnet::Ipv4Net;
use minicloud_core::command::{Command, NewCluster, Request};
use minicloud_core::id::{ClusterId, Index, NetworkId, NodeId, RANDOM_ID_END};
use minicloud_core::state::{Availability, Role};
use minicloud_core::version::ClusterVersion;
use minicloud_node_base::env::Env;
use minicloud_node_transport::identity::{Authority, Identity, IdentityError, NodeKey, Subject};
use openraft::EntryPayload;
use openraft::entry::RaftEntry;
use openraft::vote::RaftLeaderId;

use crate::raft::{self, Entry, LeaderTerm, LogId, Member, Membership, Proposal, StoreError};
use crate::token::Secret;

/// The id of the first node: the index of its record.
pub const FIRST_NODE: NodeId = NodeId(1);

/// The settings of a new cluster and its first node.
#[derive(Clone, Debug)]
pub struct ClusterOptions {
    pub hostname: String,
    pub availability: Availability,
    /// The address at which other nodes reach this node.
    pub address: SocketAddr,
    /// New networks get their subnets from this range.
    pub address_pool: Ipv4Net,
}

/// Creates the authority and the secrets of the cluster, and the identity of the first node. Writes
/// nothing to disk.
pub fn prepare(
    env: &Env,
    options: &ClusterOptions,
) -> Result<(NewCluster, Identity), IdentityError> {
    let now = env.now();
    let (ca_certificate, ca_key) = Authority::create(now)?;
    let random_id = || env.random.next_u64() % RANDOM_ID_END;
    let cluster = ClusterId(random_id());

    let authority = Authority::from_pem(&ca_certificate, &ca_key)?;
    let key = NodeKey::generate()?;
    let subject = Subject {
        node: FIRST_NODE,
        role: Role::Manager,
        cluster,
        issued: Index(FIRST_NODE.0),
    };
    let certificate = authority.sign(&key.request_der()?, subject, now)?;
    let identity = key.into_identity(certificate, authority.certificate().clone())?;

    let new = NewCluster {
        id: cluster,
        worker_secret_hash: Secret::derive(&ca_key, Role::Worker, 0).hash(),
        manager_secret_hash: Secret::derive(&ca_key, Role::Manager, 0).hash(),
        ca_certificate,
        ca_key: ca_key.to_string(),
        address_pool: options.address_pool,
        ingress_network: NetworkId(random_id()),
        egress_network: None,
    };
    Ok((new, identity))
}

/// Writes the first entries of the log in `directory`, which must not contain a log yet.
pub fn write_log(
    env: &Env,
    directory: &Path,
    options: &ClusterOptions,
    cluster: NewCluster,
) -> Result<(), StoreError> {
    raft::log::create(env, directory, &entries(env, options, cluster))
}

pub(crate) fn entries(env: &Env, options: &ClusterOptions, cluster: NewCluster) -> Vec<Entry> {
    let member = Member {
        address: options.address,
    };
    let voters = vec![BTreeSet::from([FIRST_NODE])];
    let membership = Membership::new(voters, BTreeMap::from([(FIRST_NODE, member)]))
        .expect("the only voter is in the list of nodes");

    let add_node = Command::AddNode {
        hostname: options.hostname.clone(),
        role: Role::Manager,
        availability: options.availability,
        address: options.address,
    };
    let request = |command| {
        EntryPayload::Normal(Proposal(Request {
            at: env.now(),
            key: None,
            command,
        }))
    };

    let payloads = [
        EntryPayload::Membership(membership),
        request(add_node),
        request(Command::CreateCluster(cluster)),
        request(Command::RaiseClusterVersion {
            version: ClusterVersion::CURRENT,
        }),
    ];

    let term = leader_term();
    payloads
        .into_iter()
        .zip(0..)
        .map(|(payload, index)| Entry::new(LogId::new(term, index), payload))
        .collect()
}

/// The term before the first election.
fn leader_term() -> LeaderTerm {
    openraft::impls::leader_id_std::LeaderId::new(0, FIRST_NODE).to_committed()
}
