//! The row of the cluster itself: its certificate authority, join secrets and address pool.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::UserAuthority;
use crate::automation::{Rebalancing, ScheduledBackups};
use crate::certificate::Acme;
use crate::command::{NewCluster, Rejection};
use crate::copies::VolumeDefaults;
use crate::id::{Index, NodeId};
use crate::limits;
use crate::monitoring::{MonitoringSettings, Webhook};
use crate::spec::{Egress, EgressRule, Fingerprint, HttpsSettings, NetworkSpec};
use crate::time::Timestamp;
use crate::upgrade::Upgrade;
use crate::version::ClusterVersion;

use super::{ClusterState, EGRESS, INGRESS, Node, NodeStatus, Role, Row, Writer};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Cluster {
    /// Stored as `founding`, its name in older versions.
    #[serde(rename = "founding")]
    pub settings: NewCluster,
    pub created_at: Timestamp,
    /// Each forced recovery changes this number. The upper 32 bits are a counter, and the lower 32
    /// bits are random. A manager with another epoch has a different log, so the other nodes refuse
    /// it.
    #[serde(default)]
    pub epoch: u64,
    /// The fingerprint of the key that encrypts secrets. It is `None` until the first secret or
    /// certificate is created.
    #[serde(default)]
    pub seal_key: Option<Fingerprint>,
    pub version: Index,
    /// The version whose rules `apply` follows.
    #[serde(default)]
    pub cluster_version: ClusterVersion,
    /// The default rules for services, and the certificates that all tasks trust.
    #[serde(default = "Cluster::egress_default")]
    pub egress: Arc<Egress>,
    #[serde(default)]
    pub https: HttpsSettings,
    #[serde(default)]
    pub acme: Acme,
    #[serde(default, skip_serializing_if = "VolumeDefaults::is_default")]
    pub volume_defaults: VolumeDefaults,
    /// `None` until the first user is created.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user_authority: Option<Arc<UserAuthority>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub upgrade: Option<Arc<Upgrade>>,
    #[serde(default, skip_serializing_if = "MonitoringSettings::is_default")]
    pub monitoring: Arc<MonitoringSettings>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub webhook: Option<Arc<Webhook>>,
    #[serde(default, skip_serializing_if = "Rebalancing::is_default")]
    pub rebalancing: Rebalancing,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub backups: Option<Arc<ScheduledBackups>>,
}

impl Cluster {
    pub fn egress_default() -> Arc<Egress> {
        Arc::new(Egress::of([EgressRule::Public]))
    }
}

impl Writer<'_> {
    /// Creates the cluster and its built-in networks.
    pub(super) fn create_cluster(&mut self, cluster: &NewCluster) -> Result<(), Rejection> {
        if self.state.cluster.is_some() {
            return Err(Rejection::Conflict(
                "the cluster already exists; to add this node to it, use 'minicloud join'"
                    .to_owned(),
            ));
        }

        let pool = cluster.address_pool;
        if pool != pool.trunc() || pool.prefix_len() > limits::ADDRESS_POOL_PREFIX_MAX {
            let prefix_max = limits::ADDRESS_POOL_PREFIX_MAX;
            return Err(Rejection::Invalid(format!(
                "invalid address pool '{pool}': use a network with a prefix of at most /{prefix_max}, such as 10.0.0.0/8"
            )));
        }
        if Some(cluster.ingress_network) == cluster.egress_network {
            return Err(Rejection::Invalid(
                "the networks 'ingress' and 'egress' have the same id; use two different ids"
                    .to_owned(),
            ));
        }

        let row = Cluster {
            settings: cluster.clone(),
            created_at: self.at,
            epoch: 0,
            seal_key: None,
            version: self.index,
            cluster_version: ClusterVersion::default(),
            egress: Cluster::egress_default(),
            https: HttpsSettings::default(),
            acme: Acme::default(),
            volume_defaults: VolumeDefaults::default(),
            user_authority: None,
            upgrade: None,
            monitoring: Arc::default(),
            webhook: None,
            rebalancing: Rebalancing::default(),
            backups: None,
        };
        self.put(Row::Cluster(Arc::new(row)));
        self.put_network(cluster.ingress_network, &built_in(INGRESS));
        if let Some(id) = cluster.egress_network {
            self.put_network(id, &built_in(EGRESS));
        }
        Ok(())
    }

    pub(super) fn edit_cluster(
        &mut self,
        edit: impl FnOnce(&mut Cluster),
    ) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let cluster = Arc::make_mut(&mut row);
        edit(cluster);
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }

    /// Raises the cluster version. A version that is not higher changes nothing.
    pub(super) fn raise_cluster_version(
        &mut self,
        version: ClusterVersion,
    ) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        if version > row.cluster_version {
            let before = self.state.clone();
            let cluster = Arc::make_mut(&mut row);
            cluster.cluster_version = version;
            cluster.version = self.index;
            self.put(Row::Cluster(row));
            self.migrate(&before);
        }
        Ok(())
    }

    /// Turns all other managers into workers, marks them down, and sets the epoch.
    pub(super) fn force_new_cluster(
        &mut self,
        manager: NodeId,
        epoch: u64,
    ) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let is_manager = |node: &Node| node.role == Role::Manager;
        if !self
            .state
            .nodes
            .get(&manager)
            .is_some_and(|node| is_manager(node))
        {
            return Err(Rejection::Conflict(format!(
                "node {manager} is not a manager"
            )));
        }

        let cluster = Arc::make_mut(&mut row);
        cluster.epoch = epoch;
        cluster.version = self.index;
        self.put(Row::Cluster(row));

        let managers = self.state.nodes.values().filter(|node| is_manager(node));
        let lost: Vec<NodeId> = managers
            .map(|node| node.id)
            .filter(|id| *id != manager)
            .collect();
        let at = self.at;
        for id in lost {
            self.edit_node(id, |node| {
                node.role = Role::Worker;
                node.status = NodeStatus::Down;
                node.status_at = at;
            });
        }
        Ok(())
    }

    pub(super) fn rotate_join_secret(
        &mut self,
        role: Role,
        secret_hash: &[u8; 32],
    ) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let cluster = Arc::make_mut(&mut row);
        match role {
            Role::Manager => cluster.settings.manager_secret_hash = *secret_hash,
            Role::Worker => cluster.settings.worker_secret_hash = *secret_hash,
        }
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }
}

/// The rejection of a command that needs a cluster if there is none yet.
pub(super) fn no_cluster() -> Rejection {
    Rejection::NotFound("there is no cluster yet; create one with 'minicloud init'".to_owned())
}

impl ClusterState {
    /// Returns the version whose rules `apply` follows.
    pub fn cluster_version(&self) -> ClusterVersion {
        let cluster = self.cluster.as_ref();
        cluster.map_or_else(ClusterVersion::default, |cluster| cluster.cluster_version)
    }

    /// Returns the highest cluster version that all these managers support. A manager that has not
    /// reported its version yet counts as version 0.2.
    pub fn version_supported_by(&self, managers: &[NodeId]) -> ClusterVersion {
        let mut supported = ClusterVersion::CURRENT;
        for manager in managers {
            let node = self.nodes.get(manager);
            let of_node = node.and_then(|node| node.cluster_version());
            supported = supported.min(of_node.unwrap_or_default());
        }
        supported
    }
}

fn built_in(name: &str) -> NetworkSpec {
    NetworkSpec {
        name: name.to_owned(),
        labels: Default::default(),
        subnet: None,
        internal: false,
        attachable: name == EGRESS,
    }
}
