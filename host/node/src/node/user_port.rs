//! Keeps the TCP port for users open, while this node is a manager of a cluster that has users.
use std::sync::Arc;

use minicloud_core::id::Index;
use minicloud_node_consensus::cluster::{Cluster, ClusterSlot};
use minicloud_node_transport::Transport;
use minicloud_node_transport::users::{UserService, bind_tcp, serve_tcp};
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::warn;

use crate::limits::USER_PORT_CHECK;

pub(super) struct UserPort {
    pub cluster: ClusterSlot,
    pub transport: Arc<dyn Transport>,
    pub service: Arc<dyn UserService>,
    pub problem: watch::Sender<Option<String>>,
}

impl UserPort {
    pub(super) async fn run(self) {
        loop {
            let cluster = self.cluster.filled().await;
            tokio::select! {
                () = self.serve(&cluster) => {}
                () = cluster.ended() => {}
            }
            drop(cluster);
            self.problem.send_replace(None);
            sleep(USER_PORT_CHECK).await;
        }
    }

    async fn serve(&self, cluster: &Cluster) {
        let has_users = |_: &Index| cluster.state().user_authority().is_some();
        cluster.changes().wait_for(has_users).await.map(drop).ok();

        while let Ok(address) = self.transport.local_address() {
            let moved = async {
                while self.transport.local_address().ok() == Some(address) {
                    sleep(USER_PORT_CHECK).await;
                }
            };

            match bind_tcp(address) {
                Ok(listener) => {
                    self.problem.send_replace(None);
                    tokio::select! {
                        () = serve_tcp(listener, self.transport.clone(), self.service.clone()) => {}
                        () = moved => {}
                    }
                }
                Err(error) => {
                    let problem = format!(
                        "users cannot connect over TCP to {address}: {error}; stop the program that uses the port"
                    );
                    if self.problem.send_replace(Some(problem.clone())).is_none() {
                        warn!("{problem}");
                    }
                    sleep(USER_PORT_CHECK).await;
                }
            }
        }
    }
}
