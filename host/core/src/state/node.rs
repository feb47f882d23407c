//! Nodes: their rows, and the commands that add, change and remove them.
use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::command::{NodeChange, Rejection};
use crate::id::{Index, NodeId};
use crate::spec::{
    Availability, Constraint, ConstraintKey, Labels, NodeDescription, NodeStatus, Role,
};
use crate::state::Rule;
use crate::time::Timestamp;
use crate::version::ClusterVersion;

use super::{ClusterState, Row, RowKey, Writer, find, validate};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Node {
    pub id: NodeId,
    pub hostname: String,
    pub role: Role,
    pub availability: Availability,
    pub status: NodeStatus,
    /// When the status last changed.
    pub status_at: Timestamp,
    /// The address that other nodes connect to.
    pub address: SocketAddr,
    #[serde(default)]
    pub labels: Labels,
    #[serde(default)]
    pub description: NodeDescription,
    /// The public addresses of the node's interfaces.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub public_addresses: Vec<IpAddr>,
    pub created_at: Timestamp,
    pub version: Index,
    /// The last entry that changed the role, or 0 if none has.
    #[serde(default)]
    pub role_version: Index,
}

impl Node {
    /// Returns the cluster version that the program of the node supports, or `None` if the node has
    /// not reported its version yet.
    pub fn cluster_version(&self) -> Option<ClusterVersion> {
        ClusterVersion::of_program(&self.description.version)
    }

    pub fn is_ready(&self) -> bool {
        self.status == NodeStatus::Ready
    }

    /// Whether the node can get new tasks, and new copies of volumes.
    pub fn takes_work(&self) -> bool {
        self.is_ready()
            && self.availability == Availability::Active
            && self.description.disk_problem.is_none()
    }

    /// Whether the node meets all constraints.
    pub fn satisfies(&self, constraints: &[Constraint]) -> bool {
        constraints
            .iter()
            .all(|constraint| self.has_value(constraint) == constraint.equal)
    }

    /// Whether the property of the node equals the value of the constraint. The operator does not
    /// matter here.
    fn has_value(&self, constraint: &Constraint) -> bool {
        let value = constraint.value.as_str();
        match &constraint.key {
            ConstraintKey::NodeId => self.id.to_string() == value,
            ConstraintKey::Hostname => self.hostname.eq_ignore_ascii_case(value),
            ConstraintKey::Role => self.role.to_string().eq_ignore_ascii_case(value),
            ConstraintKey::Os => self.description.os.eq_ignore_ascii_case(value),
            ConstraintKey::Arch => self.description.arch.eq_ignore_ascii_case(value),
            ConstraintKey::Label(name) => self.labels.get(name).is_some_and(|own| own == value),
        }
    }
}

impl Writer<'_> {
    pub(super) fn add_node(
        &mut self,
        hostname: &str,
        role: Role,
        availability: Availability,
        address: SocketAddr,
    ) -> Result<NodeId, Rejection> {
        validate::hostname_of_node(hostname)?;
        if let Some(other) = self
            .state
            .nodes
            .values()
            .find(|node| node.address == address && node.is_ready())
        {
            return Err(Rejection::Conflict(format!(
                "address {address} is used by node {} ({}), which is ready; choose another address with --advertise-addr",
                other.hostname, other.id
            )));
        }

        let id = NodeId(self.index.0);
        let node = Node {
            id,
            hostname: hostname.to_owned(),
            role,
            availability,
            status: NodeStatus::Unknown,
            status_at: self.at,
            address,
            labels: Labels::new(),
            description: NodeDescription::default(),
            public_addresses: Vec::new(),
            created_at: self.at,
            version: self.index,
            role_version: Index(0),
        };
        self.put(Row::Node(Arc::new(node)));
        Ok(id)
    }

    pub(super) fn update_node(&mut self, id: NodeId, change: &NodeChange) -> Result<(), Rejection> {
        let node = self.state.member(id)?;
        if change.role == Some(Role::Worker)
            && node.role == Role::Manager
            && self.state.managers() == 1
        {
            return Err(Rejection::Conflict(format!(
                "node {} is the last manager; promote another one with 'minicloud node promote NODE' first",
                node.hostname
            )));
        }
        if change.role == Some(Role::Manager) {
            self.state.can_manage(&node)?;
        }
        validate::labels(&change.labels_add)?;

        let index = self.index;
        let knows_role_version = self.state.follows(Rule::RoleVersions);
        self.edit_node(id, |node| {
            node.availability = change.availability.unwrap_or(node.availability);
            let role = change.role.unwrap_or(node.role);
            if role != node.role && knows_role_version {
                node.role_version = index;
            }
            node.role = role;
            node.labels
                .retain(|name, _| !change.labels_remove.contains(name));
            node.labels.extend(change.labels_add.clone());
        });
        Ok(())
    }

    pub(super) fn describe_node(
        &mut self,
        id: NodeId,
        hostname: &str,
        address: SocketAddr,
        description: &NodeDescription,
    ) -> Result<(), Rejection> {
        validate::hostname_of_node(hostname)?;
        let node = self.state.member(id)?;
        if node.hostname == hostname && node.address == address && node.description == *description
        {
            return Ok(());
        }
        let has_new_version = node.description.version != description.version;
        self.edit_node(id, |node| {
            node.hostname = hostname.to_owned();
            node.address = address;
            node.description = description.clone();
        });
        if has_new_version {
            self.update_histories();
        }
        Ok(())
    }

    pub(super) fn set_public_addresses(
        &mut self,
        id: NodeId,
        addresses: &[IpAddr],
    ) -> Result<(), Rejection> {
        self.state.member(id)?;
        self.edit_node(id, |node| node.public_addresses = addresses.to_vec());
        Ok(())
    }

    /// Sets the status of nodes. Ignores nodes that were removed in the meantime.
    pub(super) fn set_node_status(&mut self, nodes: &BTreeMap<NodeId, NodeStatus>) {
        let at = self.at;
        for (id, status) in nodes {
            let node = self.state.nodes.get(id);
            if node.is_some_and(|node| node.status != *status) {
                self.edit_node(*id, |node| {
                    node.status = *status;
                    node.status_at = at;
                });
            }
        }
    }

    pub(super) fn remove_node(&mut self, id: NodeId, force: bool) -> Result<(), Rejection> {
        let node = self.state.member(id)?;
        let name = &node.hostname;
        if node.role == Role::Manager {
            return Err(Rejection::Conflict(format!(
                "node {name} is a manager; demote it first with 'minicloud node demote {name}'"
            )));
        }
        if node.is_ready() && !force {
            return Err(Rejection::Conflict(format!(
                "node {name} is ready; stop it first with 'minicloud leave' on that node, or use --force"
            )));
        }

        self.discard_copies_on(id);
        self.remove_lost_deletions();

        // The rows of removed volumes wait until the node has deleted the data. A removed node does
        // not report that any more.
        let leaving = self.state.volumes_to_delete(id);
        self.forget_volumes(id, &leaving);
        self.remove(RowKey::Node(id));
        Ok(())
    }
}

impl ClusterState {
    /// Returns the number of managers.
    pub fn managers(&self) -> usize {
        self.nodes
            .values()
            .filter(|node| node.role == Role::Manager)
            .count()
    }

    /// Checks that the program of the node can read the log. A node that has not reported its
    /// version yet is allowed.
    pub fn can_manage(&self, node: &Node) -> Result<(), Rejection> {
        let needed = self.cluster_version();
        if !self.follows(Rule::ManagerVersions) {
            return Ok(());
        }
        if node.cluster_version().is_none_or(|known| known >= needed) {
            return Ok(());
        }
        Err(Rejection::Conflict(format!(
            "node {} runs minicloud {}, but managers of this cluster need version {needed} or later; upgrade the node first",
            node.hostname, node.description.version
        )))
    }

    fn member(&self, id: NodeId) -> Result<Arc<Node>, Rejection> {
        let node = self.nodes.get(&id).cloned();
        node.ok_or_else(|| find::no_such("node", id))
    }
}
