//! The checks of `minicloud doctor` that a node runs on itself. Managers ask for them over streams of the
//! kind `Checkup`.
pub mod machine;

use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use futures::future::join_all;
use minicloud_client::types::{Checkup, Finding, Severity};
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_node_base::env::Clock;
use minicloud_node_network::ingress::IngressHandle;
use minicloud_node_transport::peers::Peers;
use minicloud_node_transport::quic::check_path;
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{BoxStream, Peer, StreamKind, frame};
use tokio::io::AsyncWriteExt;
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use super::session::{SessionHandle, SessionStatus};
use crate::addresses::CurrentAddresses;
use crate::limits::{CHECKUP_PEERS_MAX, CHECKUP_TIMEOUT};

pub use minicloud_client::types::compare_clocks;

#[derive(Clone)]
pub(crate) struct Checks {
    pub(crate) hostname: String,
    pub(crate) data_dir: PathBuf,
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) peers: Peers,
    pub(crate) session: SessionHandle,
    pub(crate) ingress: IngressHandle,
    pub(crate) addresses: watch::Receiver<CurrentAddresses>,
    /// Why the TCP port for users is not open.
    pub(crate) user_port: watch::Receiver<Option<String>>,
    pub(crate) dns_problem: Option<String>,
}

impl Checks {
    pub(crate) async fn run(&self) -> Checkup {
        let data_dir = self.data_dir.clone();
        let machine = tokio::task::spawn_blocking(move || machine::check(&data_dir));
        let (machine, network) = tokio::join!(machine, self.network());

        let mut checkup = Checkup {
            findings: [network, self.ports(), machine.unwrap_or_default()].concat(),
            ..Checkup::default()
        };
        for finding in &mut checkup.findings {
            finding.node.clone_from(&self.hostname);
        }
        checkup.version = env!("CARGO_PKG_VERSION").to_owned();
        checkup.now_ms = self.clock.now();
        checkup
    }

    async fn network(&self) -> Vec<Finding> {
        let (view, own) = (
            self.session.view().borrow().clone(),
            self.peers.local().node(),
        );
        let mut peers = Vec::from_iter(
            view.nodes
                .values()
                .map(|node| (node.role, node.id, node.address)),
        );
        if peers.is_empty() {
            let managers = self.peers.managers().into_iter();
            peers.extend(managers.map(|(id, address)| (Role::Manager, id, address)));
        }
        peers.retain(|(_, id, _)| *id != own);
        peers.sort_by_key(|(role, id, _)| (*role != Role::Manager, id.0.wrapping_sub(own.0)));
        peers.truncate(CHECKUP_PEERS_MAX);

        let current = self.addresses.borrow().clone();
        let local = current.addresses.listen.ip();
        let paths = join_all(
            peers
                .iter()
                .map(|(.., address)| check_path(local, *address)),
        )
        .await;
        let mut problems = Vec::from_iter(paths.into_iter().filter_map(Result::err));
        for problem in self.peers.problems().into_iter().chain(current.problems) {
            if !problems.contains(&problem) {
                problems.push(problem);
            }
        }
        if let SessionStatus::Waiting(reason) = &*self.session.status().borrow() {
            problems.push(format!("it finds no leader: {reason}; start the managers"));
        }

        let fine = format!("large UDP packets reach all other nodes ({})", peers.len());
        report("network", Severity::Problem, problems, fine)
    }

    fn ports(&self) -> Vec<Finding> {
        let unbound = self.ingress.unbound().into_iter().map(|port| {
            format!(
                "port {} is not open: {}; stop the program that uses it, or publish another port",
                port.listen, port.error
            )
        });

        let mut problems = Vec::from_iter(unbound);
        problems.extend(self.ingress.routes().problems().cloned());
        problems.extend(self.user_port.borrow().clone());
        problems.extend(self.dns_problem.clone());
        report("ports", Severity::Warning, problems, "all are open".into())
    }
}

fn report(check: &str, severity: Severity, problems: Vec<String>, fine: String) -> Vec<Finding> {
    if problems.is_empty() {
        return vec![Finding::new(check, Severity::Ok, fine)];
    }
    let finding = |problem| Finding::new(check, severity, problem);
    problems.into_iter().map(finding).collect()
}

/// Returns the checks of another node, and the time of a round trip to it.
pub(crate) async fn ask(peers: &Peers, node: NodeId) -> io::Result<(Checkup, Duration)> {
    let asking = async {
        let opened = peers.open(node, StreamKind::Checkup).await;
        let mut stream = opened.map_err(io::Error::other)?;
        let began = Instant::now();
        let () = frame::ask(&mut stream, &true).await?;
        let round_trip = began.elapsed();
        Ok((frame::expect(&mut stream).await?, round_trip))
    };
    timeout(CHECKUP_TIMEOUT, asking).await?
}

#[async_trait]
impl StreamService for Checks {
    async fn serve(&self, _: Peer, mut stream: BoxStream) {
        let answering = async {
            let _: bool = frame::expect(&mut stream).await?;
            frame::write(&mut stream, &()).await?;
            frame::write(&mut stream, &self.run().await).await?;
            stream.shutdown().await
        };
        let _ = timeout(CHECKUP_TIMEOUT, answering).await;
    }
}
