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
use std::sync::atomic::Ordering;
use std::time::Duration;

use minicloud_client::types::Info;
use minicloud_core::id::NodeId;
use minicloud_core::state::{NodeDescription, Role};
use minicloud_core::time::Timestamp;
use minicloud_core::view::{AssignedTask, NodeView};
use minicloud_node_base::backoff::Backoff;
use minicloud_node_base::env::{Clock, Random};
use minicloud_node_transport::peers::PeerError;
use minicloud_node_transport::{CloseCode, LinkError, frame};
use tokio::io::AsyncRead;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info, warn};

use crate::limits::{SESSION_RETRY_DELAY_FIRST, SESSION_RETRY_DELAY_MAX};
use crate::manager::dispatcher::message::{Hello, ToLeader, ToNode};

mod dial;
mod handle;
mod incoming;
mod managers;
mod outbox;
mod receiver;
mod redirect;
mod sender;
mod successor;

pub use dial::{Dial, OwnDispatcher, PeersDial, serve_within};
pub use handle::SessionHandle;
pub use managers::Manager;
pub(crate) use managers::load as stored_managers;
pub use redirect::Redirect;

use handle::Shared;
use incoming::{Incoming, Part};
use managers::Managers;
use receiver::{Silence, receive};
use sender::send_messages;
use successor::Inquiry;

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
    /// The content of `managers_file`.
    to_store: watch::Sender<Vec<Manager>>,
    incoming: Incoming,
    backoff: Backoff,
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
    /// This node ended the session, because its greeting has changed.
    Outdated(&'static str),
    /// There was no session.
    Failed(String),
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
            to_store: watch::Sender::default(),
            incoming: Incoming::default(),
            shared: Arc::clone(&handle.shared),
            options,
            backoff,
        };
        (session, handle)
    }

    /// Keeps a session with the leader until `shutdown`, or until the node is known to be a copy.
    pub async fn run(mut self, shutdown: CancellationToken) {
        let handle = SessionHandle {
            shared: Arc::clone(&self.shared),
        };
        let storing = managers::keep_stored(
            self.options.managers_file.clone(),
            self.to_store.subscribe(),
        );
        tokio::select! {
            biased;
            () = shutdown.cancelled() => {}
            _ = handle.refused_as_copy() => {}
            () = self.look_and_serve() => {}
            () = storing => {}
        }
    }

    /// Tries one manager after the other.
    async fn look_and_serve(&mut self) {
        loop {
            let ended = match self.managers.next(self.options.random.next_u64()) {
                Some(manager) => {
                    let ended = self.attempt(manager).await;
                    self.managers.failed(manager);
                    // Otherwise a long search would leave open links between all workers.
                    if self.managers.is_worker(manager) {
                        self.options.dial.redial(manager);
                    }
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
            Ended::Outdated(reason) => {
                debug!(reason, "starting a new session");
                self.backoff.reset();
                reason.to_owned()
            }
            Ended::Failed(reason) => {
                debug!(reason, "cannot start a session");
                self.managers.end_redirects();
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
            self.backoff.next_delay()
        }
    }

    /// Connects to a manager, and stays in the session until it ends.
    async fn attempt(&mut self, manager: Manager) -> Ended {
        let limit = self.managers.connect_timeout(manager, Instant::now());
        let stream = match timeout(limit, self.options.dial.dial(manager)).await {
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

        let mut moved = self.shared.moved.subscribe();
        let mut disk = self.shared.disk_problem.subscribe();
        let (reader, mut writer) = tokio::io::split(stream);
        if let Err(error) = frame::write(&mut writer, &ToLeader::Hello(self.hello())).await {
            return Ended::Failed(format!("manager {}: {error}", manager.address));
        }
        self.shared.outbox.lock().restart(Instant::now());

        let (shared, random) = (Arc::clone(&self.shared), Arc::clone(&self.options.random));
        tokio::select! {
            _ = moved.changed() => Ended::Outdated("this node has a new address"),
            _ = disk.changed() => Ended::Outdated("the state of the disk has changed"),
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

        error!("{}", Info::REMOVED_WARNING);
        self.incoming = Incoming::default();
        self.shared.view.send_modify(|view| {
            *view = Arc::new(NodeView {
                index: view.index,
                nodes: view.nodes.clone(),
                ..NodeView::default()
            });
        });
    }

    fn hello(&mut self) -> Hello {
        let view = Arc::clone(&self.shared.view.borrow());
        let mut hello = Hello {
            hostname: self.options.hostname.clone(),
            address: self.options.address,
            description: self.options.description.clone(),
            seen: view.index,
            fingerprint: Box::new(self.incoming.begin(&view)),
            process: self.shared.process.get().cloned(),
        };
        if let Some((address, ingress)) = *self.shared.moved.borrow() {
            hello.address = address;
            hello.description.ingress = Some(ingress);
        }
        hello.description.disk_problem = *self.shared.disk_problem.borrow();
        hello
    }

    /// Processes the messages of the leader until the session ends.
    async fn listen(&mut self, manager: Manager, mut reader: impl AsyncRead + Unpin) -> Ended {
        let mut served = false;

        loop {
            let inquiry = Inquiry {
                dial: &*self.options.dial,
                managers: self.managers.known(),
                leader: manager,
                rotation: self.options.node.0 as u8,
            };
            let message = match receive(&self.shared, &mut reader, &inquiry).await {
                Ok(Ok(Some(message))) => message,
                Ok(Ok(None)) => return ended(served, "the leader closed the connection".into()),
                Ok(Err(error)) => return ended(served, error.to_string()),
                Err(Silence { successor }) => {
                    self.options.dial.redial(manager);
                    self.managers.fell_silent(manager, Instant::now());
                    if let Some(successor) = successor {
                        self.managers.redirect(successor);
                    }
                    return ended(served, "the leader does not respond".into());
                }
            };
            let (part, more) = match message {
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
                ToNode::Copy { original } => {
                    self.shared.refuse_as_copy(original);
                    return Ended::Failed(format!("this node is a copy of the one at {original}"));
                }
                ToNode::View { mut delta, more } => {
                    use_own_clock(&mut delta.tasks_put, self.options.clock.now());
                    (Part::Rows(delta), more)
                }
                ToNode::Patch { to, patches, more } => (Part::Patches(patches, to), more),
                notice => {
                    self.take_notice(notice);
                    continue;
                }
            };

            let in_use = Arc::clone(&self.shared.view.borrow());
            if let Err(error) = self.incoming.add(&in_use, part) {
                return ended(served, error.to_string());
            }
            drop(in_use);

            if !more && let Some(view) = self.incoming.finish() {
                if !served {
                    served = true;
                    self.connected(manager);
                }
                self.take_view(view);
            }
        }
    }

    /// Handles the messages that neither change the view nor end the session.
    fn take_notice(&self, message: ToNode) {
        match message {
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
            _ => {}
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

    fn take_view(&mut self, view: NodeView) {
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

        if self.managers.learn(managers, workers) {
            self.to_store.send_replace(self.managers.known().to_vec());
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

/// Sets the start times of tasks that start later. The leader sends the remaining time, because its
/// clock may differ from that of this node.
fn use_own_clock(tasks: &mut [Arc<AssignedTask>], now: Timestamp) {
    for task in tasks {
        if let Some(delay_ms) = task.start_in_ms {
            let task = Arc::make_mut(task);
            task.start_at_ms = Some((now + Duration::from_millis(delay_ms)).0);
            task.start_in_ms = None;
        }
    }
}

#[cfg(test)]
mod tests;
