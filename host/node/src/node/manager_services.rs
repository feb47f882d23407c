//! The work of a manager besides consensus: planning, if it is the leader, and serving the other
//! nodes. They start and stop together when the role of the node changes.
use std::sync::Arc;

use minicloud_core::state::Role;
use minicloud_node_consensus::cluster::Cluster;
use minicloud_node_transport::router::{Allow, Services, ServicesHandle};
use minicloud_node_transport::{Peer, StreamKind};
use tokio_util::sync::CancellationToken;

use crate::manager::certificates::{CertificateStore, Issuer};
use crate::manager::dispatcher::{Dispatcher, DispatcherOptions};
use crate::manager::leader::{Leader, LeaderOptions};
use crate::manager::liveness::LivenessHandle;
use crate::node::member::Member;
use crate::worker::session::{OwnDispatcher, SessionHandle};

pub(super) struct ManagerServices {
    /// The services that every node offers to other nodes.
    pub common: Services,
    pub services: ServicesHandle,
    pub own_dispatcher: OwnDispatcher,
    pub session: SessionHandle,
    /// Cancelled when the node stops.
    pub stop_tasks: CancellationToken,
    /// Cancelled when this manager becomes a worker. `None` if the node is not a manager.
    pub end: Option<CancellationToken>,
}

impl ManagerServices {
    pub(super) fn start(&mut self, member: &Member, cluster: &Cluster) {
        let end = self.stop_tasks.child_token();
        let liveness = LivenessHandle::new();
        let replicated = Arc::new(cluster.clone());

        let leader = Leader::new(LeaderOptions {
            replicated: replicated.clone(),
            liveness: liveness.clone(),
            clock: member.env.clock.clone(),
            random: member.env.random.clone(),
        });
        crate::spawn(leader.with_peers(member.peers.clone()).run(end.clone()));

        let options = DispatcherOptions {
            replicated,
            liveness,
            clock: member.env.clock.clone(),
        };
        let dispatcher = Dispatcher::with_standing(options, self.session.standing().clone());
        crate::spawn(dispatcher.clone().run(end.clone()));

        let seal_keys = member.seal_keys.clone();
        crate::spawn(seal_keys.follow(member.peers.clone(), cluster.clone(), end.clone()));

        let store = CertificateStore {
            cluster: cluster.clone(),
            peers: member.peers.clone(),
            keys: member.seal_keys.clone(),
            clock: member.env.clock.clone(),
            random: member.env.random.clone(),
        };
        let issuer = Issuer::new(store, self.session.acknowledged());
        crate::spawn(end.clone().run_until_cancelled_owned(issuer.run()));

        let upgrades = crate::manager::upgrade::drive(cluster.clone(), member.peers.clone());
        crate::spawn(end.clone().run_until_cancelled_owned(upgrades));
        let standby = crate::manager::standby::run(cluster.clone(), member.peers.clone());
        crate::spawn(end.clone().run_until_cancelled_owned(standby));

        // The session of this node reaches the dispatcher without a network connection.
        let local = member.peers.local();
        let own_node = Peer {
            node: local.node(),
            role: Role::Manager,
            address: local.address(),
        };
        self.own_dispatcher.fill(own_node, dispatcher.clone());

        let services = member.services(self.common.clone());
        self.services
            .replace(services.stream(StreamKind::Dispatcher, Allow::Members, dispatcher));
        self.end = Some(end);
    }

    pub(super) fn stop(&mut self) {
        self.services.replace(self.common.clone());
        self.own_dispatcher.empty();
        if let Some(end) = self.end.take() {
            end.cancel();
        }
    }
}
