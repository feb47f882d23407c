//! The session of a node with the leader. The node sends heartbeats and the statuses of its tasks,
//! and receives its view.
//!
//! Every node has a session, managers too. The node finds the leader through any manager, and tries
//! again until it succeeds. Without a session, the last view stays in use, and statuses wait. Only
//! a node that was removed from the cluster gives up its view.
//!
//! The session makes no decisions about tasks. `agent` does, and uses [`SessionHandle`].
//! `dispatcher` is the other end of the session.
//!
//! ```text
//! let (session, handle) = Session::new(options);
//! tokio::spawn(session.run(shutdown));
//! ```
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use minicloud_core::id::{Index, NodeId, TaskId, VolumeId};
use minicloud_core::limits::HEARTBEAT_INTERVAL;
use minicloud_core::state::{NodeDescription, Role};
use minicloud_core::task::TaskStatus;
use minicloud_core::time::Timestamp;
use minicloud_core::view::{AssignedTask, NodeView};
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info, warn};

use crate::backoff::{Backoff, jittered};
use crate::env::{Clock, Random};
use crate::limits::{
    SESSION_CONNECT_TIMEOUT, SESSION_IDLE_TIMEOUT, SESSION_RETRY_DELAY_FIRST,
    SESSION_RETRY_DELAY_MAX,
};
use crate::manager::dispatcher::message::{Hello, ToLeader, ToNode};
use crate::transport::peers::PeerError;
use crate::transport::{CloseCode, LinkError, frame};

mod dial;
mod managers;
mod outbox;
mod redirect;

pub use dial::{Dial, OwnDispatcher, PeersDial, serve_within};
pub use managers::Manager;
pub use redirect::Redirect;

use managers::Managers;
use outbox::{Batch, Outbox};

pub struct SessionOptions {
    pub node: NodeId,
    pub hostname: String,
    /// The address at which other nodes reach this one.
    pub address: SocketAddr,
    pub description: NodeDescription,
    pub dial: Arc<dyn Dial>,
    /// The managers that the node knows from joining, or from its own membership. This includes the
    /// node itself if it is a manager.
    pub managers: Vec<Manager>,
    /// The file that stores the managers of the last view. The node reads it at the next start.
    pub managers_file: PathBuf,
    pub clock: Arc<dyn Clock>,
    pub random: Arc<dyn Random>,
}

/// The session of a node. Start it with [`Session::run`].
pub struct Session {
    options: SessionOptions,
    shared: Arc<Shared>,
    managers: Managers,
    backoff: Backoff,
}

/// The interface of the session for the rest of the node. Cheap to clone.
#[derive(Clone)]
pub struct SessionHandle {
    shared: Arc<Shared>,
}

struct Shared {
    view: watch::Sender<Arc<NodeView>>,
    acknowledged: watch::Sender<Index>,
    applied: watch::Sender<Index>,
    status: watch::Sender<SessionStatus>,
    is_removed: AtomicBool,
    /// The volumes whose data should be removed, and those whose data was removed.
    leaving: watch::Sender<Vec<VolumeId>>,
    gone: watch::Sender<Vec<VolumeId>>,
    outbox: Mutex<Outbox>,
    reports: Notify,
}

/// The state of the session, for `info` and for tests.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum SessionStatus {
    /// The node is looking for the leader.
    #[default]
    Looking,
    /// The last attempt failed. The text contains the reason.
    Waiting(String),
    /// The node has a session with this leader.
    Connected(Manager),
}

/// How an attempt to start a session, or the session itself, has ended.
enum Ended {
    /// The manager answered that this one is the leader.
    Redirected(Manager),
    /// There was a session, but it ended.
    Lost(String),
    /// There was no session.
    Failed(String),
}

impl SessionHandle {
    /// Creates a handle without a session, for tests.
    pub fn detached() -> Self {
        SessionHandle {
            shared: Arc::new(Shared {
                view: watch::Sender::default(),
                acknowledged: watch::Sender::default(),
                applied: watch::Sender::default(),
                status: watch::Sender::default(),
                is_removed: AtomicBool::new(false),
                leaving: watch::Sender::default(),
                gone: watch::Sender::default(),
                outbox: Mutex::default(),
                reports: Notify::new(),
            }),
        }
    }

    /// Returns the view of the node. Its index is 0 until the first view arrives.
    pub fn view(&self) -> watch::Receiver<Arc<NodeView>> {
        self.shared.view.subscribe()
    }

    /// Returns the lowest index that all live nodes have acknowledged. It never decreases.
    pub fn acknowledged(&self) -> watch::Receiver<Index> {
        self.shared.acknowledged.subscribe()
    }

    pub fn status(&self) -> watch::Receiver<SessionStatus> {
        self.shared.status.subscribe()
    }

    /// Whether a manager has reported that this node was removed from the cluster.
    pub fn is_removed(&self) -> bool {
        self.shared.is_removed.load(Ordering::Relaxed)
    }

    /// Reports the current status of a task. The latest status of every task reaches the log, even
    /// if the session is interrupted.
    pub fn report(&self, task: TaskId, status: TaskStatus) {
        self.shared
            .outbox
            .lock()
            .report(task, status, Instant::now());
        self.shared.reports.notify_one();
    }

    /// Returns the volumes whose data this node should remove. The leader repeats them in each
    /// session until their data is removed.
    pub fn volumes_to_delete(&self) -> watch::Receiver<Vec<VolumeId>> {
        self.shared.leaving.subscribe()
    }

    /// Reports that the data of these volumes was removed.
    pub fn report_removed_volumes(&self, volumes: Vec<VolumeId>) {
        self.shared.gone.send_replace(volumes);
    }

    /// Forgets a task that has ended and that is no longer in the view.
    pub fn forget(&self, task: TaskId) {
        self.shared.outbox.lock().forget(task);
    }

    /// Returns the latest status of a task, or `None` if it is not a task of this node.
    pub fn latest_status(&self, task: TaskId) -> Option<TaskStatus> {
        self.shared.outbox.lock().latest_status(task).cloned()
    }

    /// Returns the index of the view that is in use on this node.
    pub fn applied(&self) -> watch::Receiver<Index> {
        self.shared.applied.subscribe()
    }

    /// Confirms that this node uses the routes of the view at `index`.
    pub fn acknowledge(&self, index: Index) {
        self.shared.applied.send_replace(index);
    }

    /// Replaces the view, as a message of the leader does. For tests without a session.
    pub fn show(&self, view: NodeView) {
        self.shared.view.send_replace(Arc::new(view));
    }

    /// Raises the index that all live nodes have acknowledged, as a message of the leader does.
    pub fn raise_acknowledged(&self, index: Index) {
        self.shared.acknowledged.send_if_modified(|least| {
            let rises = index > *least;
            *least = index.max(*least);
            rises
        });
    }
}

impl Session {
    pub fn new(options: SessionOptions) -> (Session, SessionHandle) {
        let handle = SessionHandle::detached();
        let mut known = managers::load(&options.managers_file);
        known.extend(&options.managers);

        let random = Arc::clone(&options.random);
        let backoff = Backoff::new(SESSION_RETRY_DELAY_FIRST, SESSION_RETRY_DELAY_MAX)
            .with_jitter(50, move || random.next_u64());
        let session = Session {
            managers: Managers::new(known),
            shared: Arc::clone(&handle.shared),
            options,
            backoff,
        };
        (session, handle)
    }

    /// Keeps a session with the leader until `shutdown`.
    pub async fn run(mut self, shutdown: CancellationToken) {
        let _ = shutdown.run_until_cancelled(self.look_and_serve()).await;
    }

    /// Tries one manager after the other.
    async fn look_and_serve(&mut self) {
        loop {
            let ended = match self.managers.next(self.options.random.next_u64()) {
                Some(manager) => {
                    let ended = self.attempt(manager).await;
                    self.managers.failed(manager);
                    ended
                }
                None => Ended::Failed("no manager is known".into()),
            };

            let wait = self.wait_after(ended);
            sleep(wait).await;
        }
    }

    /// Evaluates the result of an attempt, and returns the delay before the next one.
    fn wait_after(&mut self, ended: Ended) -> Duration {
        let mut has_failed = false;
        let reason = match ended {
            Ended::Redirected(leader) if self.managers.redirect(leader) => return Duration::ZERO,
            Ended::Redirected(leader) => {
                format!("too many redirects, the last one to {}", leader.address)
            }
            Ended::Lost(reason) => {
                warn!(reason, "lost the session with the leader; trying again");
                self.backoff.reset();
                reason
            }
            Ended::Failed(reason) => {
                debug!(reason, "cannot start a session");
                has_failed = true;
                reason
            }
        };

        self.shared
            .status
            .send_replace(SessionStatus::Waiting(reason));
        // A new leader marks a node as down if the node does not find it within some seconds.
        // Several other managers may not answer, so the node waits only after it has asked all.
        if has_failed && self.managers.has_next() {
            SESSION_RETRY_DELAY_FIRST
        } else {
            self.backoff.next()
        }
    }

    /// Connects to a manager, and stays in the session until it ends.
    async fn attempt(&mut self, manager: Manager) -> Ended {
        let stream = match timeout(SESSION_CONNECT_TIMEOUT, self.options.dial.dial(manager)).await {
            Ok(Ok(stream)) => stream,
            Ok(Err(PeerError::Link(LinkError::Refused {
                code: CloseCode::NotAMember,
                reason,
            }))) => {
                self.stop_serving();
                return Ended::Failed(reason);
            }
            Ok(Err(reason)) => {
                return Ended::Failed(format!("manager {}: {reason}", manager.address));
            }
            Err(_) => return Ended::Failed(format!("manager {} does not answer", manager.address)),
        };

        let (reader, mut writer) = tokio::io::split(stream);
        if let Err(error) = frame::write(&mut writer, &ToLeader::Hello(self.hello())).await {
            return Ended::Failed(format!("manager {}: {error}", manager.address));
        }
        self.shared.outbox.lock().restart(Instant::now());

        let (shared, random) = (Arc::clone(&self.shared), Arc::clone(&self.options.random));
        tokio::select! {
            ended = self.listen(manager, reader) => ended,
            error = send_messages(&shared, writer, &*random) => Ended::Lost(error.to_string()),
        }
    }

    /// Removes the tasks and the routes from the view, so that the node stops its tasks and closes its
    /// published ports. Other nodes have taken over its work.
    fn stop_serving(&mut self) {
        if self.shared.is_removed.swap(true, Ordering::Relaxed) {
            return;
        }

        error!(
            "this node was removed from the cluster, so it runs no tasks; run 'minicloud leave', and join it again if you need it"
        );
        self.shared.view.send_modify(|view| {
            *view = Arc::new(NodeView {
                index: view.index,
                nodes: view.nodes.clone(),
                ..NodeView::default()
            });
        });
    }

    fn hello(&self) -> Hello {
        Hello {
            hostname: self.options.hostname.clone(),
            address: self.options.address,
            description: self.options.description.clone(),
            seen: self.shared.view.borrow().index,
        }
    }

    /// Processes the messages of the leader until the session ends.
    async fn listen(&mut self, manager: Manager, mut reader: impl AsyncRead + Unpin) -> Ended {
        let mut partial_view = None;
        let mut served = false;

        loop {
            let message = match timeout(SESSION_IDLE_TIMEOUT, frame::read(&mut reader)).await {
                Ok(Ok(Some(message))) => message,
                Ok(Ok(None)) => return ended(served, "the leader closed the connection".into()),
                Ok(Err(error)) => return ended(served, error.to_string()),
                Err(_) => {
                    self.options.dial.redial(manager);
                    return ended(served, "the leader does not respond".into());
                }
            };
            match message {
                ToNode::NotLeader {
                    leader: Some((node, address)),
                } => {
                    return Ended::Redirected(Manager {
                        node: Some(node),
                        address,
                    });
                }
                ToNode::NotLeader { leader: None } => {
                    return ended(served, "the cluster has no leader at the moment".into());
                }
                ToNode::Refused { reason } => {
                    warn!(reason, "the leader refused the session");
                    return Ended::Failed(reason);
                }
                ToNode::View { mut delta, more } => {
                    use_own_clock(&mut delta.tasks_put, self.options.clock.now());
                    let mut view = partial_view
                        .take()
                        .unwrap_or_else(|| NodeView::clone(&self.shared.view.borrow()));
                    if let Err(mismatch) = view.apply(delta) {
                        return ended(served, mismatch.to_string());
                    }

                    if more {
                        partial_view = Some(view);
                        continue;
                    }

                    if !served {
                        served = true;
                        self.connected(manager);
                    }
                    self.take_view(view).await;
                }
                ToNode::Reported { sequence } => {
                    self.shared.outbox.lock().reported(sequence);
                    self.shared.reports.notify_one();
                }
                ToNode::Acknowledged { index } => {
                    let handle = SessionHandle {
                        shared: Arc::clone(&self.shared),
                    };
                    handle.raise_acknowledged(index);
                }
                ToNode::RemoveVolumes { volumes } => {
                    self.shared.leaving.send_replace(volumes);
                }
                ToNode::Heard => {}
            }
        }
    }

    fn connected(&mut self, manager: Manager) {
        info!(leader = %manager.address, "started a session with the leader");
        self.backoff.reset();
        self.managers.served();
        self.shared.is_removed.store(false, Ordering::Relaxed);
        self.shared
            .status
            .send_replace(SessionStatus::Connected(manager));
    }

    async fn take_view(&mut self, view: NodeView) {
        let (mut managers, mut workers) = (Vec::new(), Vec::new());
        let own = self.options.node;
        for node in view.nodes.values() {
            if node.role == Role::Worker && node.id == own {
                continue;
            }
            let same_role = match node.role {
                Role::Manager => &mut managers,
                Role::Worker => &mut workers,
            };
            same_role.push(Manager {
                node: Some(node.id),
                address: node.address,
            });
        }
        self.shared.view.send_replace(Arc::new(view));

        if self.managers.learn(managers, workers)
            && let Err(error) =
                managers::store(&self.options.managers_file, self.managers.known()).await
        {
            warn!(%error, file = %self.options.managers_file.display(), "cannot store the managers");
        }
    }
}

fn ended(served: bool, reason: String) -> Ended {
    if served {
        Ended::Lost(reason)
    } else {
        Ended::Failed(reason)
    }
}

/// Sends heartbeats, acknowledgements and statuses. Returns when the connection is lost.
async fn send_messages(
    shared: &Shared,
    mut writer: impl AsyncWrite + Unpin,
    random: &dyn Random,
) -> std::io::Error {
    let mut applied = shared.applied.subscribe();
    let mut gone = shared.gone.subscribe();
    let mut acknowledged = Index(0);
    let mut beat_at = Instant::now();
    loop {
        let index = *applied.borrow_and_update();
        let sent = send_due(
            shared,
            &mut writer,
            index,
            &mut acknowledged,
            &mut beat_at,
            random,
        );
        if let Err(error) = sent.await {
            return error;
        }

        let wake_at = shared
            .outbox
            .lock()
            .wake_at()
            .map_or(beat_at, |due| due.min(beat_at));
        tokio::select! {
            () = sleep_until(wake_at) => {}
            () = shared.reports.notified() => {}
            _ = applied.changed() => {}
            Ok(()) = gone.changed() => {
                let message = ToLeader::VolumesRemoved { volumes: gone.borrow_and_update().clone() };
                if let Err(error) = frame::write(&mut writer, &message).await {
                    return error;
                }
            }
        }

        // Lets other tasks run first, so that their reports are part of the next batch.
        tokio::task::yield_now().await;
    }
}

/// Sends the heartbeat, the acknowledgement and the statuses that are due.
async fn send_due(
    shared: &Shared,
    writer: &mut (impl AsyncWrite + Unpin),
    applied: Index,
    acknowledged: &mut Index,
    beat_at: &mut Instant,
    random: &dyn Random,
) -> std::io::Result<()> {
    let now = Instant::now();
    if now >= *beat_at {
        *beat_at = now + jittered(HEARTBEAT_INTERVAL, 10, random.next_u64());
        frame::write(writer, &ToLeader::Heartbeat).await?;
    }
    if applied != *acknowledged {
        *acknowledged = applied;
        frame::write(writer, &ToLeader::Acknowledge { index: applied }).await?;
    }

    let batch = shared.outbox.lock().next_batch(now);
    if let Some(Batch { sequence, tasks }) = batch {
        frame::write(writer, &ToLeader::Report { sequence, tasks }).await?;
    }
    Ok(())
}

/// Sets the start times of tasks that start later. The leader sends the remaining time, because its
/// clock may differ from that of this node. Version 0.2 only sends the start time.
fn use_own_clock(tasks: &mut [Arc<AssignedTask>], now: Timestamp) {
    for task in tasks {
        if let Some(delay_ms) = task.start_in_ms {
            let task = Arc::make_mut(task);
            task.start_at_ms = Some((now + Duration::from_millis(delay_ms)).0);
            task.start_in_ms = None;
        }
    }
}
