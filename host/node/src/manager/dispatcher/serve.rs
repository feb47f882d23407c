//! One session with a node, from the first view until the stream ends.
use std::collections::BTreeMap;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;

use minicloud_core::command::Command;
use minicloud_core::copies::{CopiesCommand, Proposal};
use minicloud_core::id::{Index, NodeId, TaskId, VolumeId};
use minicloud_core::limits::PUBLIC_ADDRESSES_MAX;
use minicloud_core::state::ClusterState;
use minicloud_core::task::TaskStatus;
use minicloud_node_consensus::cluster::ProposeError;
use minicloud_node_transport::BoxStream;
use minicloud_node_transport::frame;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::sync::{Notify, watch};
use tracing::{debug, warn};

use super::acknowledgements::Window;
use super::copies::Holder;
use super::message::{ToLeader, ToNode};
use super::sent::Sent;
use super::{Dispatcher, Published};
use crate::limits::{PUBLIC_ADDRESSES_INTERVAL, STATUSES_WAITING_MAX};
use crate::task_log;

/// The data that the loops of a session share.
struct Session {
    node: NodeId,
    term: u64,
    window: Mutex<Window>,
    /// Signals a heartbeat, which must be answered.
    heartbeat: Notify,
    waiting: Mutex<Waiting>,
    /// Signals new statuses in `waiting`, or new `proposals`.
    statuses: Notify,
    /// The sequence number of the last report that is in the log.
    reported: watch::Sender<u64>,
    public_addresses: watch::Sender<Vec<IpAddr>>,
    /// The steps for the copies of volumes that are not proposed yet.
    proposals: Mutex<BTreeMap<VolumeId, Proposal>>,
}

/// Statuses that are not proposed yet, and the sequence number of their last report.
#[derive(Default)]
struct Waiting {
    tasks: BTreeMap<TaskId, TaskStatus>,
    sequence: u64,
}

impl Dispatcher {
    pub(super) async fn serve_session(
        &self,
        node: NodeId,
        term: u64,
        holder: &Holder,
        sent: Sent,
        stream: &mut BoxStream,
    ) {
        let session = Session {
            node,
            term,
            window: Mutex::default(),
            heartbeat: Notify::new(),
            waiting: Mutex::default(),
            statuses: Notify::new(),
            reported: watch::Sender::default(),
            public_addresses: watch::Sender::default(),
            proposals: Mutex::default(),
        };
        holder.record_message();
        self.liveness.record_heartbeat(term, node);
        debug!(%node, term, "the session started");

        let addresses = session.public_addresses.subscribe();
        let (reader, writer) = tokio::io::split(stream);
        let reason = tokio::select! {
            () = holder.ended.cancelled() => "the node started another session".to_owned(),
            ended = self.receive(&session, holder, reader) => reason(ended),
            ended = self.send(&session, sent, writer) => reason(ended),
            error = self.propose_statuses(&session) => error.to_string(),
            () = self.propose_addresses(node, addresses) => "the session was closed".to_owned(),
        };
        debug!(%node, term, reason, "the session ended");
    }

    /// Handles the messages of the node. Every message counts as a heartbeat.
    async fn receive(
        &self,
        session: &Session,
        holder: &Holder,
        mut reader: impl AsyncRead + Unpin,
    ) -> io::Result<()> {
        while let Some(message) = frame::read(&mut reader).await? {
            self.liveness.record_heartbeat(session.term, session.node);
            holder.record_message();

            match message {
                ToLeader::Heartbeat => session.heartbeat.notify_one(),
                ToLeader::Report { sequence, tasks } => session.add_statuses(sequence, tasks)?,
                ToLeader::Acknowledge { index } => {
                    self.first_views.lock().acknowledged(session.node, index);
                    let current = session.update_window(|window| window.acknowledged(index));
                    self.acknowledge(session.node, current);
                }
                ToLeader::VolumesRemoved { volumes } => self.forget_volumes(session.node, volumes),
                ToLeader::PublicAddresses { mut addresses } => {
                    addresses.truncate(PUBLIC_ADDRESSES_MAX);
                    session.public_addresses.send_replace(addresses);
                }
                ToLeader::Proposals { proposals } => {
                    session.add_proposals(&self.replicated.state(), proposals);
                }
                ToLeader::Hello(_) | ToLeader::Locate | ToLeader::CopyGivesUp => {
                    return Err(io::Error::new(
                        io::ErrorKind::InvalidData,
                        "the node sent a message that must be the first one",
                    ));
                }
            }
        }
        Ok(())
    }

    /// Sends views, answers and acknowledgements to the node, as fast as its stream accepts them.
    /// Returns when this manager is no longer the leader, or when the node was removed from the
    /// cluster.
    async fn send(
        &self,
        session: &Session,
        mut sent: Sent,
        mut writer: impl AsyncWrite + Unpin,
    ) -> io::Result<()> {
        let mut published = self.published.subscribe();
        let mut acknowledged = self.acknowledged.subscribe();
        let mut reported = session.reported.subscribe();
        published.mark_changed();
        acknowledged.mark_changed();

        loop {
            let message = tokio::select! {
                biased;
                Ok(()) = published.changed() => {
                    let now = published.borrow_and_update().clone();
                    let Some(now) = now.filter(|now| now.term == session.term) else {
                        return send_last(&mut writer, self.not_leader()).await;
                    };
                    if !now.views.state().nodes.contains_key(&session.node) {
                        let reason = format!("node {} was removed from the cluster", session.node);
                        return send_last(&mut writer, ToNode::Refused { reason }).await;
                    }

                    let volumes = now.views.state().volumes_to_delete(session.node);
                    self.send_view(session, &mut writer, &mut sent, now).await?;
                    if volumes == sent.volumes_to_remove {
                        continue;
                    }
                    sent.volumes_to_remove.clone_from(&volumes);
                    ToNode::RemoveVolumes { volumes }
                }
                Ok(()) = reported.changed() => {
                    let sequence = *reported.borrow_and_update();
                    ToNode::Reported { sequence }
                }
                Ok(()) = acknowledged.changed() => {
                    let index = *acknowledged.borrow_and_update();
                    ToNode::Acknowledged { index }
                }
                () = session.heartbeat.notified() => ToNode::Heard,
            };

            frame::write(&mut writer, &message).await?;
        }
    }

    /// Sends what has changed since the last view that was sent. Sends nothing if nothing has
    /// changed for this node.
    async fn send_view(
        &self,
        session: &Session,
        writer: &mut (impl AsyncWrite + Unpin),
        sent: &mut Sent,
        now: Arc<Published>,
    ) -> io::Result<()> {
        let index = now.views.state().index;
        let is_first = !sent.has_begun;
        if is_first {
            let view = now.views.of(session.node);
            self.first_views.lock().keep(session.node, view);
        }

        let clock = self.liveness.leader_clock(self.clock.now());
        let Some(update) = sent.advance(session.node, &now, clock)? else {
            let current = session.update_window(|window| window.unchanged_until(index));
            self.acknowledge(session.node, current);
            return Ok(());
        };

        // A slow node must not keep the state and the changes of other sessions in memory.
        drop(now);
        session.update_window(|window| window.sent(index));
        tokio::select! {
            // A small view is written at once, and the other managers never hear of it.
            biased;
            written = update.write(writer) => written,
            never = self.keep_state(index), if is_first => match never {},
        }
    }

    /// Removes volumes from the state after the node has deleted their data. This runs in a task of
    /// its own, so that the session can receive heartbeats in the meantime. If the proposal fails,
    /// the node sends the message again in its next session.
    fn forget_volumes(&self, node: NodeId, mut volumes: Vec<VolumeId>) {
        let to_delete = self.replicated.state().volumes_to_delete(node);
        volumes.retain(|volume| to_delete.contains(volume));
        if volumes.is_empty() {
            return;
        }

        let replicated = Arc::clone(&self.replicated);
        crate::spawn(async move {
            let forget = Command::ForgetVolumes { node, volumes };
            if let Err(error) = replicated.propose(forget).await {
                warn!(%node, %error, "cannot forget volumes whose data was deleted");
            }
        });
    }

    /// Proposes the public addresses that the node reports. If that fails, the node reports them again.
    async fn propose_addresses(&self, node: NodeId, mut reports: watch::Receiver<Vec<IpAddr>>) {
        while reports.changed().await.is_ok() {
            let addresses = reports.borrow_and_update().clone();
            let command = Command::SetPublicAddresses { node, addresses };

            if let Err(error) = self.replicated.propose(command).await {
                debug!(%node, %error, "cannot record the public addresses of a node");
            }
            tokio::time::sleep(PUBLIC_ADDRESSES_INTERVAL).await;
        }
    }

    /// Proposes the statuses of the node. One proposal contains all statuses that are waiting.
    /// Returns when a proposal fails.
    async fn propose_statuses(&self, session: &Session) -> ProposeError {
        loop {
            session.statuses.notified().await;
            if let Err(error) = self.propose_steps(session).await {
                return error;
            }
            let Waiting { tasks, sequence } = std::mem::take(&mut *session.waiting.lock());

            let tasks = changed_statuses(&self.replicated.state(), session.node, tasks);
            if !tasks.is_empty() {
                let report = Command::ReportStatus {
                    node: session.node,
                    tasks,
                };
                match self.replicated.propose(report).await {
                    Ok(_) => {}
                    // The cluster would reject the same report again.
                    Err(ProposeError::Rejected(rejection)) => {
                        warn!(node = %session.node, %rejection, "a status report was rejected")
                    }
                    Err(error) => return error,
                }
            }
            session
                .reported
                .send_modify(|last| *last = sequence.max(*last));
        }
    }

    /// Proposes the steps that the node has requested for the copies of volumes.
    async fn propose_steps(&self, session: &Session) -> Result<(), ProposeError> {
        let (state, node) = (self.replicated.state(), session.node);
        let mut proposals =
            Vec::from_iter(std::mem::take(&mut *session.proposals.lock()).into_values());
        proposals.retain(|proposal| state.accepts_proposal(node, proposal));
        if !proposals.is_empty() {
            let report = CopiesCommand::Report { node, proposals };
            self.replicated
                .propose(Command::ChangeCopies(report))
                .await?;
        }
        Ok(())
    }
}

/// Returns the statuses that change the state, and logs them. A node can only report its own tasks.
fn changed_statuses(
    state: &ClusterState,
    node: NodeId,
    tasks: BTreeMap<TaskId, TaskStatus>,
) -> Vec<(TaskId, TaskStatus)> {
    let mut changed = Vec::new();
    for (id, status) in tasks {
        let Some(task) = state.tasks.get(&id) else {
            continue;
        };
        if task.node == Some(node) && task.status.clone().merge(&status) {
            task_log::reported(node, id, &task.status, &status);
            changed.push((id, status));
        }
    }
    changed
}

async fn send_last(writer: &mut (impl AsyncWrite + Unpin), message: ToNode) -> io::Result<()> {
    frame::write(writer, &message).await?;
    writer.shutdown().await
}

impl Session {
    fn add_statuses(&self, sequence: u64, tasks: Vec<(TaskId, TaskStatus)>) -> io::Result<()> {
        let mut waiting = self.waiting.lock();
        waiting.tasks.extend(tasks);
        waiting.sequence = sequence;
        if waiting.tasks.len() > STATUSES_WAITING_MAX {
            return Err(io::Error::new(
                io::ErrorKind::InvalidData,
                format!("more than {STATUSES_WAITING_MAX} task statuses are waiting"),
            ));
        }

        self.statuses.notify_one();
        Ok(())
    }

    fn add_proposals(&self, state: &ClusterState, mut proposals: Vec<Proposal>) {
        proposals.retain(|proposal| state.accepts_proposal(self.node, proposal));
        let by_volume = proposals
            .into_iter()
            .map(|proposal| (proposal.volume, proposal));
        self.proposals.lock().extend(by_volume);
        self.statuses.notify_one();
    }

    /// Changes the window and returns the latest index at which the view of the node is current.
    fn update_window(&self, change: impl FnOnce(&mut Window)) -> Index {
        let mut window = self.window.lock();
        change(&mut window);
        window.current()
    }
}

fn reason(ended: io::Result<()>) -> String {
    match ended {
        Ok(()) => "the stream ended".to_owned(),
        Err(error) => error.to_string(),
    }
}
