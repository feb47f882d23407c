//! Chooses the target of a connection before it is opened. A request to a task on this node is passed
//! differently than one to another node, so its sender must know the target first.
use std::collections::HashSet;
use std::net::{IpAddr, SocketAddr};

use minicloud_core::id::{ServiceId, TaskId};

use super::Route;
use crate::open_count::OpenCount;
use crate::switch::Switch;
use crate::task::Task;

/// The target that a connection tries first. It counts as load of this backend until it is used.
pub struct Choice {
    pub(crate) remote: SocketAddr,
    is_local: bool,
    is_outside: bool,
    service: Option<ServiceId>,
    backend: Option<(TaskId, OpenCount)>,
}

impl Choice {
    /// Whether the target runs on this node. If it refuses, the connection can still go to another one.
    pub fn is_local(&self) -> bool {
        self.is_local
    }

    /// Whether the target is outside the cluster.
    pub fn is_outside(&self) -> bool {
        self.is_outside
    }

    pub fn service(&self) -> Option<ServiceId> {
        self.service
    }

    pub(crate) fn into_backend(self) -> Option<TaskId> {
        self.backend.map(|(task, _)| task)
    }
}

impl Switch {
    /// An address without a target is no error here. The attempt to connect reports it.
    pub(crate) fn choose(&self, task: &Task, remote: SocketAddr) -> Choice {
        let ip = remote.ip().to_canonical();
        let mut choice = Choice {
            remote,
            is_local: ip.is_loopback(),
            is_outside: self.connects_outside(task, SocketAddr::new(ip, remote.port())),
            service: None,
            backend: None,
        };
        let IpAddr::V4(ip) = ip else {
            return choice;
        };

        let table = self.routes();
        let route = self.route(&table, &task.addresses, ip);
        choice.service = route.and_then(|route| route.service(&table));
        match route {
            Some(Route::Task { node, .. }) => choice.is_local = node == self.node(),
            Some(Route::Service { network, service }) => {
                if let Some(group) = table.group(network, service)
                    && let Some((index, count)) = group.choose(&HashSet::new())
                {
                    let candidate = &group.candidates[index];
                    choice.is_local = candidate.node == self.node();
                    choice.backend = Some((candidate.task, count));
                }
            }
            None => {}
        }
        choice
    }
}
