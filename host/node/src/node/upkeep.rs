//! Starts the parts of a node for those who operate it: the API on the network, upgrades, checks and monitoring.
use std::sync::Arc;

use minicloud_node_network::https::Https;
use minicloud_node_network::ingress::IngressHandle;
use minicloud_node_transport::StreamKind;
use minicloud_node_transport::router::{Allow, Services};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::control::Stop;
use super::member::Member;
use super::user_port::UserPort;
use crate::addresses::CurrentAddresses;
use crate::api::{DashboardService, RemoteApi};
use crate::worker::agent::Preparer;
use crate::worker::checkup::Checks;
use crate::worker::monitor::{MonitorService, Reporter};
use crate::worker::program::{ProgramService, Programs};
use crate::worker::session::SessionHandle;

pub(super) struct Upkeep<'a> {
    pub member: &'a Member,
    pub session: &'a SessionHandle,
    pub hostname: &'a str,
    pub ingress: IngressHandle,
    pub addresses: watch::Receiver<CurrentAddresses>,
    pub dns_problem: Option<String>,
    pub reporter: Reporter,
    pub preparer: Arc<Preparer>,
    pub https: &'a Https,
    /// Cancelled to stop the node.
    pub end: &'a CancellationToken,
}

/// The parts that the API uses too.
pub(super) struct Started {
    pub remote: Arc<RemoteApi>,
    pub checks: Checks,
    pub monitor: MonitorService,
}

impl Upkeep<'_> {
    /// Returns the services with those of this module.
    pub(super) fn start(self, services: Services, stop: &Stop) -> (Services, Started) {
        let (member, remote) = (self.member, Arc::new(RemoteApi::new()));
        let (problem, user_port) = watch::channel(None);
        let port = UserPort {
            cluster: member.cluster.clone(),
            transport: member.transport.clone(),
            service: remote.clone(),
            problem,
        };
        stop.spawn_serving(port.run());

        let programs = ProgramService::new(
            Programs::of(member.dir.path()),
            member.peers.clone(),
            self.session.clone(),
            member.cluster.clone(),
            self.preparer,
            self.end.clone(),
        );
        let checks = Checks {
            hostname: self.hostname.to_owned(),
            data_dir: member.dir.path().to_owned(),
            clock: member.env.clock.clone(),
            peers: member.peers.clone(),
            session: self.session.clone(),
            ingress: self.ingress,
            addresses: self.addresses,
            user_port,
            dns_problem: self.dns_problem,
        };

        let monitor = MonitorService::new(Arc::new(self.reporter));
        self.https.set_dashboard(remote.clone().for_routes());

        let services = services
            .stream(
                StreamKind::Monitor,
                Allow::Managers,
                Arc::new(monitor.clone()),
            )
            .stream(
                StreamKind::Inspection,
                Allow::Managers,
                Arc::new(monitor.clone()),
            )
            .stream(
                StreamKind::Dashboard,
                Allow::Members,
                Arc::new(DashboardService(remote.clone())),
            )
            .stream(StreamKind::Program, Allow::Members, Arc::new(programs))
            .stream(
                StreamKind::Checkup,
                Allow::Managers,
                Arc::new(checks.clone()),
            )
            .stream(StreamKind::Api, Allow::Members, remote.clone())
            .users(remote.clone());
        (
            services,
            Started {
                remote,
                checks,
                monitor,
            },
        )
    }
}
