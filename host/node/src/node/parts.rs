//! The parts of a running node: starts them in the right order, and stops them in the reverse
//! order.
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;
use minicloud_core::state::NodeDescription;
use minicloud_core::version::ClusterVersion;
use minicloud_net::Switch;
use minicloud_node_monitor::otlp::Exporter;
use minicloud_node_network::certificates::Certificates;
use minicloud_node_network::gateway::SystemGateway;
use minicloud_node_network::https::{Https, TaskClients};
use minicloud_node_network::ingress::{Ingress, IngressOptions};
use minicloud_node_network::overlay::{LargeDatagrams, Overlay, OverlayService};
use minicloud_node_transport::StreamKind;
use minicloud_node_transport::router::{Allow, Services};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use tracing::warn;

use super::address_keeper::AddressKeeper;
use super::announce::{Announcer, introduce};
use super::control::{ControlPlane, Stop};
use super::data_dir::{IMAGES, JOBS, LOGS, VOLUMES};
use super::dns_server::serve_dns;
use super::enter::Entered;
use super::options::{NodeOptions, Reopen};
use super::peers::ViewPeers;
use super::settings::Settings;
use super::upkeep::Upkeep;
use super::volumes::{RunningCopies, on_view, serve_volumes, start_copies, watch_disk};
use crate::addresses::CurrentAddresses;
use crate::api::usage::{LocalFacts, QueryService};
use crate::api::{Api, NodeApi};
use crate::manager::dispatcher::message::Process;
use crate::node::member::Member;
use crate::worker::agent::{Agent, AgentOptions, StartedJobs};
use crate::worker::certificates::CertificateKeeper;
use crate::worker::console::Consoles;
use crate::worker::files::{ClusterFiles, FileCache};
use crate::worker::images::{BlobService, ImageReconciler, Images};
use crate::worker::logs::{Logs, LogsService};
use crate::worker::monitor::{ExportedLogs, Reporter};
use crate::worker::public_addresses::report_public_addresses;
use crate::worker::session::{SessionHandle, SessionStatus};
use crate::worker::volumes::{LocalVolumes, remove_requested_volumes};

/// How long a starting node waits for a session with the leader. Afterwards, the start continues
/// without a session.
const SESSION_WAIT: Duration = Duration::from_secs(10);
/// How long the only node of a cluster waits for the current cluster version.
const CLUSTER_VERSION_WAIT: Duration = Duration::from_secs(3);
/// How long a stopping leader tries to transfer the leadership.
const LEADERSHIP_TRANSFER_WAIT: Duration = Duration::from_secs(3);
/// How long a stopping node waits for its tasks to end. Their grace periods are much shorter.
const TASKS_END_WAIT: Duration = Duration::from_secs(60);
/// How long it then waits until the other copies of its volumes have the last changes.
const COPIES_FLUSH_WAIT: Duration = Duration::from_secs(5);
/// How long it then waits for the requests that it has passed to tasks on other nodes.
const ROUTES_END_WAIT: Duration = Duration::from_secs(5);
/// How long it then waits for the API.
const API_END_WAIT: Duration = Duration::from_secs(2);

pub(super) struct Parts {
    member: Arc<Member>,
    pub session: SessionHandle,
    stop: Stop,
    agent: JoinHandle<()>,
    api: JoinHandle<()>,
    logs: Logs,
    https: Https,
    copies: RunningCopies,
    /// Requests for routes continue while the tasks stop.
    _routes: AbortOnDropHandle<()>,
}

impl Parts {
    pub(super) async fn start(
        options: NodeOptions,
        entered: Entered,
        reopen: &Reopen,
        end: &CancellationToken,
    ) -> anyhow::Result<Parts> {
        let Entered {
            member,
            settings,
            current,
        } = entered;
        let stop = Stop::default();
        let data_dir = member.dir.path().to_owned();
        let peers = member.peers.clone();
        let member = Arc::new(member);

        let description = describe(&settings, options.executor.tasks_max());
        let control = ControlPlane::new(member.clone(), settings.hostname.clone(), description);
        let session_handle = control.session();
        session_handle.identify(Process {
            place: settings.place.clone(),
            started: member.env.now(),
        });
        let (current, ingress_ip) =
            follow_addresses(&member, &session_handle, &settings, current, &stop);
        if let Some(manager) = reopen.manager {
            stop.spawn_serving(introduce(peers.clone(), session_handle.clone(), manager));
        }

        let images_peers = Arc::new(ViewPeers {
            peers: peers.clone(),
            session: session_handle.clone(),
            random: member.env.random.clone(),
        });
        let images = Images::open(&data_dir.join(IMAGES), options.bundled, images_peers)?;
        let clock = member.env.clock.clone();
        let logs = Logs::open(&data_dir.join(LOGS), clock, options.has_space)?;
        let switch = Switch::new(
            peers.local().node(),
            Arc::new(Overlay::new(Arc::new(peers.clone()))),
        )
        .with_gateway(Arc::new(SystemGateway::new(session_handle.view())));
        let certificates = Certificates::default();
        let copies = start_copies(&member, &session_handle, options.has_space);
        let volumes =
            Arc::new(LocalVolumes::new(data_dir.join(VOLUMES)).with_copies(copies.clone()));
        let consoles = Consoles::default();
        let exporter = Arc::new(Exporter::default());

        let files = ClusterFiles {
            peers: peers.clone(),
            session: session_handle.clone(),
            cluster: member.cluster.clone(),
            keys: member.seal_keys.clone(),
            held: FileCache::default(),
        };
        let (agent, running) = Agent::new(AgentOptions {
            node: peers.local().node(),
            clock: member.env.clock.clone(),
            session: session_handle.clone(),
            executor: options.executor.clone(),
            images: Arc::new(images.clone()),
            files: Arc::new(files),
            logs: Arc::new(ExportedLogs {
                logs: logs.clone(),
                exporter: exporter.clone(),
                view: session_handle.view(),
            }),
            consoles: consoles.clone(),
            volumes: volumes.clone(),
            started_jobs: StartedJobs::new(data_dir.join(JOBS)),
            switch: switch.clone(),
            on_view: on_view(&member, &copies),
        });
        stop.spawn_serving(watch_disk(&member, &session_handle, &running, &copies).run());

        let https = Https::new(peers.local().node(), switch.clone(), certificates.clone())?;
        let task_clients = Arc::new(TaskClients {
            https: https.clone(),
            peers: peers.clone(),
            view: session_handle.view(),
        });
        let routes = AbortOnDropHandle::new(crate::spawn(task_clients.clone().run()));

        let (ingress, ingress_handle) = Ingress::new(IngressOptions {
            address: settings.addresses.ingress,
            port_offset: settings.addresses.port_offset,
            https: https.clone(),
            switch: switch.clone(),
            view: session_handle.view(),
        });
        let facts = LocalFacts {
            running,
            ingress: ingress_handle,
            certificates: certificates.clone(),
            started: tokio::time::Instant::now(),
        };
        let dns = serve_dns(current.clone(), &switch, &stop.serving).await?;

        start_upkeep(
            &member,
            &session_handle,
            &images,
            &volumes,
            certificates,
            &stop,
        );
        crate::spawn(ingress.following(ingress_ip).run(stop.serving.clone()));
        let preparer = agent.preparer();
        let agent = crate::spawn(agent.run(stop.tasks.clone()));

        let overlay = OverlayService::new(switch.clone(), session_handle.view());
        let common = services(&images, &logs, &consoles, overlay, &facts);
        let common = common.stream(StreamKind::Https, Allow::Members, task_clients);
        let common = serve_volumes(common, &volumes, &copies);
        let reporter = Reporter {
            node: peers.local().node(),
            started_at: member.env.now(),
            data_dir: data_dir.clone(),
            has_space: options.has_space,
            usage: facts.process_usage(),
            view: session_handle.view(),
            switch: switch.clone(),
            running: facts.running.clone(),
            ingress: facts.ingress.clone(),
            volumes: volumes.clone(),
            exporter,
            totals: Default::default(),
            volume_sizes: Default::default(),
        };
        let upkeep = Upkeep {
            reporter,
            preparer,
            https: &https,
            member: &member,
            session: &session_handle,
            hostname: &settings.hostname,
            ingress: facts.ingress.clone(),
            addresses: current.clone(),
            dns_problem: dns.clone().err(),
            end,
        };
        let (common, started) = upkeep.start(common, &stop);
        control.start(common, &stop).await?;
        wait_for_session(&session_handle).await;
        wait_for_cluster_version(&member).await;

        let api = NodeApi {
            cluster: member.cluster.clone(),
            clock: member.env.clock.clone(),
            random: member.env.random.clone(),
            peers,
            seal_keys: member.seal_keys.clone(),
            images,
            executor: options.executor,
            logs: logs.clone(),
            consoles,
            volumes,
            switch,
            session: session_handle.clone(),
            facts,
            hostname: settings.hostname,
            addresses: current,
            dns,
            data_dir,
            remote: started.remote,
            checks: started.checks,
            monitor: started.monitor,
            metrics: settings.metrics.address(&settings.addresses),
            page: options.page,
            stop: end.clone(),
        };
        let api = Api::bind(api)
            .await
            .context("cannot start the API")?
            .spawn(stop.serving.clone());

        Ok(Parts {
            member,
            session: session_handle,
            stop,
            agent,
            api,
            logs,
            https,
            copies: RunningCopies(copies),
            _routes: routes,
        })
    }

    /// Waits until consensus fails on this node, and returns the reason.
    pub(super) async fn failed(&self) -> String {
        self.member.cluster.failed().await
    }

    /// Stops the node gracefully: it accepts no new requests, transfers the leadership, stops the
    /// tasks, and closes its connections.
    pub(super) async fn stop(self) {
        self.stop.serving.cancel();

        // The tasks can take a while to stop, and the cluster needs a working leader in the
        // meantime.
        let cluster = self.member.cluster.get();
        let led_cluster = cluster.filter(|cluster| cluster.leadership().borrow().leading);
        if let Some(cluster) = led_cluster {
            let _ = timeout(LEADERSHIP_TRANSFER_WAIT, cluster.transfer_leadership()).await;
        }

        self.stop.tasks.cancel();
        if timeout(TASKS_END_WAIT, self.agent).await.is_err() {
            warn!(
                "some tasks have not ended within {} s",
                TASKS_END_WAIT.as_secs()
            );
        }
        let _ = timeout(COPIES_FLUSH_WAIT, self.copies.0.flush()).await;
        let _ = timeout(ROUTES_END_WAIT, self.https.drained()).await;
        self.logs.flush().await;
        // It saves the graphs of the dashboard.
        let _ = timeout(API_END_WAIT, self.api).await;
        self.member.shutdown().await;
    }
}

/// Starts the loops that follow the addresses of the machine, and tell other nodes about them.
/// Returns all addresses, and that of the published ports alone.
fn follow_addresses(
    member: &Arc<Member>,
    session: &SessionHandle,
    settings: &Settings,
    current: CurrentAddresses,
    stop: &Stop,
) -> (watch::Receiver<CurrentAddresses>, watch::Receiver<IpAddr>) {
    let (ingress, ingress_ip) = watch::channel(current.addresses.ingress);
    let (sender, current) = watch::channel(current);
    let keeper = AddressKeeper {
        member: member.clone(),
        session: session.clone(),
        current: sender,
        ingress,
        seen: settings.seen.clone().unwrap_or_default(),
    };
    stop.spawn_serving(keeper.run());

    let announcer = Announcer {
        member: member.clone(),
        session: session.clone(),
        addresses: current.clone(),
    };
    stop.spawn_serving(announcer.run());
    (current, ingress_ip)
}

/// Starts the loops that keep the images, volumes, certificates and addresses of the node up to date.
fn start_upkeep(
    member: &Member,
    session: &SessionHandle,
    images: &Images,
    volumes: &Arc<LocalVolumes>,
    certificates: Certificates,
    stop: &Stop,
) {
    let reconciler = ImageReconciler {
        images: images.clone(),
        cluster: member.cluster.clone(),
        view: session.view(),
    };
    stop.spawn_serving(reconciler.run());

    let volume_removal = remove_requested_volumes(volumes.clone(), session.clone());
    stop.spawn_serving(volume_removal);

    let keeper = CertificateKeeper {
        certificates,
        view: session.view(),
        peers: member.peers.clone(),
        cluster: member.cluster.clone(),
        keys: member.seal_keys.clone(),
    };
    stop.spawn_serving(keeper.run());

    let reports = report_public_addresses(member.peers.local().node(), session.clone());
    stop.spawn_serving(reports);
}

/// The services that every node offers to other nodes.
fn services(
    images: &Images,
    logs: &Logs,
    consoles: &Consoles,
    overlay: OverlayService,
    facts: &LocalFacts,
) -> Services {
    let overlay = Arc::new(overlay);
    let large_datagrams = Arc::new(LargeDatagrams(overlay.clone()));
    let logs = Arc::new(LogsService(logs.clone()));
    let consoles = Arc::new(consoles.clone());
    let blobs = Arc::new(BlobService(images.clone()));
    let queries = Arc::new(QueryService(facts.clone()));

    Services::default()
        .stream(StreamKind::Overlay, Allow::Members, overlay.clone())
        .stream(StreamKind::Datagram, Allow::Members, large_datagrams)
        .stream(StreamKind::Logs, Allow::Managers, logs)
        .stream(StreamKind::Console, Allow::Managers, consoles)
        .stream(StreamKind::Blob, Allow::Members, blobs)
        .stream(StreamKind::Query, Allow::Managers, queries)
        .datagrams(overlay)
}

async fn wait_for_session(session: &SessionHandle) {
    let mut status = session.status();
    let connected = status.wait_for(|status| matches!(status, SessionStatus::Connected(_)));
    tokio::select! {
        _ = connected => {}
        _ = session.refused_as_copy() => {}
        () = tokio::time::sleep(SESSION_WAIT) => {
            warn!("the node has no session with the leader yet; it starts anyway");
        }
    }
}

/// Lets the only manager of a cluster raise the cluster version before it accepts requests. The first
/// requests after an upgrade would otherwise be refused.
async fn wait_for_cluster_version(member: &Member) {
    let Some(cluster) = member.cluster.get() else {
        return;
    };

    let mut changes = cluster.changes();
    let is_settled = changes.wait_for(|_| {
        let state = cluster.state();
        state.nodes.len() > 1 || state.cluster_version() >= ClusterVersion::CURRENT
    });
    let _ = timeout(CLUSTER_VERSION_WAIT, is_settled).await;
}

fn describe(settings: &Settings, tasks_max: u32) -> NodeDescription {
    let cores = std::thread::available_parallelism().map_or(1, |cores| cores.get());
    let cores = u32::try_from(cores).unwrap_or(u32::MAX);
    NodeDescription {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        os: std::env::consts::OS.to_owned(),
        arch: std::env::consts::ARCH.to_owned(),
        // If the memory is unknown, the scheduler places no task here that reserves some.
        memory_bytes: minicloud_heap::machine::memory_bytes().unwrap_or(0),
        cpu_millis: cores.saturating_mul(1_000),
        tasks_max,
        ingress: Some(settings.addresses.ingress),
        disk_problem: None,
    }
}
