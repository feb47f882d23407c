//! Starts the copies of the volumes of a node, gives them each view, and stops them.
use std::fs::File;
use std::sync::Arc;

use minicloud_core::view::NodeView;
use minicloud_node_transport::StreamKind;
use minicloud_node_transport::router::{Allow, Services};
use minicloud_node_volumes::{Copies, CopiesService, LeaseService};

use super::control::endpoints_to;
use super::data_dir::VOLUMES;
use super::member::Member;
use crate::worker::agent::RunningTasks;
use crate::worker::disk_watch::DiskWatch;
use crate::worker::session::SessionHandle;
use crate::worker::volumes::work::WorkService;
use crate::worker::volumes::{LocalVolumes, NodeHost};

/// Stops the copies when it is dropped.
pub(super) struct RunningCopies(pub(super) Arc<Copies>);

impl Drop for RunningCopies {
    fn drop(&mut self) {
        self.0.stop();
    }
}

pub(super) fn start_copies(
    member: &Member,
    session: &SessionHandle,
    has_space: fn(&File) -> bool,
) -> Arc<Copies> {
    let host = Arc::new(NodeHost {
        peers: member.peers.clone(),
        session: session.clone(),
        cluster: member.cluster.clone(),
        keys: member.seal_keys.clone(),
        clock: member.env.clock.clone(),
    });
    let (node, process) = (member.peers.local().node(), member.env.random.next_u64());
    Copies::new(
        node,
        host,
        process,
        member.dir.path().join(VOLUMES),
        has_space,
    )
}

pub(super) fn watch_disk(
    member: &Member,
    session: &SessionHandle,
    running: &RunningTasks,
    copies: &Arc<Copies>,
) -> DiskWatch {
    let data_dir = member.dir.path();
    DiskWatch {
        folders: [data_dir.to_owned(), data_dir.join(VOLUMES)],
        session: session.clone(),
        running: running.clone(),
        copies: copies.clone(),
    }
}

pub(super) fn serve_volumes(
    services: Services,
    volumes: &Arc<LocalVolumes>,
    copies: &Arc<Copies>,
) -> Services {
    let work = Arc::new(WorkService(volumes.clone()));
    let leases = Arc::new(LeaseService(copies.clone()));
    let copies = Arc::new(CopiesService(copies.clone()));

    services
        .stream(StreamKind::VolumeWork, Allow::Managers, work)
        .stream(StreamKind::Copies, Allow::Members, copies)
        .stream(StreamKind::Leases, Allow::Members, leases)
}

/// What the agent calls with each view, before it starts the tasks in it.
pub(super) fn on_view(
    member: &Member,
    copies: &Arc<Copies>,
) -> Box<dyn Fn(&NodeView) + Send + Sync> {
    let (set_endpoints, copies) = (endpoints_to(member.peers.clone()), Arc::clone(copies));
    Box::new(move |view| {
        set_endpoints(view);
        copies.set_roles(view.volumes.values());
    })
}
