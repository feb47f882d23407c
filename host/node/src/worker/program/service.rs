//! Carries out the orders of an upgrade on this node, and sends its program to other nodes. It also compiles the
//! images of tasks that are about to move here.
use std::io;
use std::sync::Arc;

use async_trait::async_trait;
use minicloud_core::state::Role;
use minicloud_core::upgrade::{Order, ProgramStatus, Upgrade};
use minicloud_node_consensus::cluster::ClusterSlot;
use minicloud_node_transport::limits::QUERY_TIMEOUT;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind, frame};
use tokio::io::{AsyncWriteExt, BufReader};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

use super::super::agent::Preparer;
use super::super::session::{SessionHandle, SessionStatus};
use super::{FILE, KEPT, PASSED, Program, Programs, TRIAL};
use crate::limits::UPGRADE_HEALTHY_AFTER;
use crate::manager::upgrade::Call;

const READ_BYTES: usize = 256 << 10;

#[derive(Clone)]
pub(crate) struct ProgramService {
    programs: Programs,
    peers: Peers,
    session: SessionHandle,
    cluster: ClusterSlot,
    preparer: Arc<Preparer>,
    /// Stops the node.
    stop: CancellationToken,
    /// The program of this process, unless it is the installed one.
    running: Option<Program>,
    started: Instant,
    /// Held while an order is carried out. The leader repeats an order that comes meanwhile.
    busy: Arc<Mutex<()>>,
    /// The last upgrade that has failed here, and why. A full disk has no room for that.
    failure: Arc<parking_lot::Mutex<Option<(u64, String)>>>,
}

impl ProgramService {
    pub(crate) fn new(
        programs: Programs,
        peers: Peers,
        session: SessionHandle,
        cluster: ClusterSlot,
        preparer: Arc<Preparer>,
        stop: CancellationToken,
    ) -> ProgramService {
        // The daemon starts a program by its path. Its executable can be another file if it is a script.
        let started_as = std::env::args_os().next().unwrap_or_default();
        let running = programs.all().find(|program| program.file() == started_as);
        ProgramService {
            programs,
            peers,
            session,
            cluster,
            preparer,
            stop,
            running,
            started: Instant::now(),
            busy: Arc::default(),
            failure: Arc::default(),
        }
    }

    async fn answer(&self, peer: Peer, stream: &mut BoxStream) -> io::Result<()> {
        match timeout(QUERY_TIMEOUT, frame::expect(stream)).await?? {
            Call::Download(id) => {
                let file = tokio::fs::File::open(self.programs.program(id).upload()).await?;
                tokio::io::copy_buf(&mut BufReader::with_capacity(READ_BYTES, file), stream)
                    .await?;
            }
            _ if peer.role != Role::Manager => return Err(io::ErrorKind::PermissionDenied.into()),
            Call::Status(id) => frame::write(stream, &self.status(id).await).await?,
            Call::Compile(image) => {
                frame::write(stream, &self.preparer.prepare_ahead(&image).await).await?;
            }
            Call::StandBy(digest) => {
                frame::write(stream, &self.preparer.stand_by(digest).await).await?;
            }
            Call::Order(order, upgrade) => {
                if let Ok(busy) = self.busy.clone().try_lock_owned() {
                    let service = self.clone();
                    crate::spawn(async move {
                        service.carry_out(order, &upgrade).await;
                        drop(busy);
                    });
                }
                frame::write(stream, &()).await?;
            }
        }
        stream.shutdown().await
    }

    async fn status(&self, id: u64) -> ProgramStatus {
        let program = self.programs.program(id);
        let mut status = ProgramStatus {
            has_program: program.has(FILE) && !program.has(KEPT),
            runs_program: self.running.as_ref() == Some(&program),
            version: env!("CARGO_PKG_VERSION").to_owned(),
            has_passed: program.has_passed(),
            failure: match &*self.failure.lock() {
                Some((failed, reason)) if *failed == id => Some(reason.clone()),
                _ => program.failure(),
            },
            ..ProgramStatus::default()
        };

        let has_session = matches!(*self.session.status().borrow(), SessionStatus::Connected(_));
        let is_up_to_date = match self.cluster.get() {
            Some(cluster) => matches!(timeout(QUERY_TIMEOUT / 2, cluster.read()).await, Ok(Ok(_))),
            None => true,
        };
        status.is_healthy = has_session
            && is_up_to_date
            && !self.stop.is_cancelled()
            && self.started.elapsed() >= UPGRADE_HEALTHY_AFTER;
        status
    }

    async fn carry_out(&self, order: Order, upgrade: &Upgrade) {
        let program = self.programs.program(upgrade.id);
        let result = if order == Order::Fetch {
            self.fetch(&program, upgrade).await
        } else {
            let (service, program) = (self.clone(), program.clone());
            let changing = tokio::task::spawn_blocking(move || service.change(order, &program));
            changing.await.unwrap_or_else(|error| Err(error.into()))
        };

        let Err(error) = result else {
            return;
        };
        warn!(?order, %error, "cannot carry out an order of the upgrade");
        let is_final = error.kind() != io::ErrorKind::ConnectionAborted;
        if is_final && matches!(order, Order::Fetch | Order::Try) {
            *self.failure.lock() = Some((upgrade.id, error.to_string()));
            self.programs.discard(upgrade.id);
            program.fail(&error.to_string());
        }
    }

    async fn fetch(&self, program: &Program, upgrade: &Upgrade) -> io::Result<()> {
        if program.has(FILE) || program.failure().is_some() {
            return Ok(());
        }

        let opened = self.peers.open(upgrade.source, StreamKind::Program).await;
        let aborted = |error| io::Error::new(io::ErrorKind::ConnectionAborted, error);
        let mut stream = opened.map_err(io::Error::other).map_err(aborted)?;
        let asked = frame::write(&mut stream, &Call::Download(upgrade.id)).await;
        asked.map_err(aborted)?;

        let stored = self
            .programs
            .store(upgrade.id, stream, Some(upgrade.program));
        stored.await.map(drop)
    }

    fn change(&self, order: Order, program: &Program) -> io::Result<()> {
        let is_running = self.running.as_ref() == Some(program);
        match order {
            _ if self.stop.is_cancelled() => Ok(()),

            Order::Try if !is_running && program.has(FILE) && program.failure().is_none() => {
                program.mark(TRIAL)?;
                self.restart()
            }
            Order::Pass => program.mark(PASSED),
            Order::Revert if is_running => {
                program.fail("the upgrade has gone back");
                self.restart()
            }

            Order::Keep if program.has(KEPT) => Ok(()),
            Order::Keep => {
                self.programs.keep(program)?;
                if is_running || !program.has(KEPT) {
                    return Ok(());
                }
                // The program has crashed after it had passed. The other nodes can no longer go back.
                self.restart()
            }
            Order::Discard if !is_running => std::fs::remove_dir_all(&program.0),
            _ => Ok(()),
        }
    }

    fn restart(&self) -> io::Result<()> {
        self.programs.request_restart()?;
        info!("the node restarts for an upgrade");
        self.stop.cancel();
        Ok(())
    }
}

#[async_trait]
impl StreamService for ProgramService {
    async fn serve(&self, peer: Peer, mut stream: BoxStream) {
        if let Err(error) = self.answer(peer, &mut stream).await {
            debug!(node = %peer.node, %error, "a call of an upgrade has failed");
        }
    }
}
