//! The control plane of a node: its session with the leader, the services that managers offer to
//! other nodes, and the changes of its role.
//!
//! The simulation in `tests/sim` runs the control plane without the other parts of a node.
use std::sync::Arc;
use std::time::Duration;

use minicloud_core::state::{NodeDescription, Role};
use minicloud_core::view::NodeView;
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_node_transport::StreamKind;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::{Allow, Router, Services};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tracing::warn;

use super::data_dir::MANAGERS;
use super::manager_services::ManagerServices;
use super::member::Member;
use super::role::{RoleReconciler, role_differs};
use super::view_members::{ViewMembers, disconnect_removed_nodes};
use crate::worker::session::{
    Manager, OwnDispatcher, PeersDial, Redirect, Session, SessionHandle, SessionOptions,
    SessionStatus, stored_managers,
};

/// How long a manager that was refused waits for its first view. If the view shows that the node is
/// a worker now, the refusal is not an error.
const VIEW_TIMEOUT: Duration = Duration::from_secs(5);

pub struct ControlPlane {
    member: Arc<Member>,
    session: Session,
    session_handle: SessionHandle,
    own_dispatcher: OwnDispatcher,
}

/// Stops the parts of a node, in two steps.
#[derive(Clone, Default)]
pub struct Stop {
    /// Cancelled first. Stops the API, published ports, DNS, the session with the leader, and the
    /// periodic work of the node.
    pub serving: CancellationToken,
    /// Cancelled after the leadership was transferred. Stops the parts that plan and run tasks.
    pub tasks: CancellationToken,
}

impl Stop {
    /// Runs the work in the background until `serving` is cancelled.
    pub fn spawn_serving(&self, work: impl Future<Output = ()> + Send + 'static) {
        crate::spawn(self.serving.clone().run_until_cancelled_owned(work));
    }
}

impl ControlPlane {
    pub fn new(member: Arc<Member>, hostname: String, description: NodeDescription) -> Self {
        let own_dispatcher = OwnDispatcher::default();
        let dial = PeersDial {
            peers: member.peers.clone(),
            own: own_dispatcher.clone(),
        };

        let local = member.peers.local();
        let (session, session_handle) = Session::new(SessionOptions {
            node: local.node(),
            hostname,
            address: local.address(),
            description,
            dial: Arc::new(dial),
            managers: managers(&member),
            managers_file: member.dir.path().join(MANAGERS),
            clock: member.env.clock.clone(),
            random: member.env.random.clone(),
        });
        ControlPlane {
            member,
            session,
            session_handle,
            own_dispatcher,
        }
    }

    pub fn session(&self) -> SessionHandle {
        self.session_handle.clone()
    }

    /// Accepts connections from other nodes, and starts the session with the leader. `common` are
    /// the services that every node offers.
    ///
    /// On a manager, this waits until the manager votes. If that fails for a temporary reason, the
    /// node starts anyway.
    pub async fn start(self, common: Services, stop: &Stop) -> anyhow::Result<()> {
        let member = self.member;
        let redirect = Arc::new(Redirect(self.session_handle.clone()));
        let common = common
            .stream(StreamKind::Dispatcher, Allow::Members, redirect)
            .members(Arc::new(ViewMembers(self.session_handle.view())));
        let router = Router::new(&member.peers, common.clone());
        let mut services = ManagerServices {
            common,
            services: router.services(),
            own_dispatcher: self.own_dispatcher,
            session: self.session_handle.clone(),
            stop_tasks: stop.tasks.clone(),
            end: None,
        };
        if let Some(cluster) = member.cluster.get() {
            services.start(&member, &cluster);
        }

        let removals = disconnect_removed_nodes(self.session_handle.view(), router.member_links());
        stop.spawn_serving(removals);
        crate::spawn(router.run(member.transport.clone()));
        crate::spawn(self.session.run(stop.serving.clone()));
        let epochs = store_epochs(member.clone(), self.session_handle.clone());
        stop.spawn_serving(epochs);
        enlist(&member, &self.session_handle).await?;

        let reconciler = RoleReconciler::new(member, self.session_handle, services)?;
        crate::spawn(reconciler.run(stop.serving.clone()));
        Ok(())
    }
}

/// Stores the epoch whenever it has changed, so that a worker never returns to managers of an
/// earlier epoch. See `transport::hello`.
async fn store_epochs(member: Arc<Member>, session: SessionHandle) {
    let mut status = session.status();
    loop {
        if let Err(error) = member.store_epoch() {
            warn!(%error, "cannot store the epoch of the cluster");
        }
        if status.changed().await.is_err() {
            return;
        }
    }
}

/// Returns a function that passes the addresses and roles of the other nodes in a view to `peers`.
pub fn endpoints_to(peers: Peers) -> Box<dyn Fn(&NodeView) + Send + Sync> {
    Box::new(move |view| {
        let own = peers.local().node();
        let others = view.nodes.values().filter(|node| node.id != own);
        peers.set_endpoints(others.map(|node| (node.id, node.address, node.role)));
    })
}

/// Returns the managers that this node knows before its first session. Passes the addresses that
/// have changed since the node joined to its peers.
fn managers(member: &Member) -> Vec<Manager> {
    let local = member.peers.local();
    let mut managers = Vec::new();
    if member.cluster.get().is_some() {
        managers.push(Manager {
            node: Some(local.node()),
            address: local.address(),
        });
    }

    let stored = stored_managers(&member.dir.path().join(MANAGERS));
    for &(node, at_join) in &member.file.managers {
        let later = stored.iter().find(|manager| manager.node == Some(node));
        let address = later.map_or(at_join, |manager| manager.address);
        // A manager has the addresses from its state.
        if address != at_join && member.cluster.get().is_none() {
            member.peers.learn(node, address, Role::Manager);
        }
        managers.push(Manager {
            node: Some(node),
            address,
        });
    }
    managers
}

/// Waits until this manager votes. It may not vote yet, because it has just joined, or because it
/// stopped during its promotion.
///
/// If this fails for a temporary reason, the start continues, and the reconciler tries again.
async fn enlist(member: &Member, session: &SessionHandle) -> anyhow::Result<()> {
    if member.cluster.get().is_none_or(|cluster| cluster.votes()) {
        return Ok(());
    }
    let enlisted = tokio::select! {
        enlisted = member.enlist() => enlisted,
        () = role_differs(member, session) => return Ok(()),
    };

    match enlisted {
        Ok(()) => Ok(()),
        Err(rejected @ ProposeError::Rejected(_)) => {
            // The cluster may have demoted this node in the meantime. The node then becomes a
            // worker, as soon as it has a session with the leader.
            let demoted = timeout(VIEW_TIMEOUT, role_differs(member, session)).await;
            let has_session = matches!(*session.status().borrow(), SessionStatus::Connected(_));
            if demoted.is_err() && has_session {
                return Err(
                    anyhow::Error::from(rejected).context("this node cannot become a manager")
                );
            }
            Ok(())
        }
        Err(error) => {
            warn!(%error, "this manager does not vote yet; the node starts anyway");
            Ok(())
        }
    }
}
