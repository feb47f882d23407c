//! A node of the cluster: starts its parts, connects them, and stops them gracefully.
//!
//! The parts themselves are in the other modules. The binary starts a node, and so do tests that
//! run several nodes in one process.
mod address_keeper;
mod announce;
pub mod control;
mod copies;
pub mod data_dir;
mod dns_server;
mod enter;
mod manager_services;
pub mod member;
mod options;
mod parts;
mod peers;
pub mod restore;
mod role;
mod settings;
mod upkeep;
mod user_port;
mod view_members;
mod volumes;

use std::path::PathBuf;

use futures::future::BoxFuture;
use minicloud_node_base::env::Env;
use minicloud_node_base::open_files;
use tokio_util::sync::CancellationToken;
use tracing::{debug, error, info};

pub use crate::addresses::{Addresses, DnsListen, MetricsListen};
pub use copies::explain_copy;
pub use options::{NodeOptions, Reopen, Start};
pub use settings::Settings;

use crate::node::data_dir::DataDir;
use enter::{PidFile, StartingFile};
use parts::Parts;

/// A running node. See the module.
pub struct Node {
    parts: Parts,
    folder: PathBuf,
    /// Cancelled by the API to stop the node.
    stop: CancellationToken,
    _pid: PidFile,
}

impl Node {
    /// Creates a cluster, joins one, or opens an existing node, as `start` says. Returns when the
    /// API of the node is available.
    ///
    /// The future is boxed, because Rust compiles an `async fn` in each crate that awaits it. The
    /// program and each test would compile the whole node again.
    pub fn start(
        options: NodeOptions,
        start: Start,
        reopen: Reopen,
    ) -> BoxFuture<'static, anyhow::Result<Node>> {
        Box::pin(Self::start_parts(options, start, reopen))
    }

    async fn start_parts(
        options: NodeOptions,
        start: Start,
        reopen: Reopen,
    ) -> anyhow::Result<Node> {
        // This only fails if the process already has a provider. The node then uses that one.
        let _ = minicloud_node_transport::tls_provider().install_default();

        let open_files = open_files::raise_limit();
        debug!(?open_files, "limit of open files");

        let env = Env::real();
        let dir = DataDir::lock(&options.data_dir)?;
        let starting = StartingFile::create(dir.path());
        let folder = dir.path().to_owned();
        let written = PidFile::write(&folder);
        let entered = enter::enter(&env, dir, start, &reopen).await?;
        // If the disk was full, there is space now: the manager has used its reserve.
        let pid = written.or_else(|_| PidFile::write(&folder))?;

        let stop = CancellationToken::new();
        let parts = Parts::start(options, entered, &reopen, &stop).await?;
        if let Some(original) = parts.session.original() {
            let error = copies::give_up(&folder, original);
            parts.stop().await;
            return Err(error);
        }

        drop(starting);
        Ok(Node {
            parts,
            folder,
            stop,
            _pid: pid,
        })
    }

    /// Runs until `end` resolves, the API stops the node, consensus fails, or the node turns out to be
    /// a copy. Then stops the node gracefully. Fails if the node has stopped although nobody has asked it to.
    pub fn run(self, end: BoxFuture<'static, ()>) -> BoxFuture<'static, anyhow::Result<()>> {
        Box::pin(self.run_parts(end))
    }

    async fn run_parts(self, end: BoxFuture<'static, ()>) -> anyhow::Result<()> {
        let result = tokio::select! {
            () = end => Ok(()),
            () = self.stop.cancelled() => {
                info!("the API received a request to stop the node");
                Ok(())
            }
            reason = self.parts.failed() => {
                error!(reason, "consensus failed, so the node stops");
                Err(anyhow::anyhow!("consensus has failed: {reason}"))
            }
            original = self.parts.session.refused_as_copy() => {
                let error = copies::give_up(&self.folder, original);
                error!("{error}");
                Err(error)
            }
        };

        self.parts.stop().await;
        info!("the node has stopped");
        result
    }
}
