//! The datagrams between one UDP socket and its peers outside the cluster.
//!
//! Each peer has a flow of its own, so only peers that the socket has sent to can reach it.
use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::EgressPermit;
use crate::datagram::Receiver;
use crate::error::NetError;
use crate::gateway::FlowSender;
use crate::limits::FLOWS_PER_SOCKET_MAX;
use crate::lru_cache::LruCache;
use crate::switch::Switch;
use crate::task::{Task, Unattached};

pub(crate) struct Flows {
    receiver: Arc<Receiver>,
    by_peer: LruCache<SocketAddr, Flow>,
}

struct Flow {
    send: FlowSender,
    /// A flow counts as a connection of the task.
    _count: Unattached,
}

/// Takes what arrives from the peer of a flow.
pub struct FlowReceiver {
    socket: Arc<Receiver>,
    permit: EgressPermit,
    is_overrun: AtomicBool,
}

impl Flows {
    pub(crate) fn new(receiver: Arc<Receiver>) -> Flows {
        Flows {
            receiver,
            by_peer: LruCache::new(FLOWS_PER_SOCKET_MAX, Duration::MAX),
        }
    }

    pub(crate) fn send(
        &mut self,
        switch: &Switch,
        task: &Arc<Task>,
        payload: &[u8],
        to: SocketAddr,
    ) -> Result<(), NetError> {
        let names = task.egress.looked_up.names(to.ip());
        let permit = EgressPermit::new(switch, task, to, names)?;

        if let Some(flow) = self.by_peer.touch(&to) {
            (flow.send)(payload)?;
        } else {
            // If the sockets are used up, the oldest flow makes room for the next attempt.
            let opened = self.open(switch, &permit);
            if matches!(opened, Err(NetError::TooManySockets)) {
                self.by_peer.remove_oldest();
                task.count_if_full(NetError::TooManySockets);
            }

            let flow = opened?;
            (flow.send)(payload)?;
            self.by_peer.put(to, flow);
        }

        task.registry.traffic.egress.count_sent(payload.len());
        Ok(())
    }

    fn open(&self, switch: &Switch, permit: &EgressPermit) -> Result<Flow, NetError> {
        let registry = &permit.task.registry;
        if !registry.has_room() {
            return Err(NetError::TooManySockets);
        }
        registry.traffic.count_connect();

        let receiver = FlowReceiver {
            socket: self.receiver.clone(),
            permit: permit.clone(),
            is_overrun: AtomicBool::new(false),
        };
        Ok(Flow {
            send: switch.gateway()?.open_flow(permit, receiver)?,
            _count: registry.count_unattached(),
        })
    }
}

impl FlowReceiver {
    pub fn deliver(&self, payload: &[u8]) {
        let is_queued =
            self.permit.check().is_ok() && self.socket.push_internal(payload, self.permit.remote());
        self.is_overrun.store(!is_queued, Ordering::Relaxed);

        if is_queued {
            self.permit
                .task
                .registry
                .traffic
                .count_outside_datagram(payload.len());
        }
    }

    /// Passes on an error that the machine of the peer has reported.
    pub fn report(&self, error: NetError) {
        if error == NetError::Refused {
            self.socket.refuse(self.permit.remote());
        }
    }

    /// Whether the last datagram was dropped. The task does not pay for these, so the caller must pause.
    pub fn is_overrun(&self) -> bool {
        self.is_overrun.load(Ordering::Relaxed)
    }
}

impl fmt::Debug for Flows {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Flows").finish_non_exhaustive()
    }
}
