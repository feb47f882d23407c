//! Asks the other managers whether a silent leader was replaced, or is only busy.
use minicloud_node_transport::frame;
use tokio::time::{sleep, timeout};

use super::{Dial, Manager};
use crate::limits::{SESSION_CONNECT_TIMEOUT, SESSION_SUCCESSOR_INTERVAL};
use crate::manager::dispatcher::message::{ToLeader, ToNode};

pub(super) struct Inquiry<'a> {
    pub dial: &'a dyn Dial,
    pub managers: &'a [Manager],
    pub leader: Manager,
    /// Selects the first manager that is asked, so that not all nodes ask the same one.
    pub rotation: u8,
}

impl Inquiry<'_> {
    /// Waits until a manager names another leader.
    pub(super) async fn successor(&self) -> Manager {
        let is_other = |manager: &Manager| manager.address != self.leader.address;
        let mut others = self.managers.to_vec();
        others.retain(is_other);

        for manager in others.into_iter().cycle().skip(self.rotation.into()) {
            if let Ok(Some(named)) = timeout(SESSION_CONNECT_TIMEOUT, self.ask(manager)).await
                && is_other(&named)
            {
                return named;
            }
            sleep(SESSION_SUCCESSOR_INTERVAL).await;
        }
        std::future::pending().await
    }

    async fn ask(&self, manager: Manager) -> Option<Manager> {
        let mut stream = self.dial.dial(manager).await.ok()?;
        match frame::ask(&mut stream, &ToLeader::Locate).await {
            Ok(ToNode::Located {
                leader: Some((node, address)),
                ..
            }) => Some(Manager {
                node: Some(node),
                address,
            }),
            _ => None,
        }
    }
}
