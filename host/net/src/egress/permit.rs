//! The proof that the rules of a task allow one address outside the cluster.
use std::net::SocketAddr;
use std::sync::Arc;

use minicloud_core::egress::{Scope, translated};
use minicloud_core::id::{ServiceId, TaskId};
use tokio::sync::watch;

use crate::error::NetError;
use crate::limits::EGRESS_LINGER;
use crate::switch::Switch;
use crate::task::Task;

#[derive(Clone, Debug)]
pub struct EgressPermit {
    switch: Switch,
    pub(super) task: Arc<Task>,
    remote: SocketAddr,
    /// The names that have resolved to the address, the latest one last.
    names: Vec<String>,
    /// Closes when the task has dropped its end of the connection. Datagrams have none.
    user: Option<watch::Sender<()>>,
}

impl EgressPermit {
    /// Fails with [`NetError::Denied`] and reports the reason if no rule allows the address.
    pub(super) fn new(
        switch: &Switch,
        task: &Arc<Task>,
        remote: SocketAddr,
        names: Vec<String>,
    ) -> Result<EgressPermit, NetError> {
        let permit = EgressPermit {
            switch: switch.clone(),
            task: task.clone(),
            remote,
            names,
            user: None,
        };
        permit.check()?;
        Ok(permit)
    }

    pub fn remote(&self) -> SocketAddr {
        self.remote
    }

    pub fn task(&self) -> TaskId {
        self.task.id
    }

    pub fn service(&self) -> Option<ServiceId> {
        self.task.service
    }

    /// Resolves when the rules no longer allow the address, or a while after the task has closed the
    /// connection.
    pub async fn ended(&self) {
        let mut changes = self.switch.egress_changes();
        let revoked = async { while self.check().is_ok() && changes.changed().await.is_ok() {} };

        let abandoned = async {
            if let Some(user) = &self.user {
                user.closed().await;
            }
            let _lingering = self.task.registry.count_unattached();
            tokio::time::sleep(EGRESS_LINGER).await;
        };

        tokio::select! {
            () = revoked => {}
            () = abandoned => {}
        }
    }

    pub(super) fn add_user(&mut self) -> watch::Receiver<()> {
        self.user.get_or_insert_default().subscribe()
    }

    pub(super) fn check(&self) -> Result<(), NetError> {
        let gateway = self.switch.gateway()?;
        let ip = translated(self.remote.ip());
        let scope = match Scope::of(ip) {
            Scope::Public if gateway.is_node(ip) => Scope::Node,
            scope => scope,
        };

        let table = self.switch.routes();
        if self
            .task
            .policy(&table)
            .allows(self.remote, scope, &self.names)
        {
            return Ok(());
        }

        let (egress, name) = (&self.task.egress, self.names.last());
        match table.network_of(ip) {
            Some(network) if name.is_none() => egress.explain_network(self.remote, &network.name),
            _ => egress.explain_address(self.remote, scope, name.map(String::as_str)),
        }
        Err(NetError::Denied)
    }
}
