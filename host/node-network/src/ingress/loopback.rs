//! Opens the published ports on 127.0.0.1 too, if the node has them on one address of another
//! interface. Programs on the machine expect them there.
//!
//! Several nodes can run on one machine, so a node only borrows such a port. It is no error if the port
//! is in use, and a node whose own address is 127.0.0.1 gets the port back: the borrower listens on an
//! abstract Unix socket that is named after the port, and the owner connects to it. These names exist
//! only on Linux. Like ports, they belong to the network namespace and end with their process.
use std::collections::BTreeMap;
use std::sync::Arc;

use tokio::io::AsyncReadExt;
use tokio::net::{UnixListener, UnixStream};
use tokio::sync::{Notify, oneshot, watch};
use tokio::time::{Instant, timeout};
use tokio_util::task::AbortOnDropHandle;
use tracing::debug;

use super::plan::{Listen, Target};
use super::{Ingress, OpenPort};
use crate::limits::{INGRESS_RETRY_DELAY, LOOPBACK_RETURN_PAUSE};

/// The loopback ports of a node that has its published ports on another address.
#[derive(Default)]
pub(super) struct Borrowed {
    ports: BTreeMap<Listen, Loan>,
    /// The ports that were given back, and until when they are left to their owners.
    returned: BTreeMap<Listen, Instant>,
    /// Signals that a port was asked for, or was given back to this node.
    pub changed: Arc<Notify>,
}

/// The fields are dropped in this order, so the port is closed when its owner's connection ends.
struct Loan {
    target: watch::Sender<Target>,
    _open: OpenPort,
    /// The connection of the owner, once it has asked for the port.
    recall: oneshot::Receiver<UnixStream>,
    _waiting: AbortOnDropHandle<()>,
}

impl Ingress {
    /// Opens and closes loopback ports until the `wanted` ones are open. Returns false if some are
    /// not available.
    pub(super) fn borrow_ports(&mut self, wanted: &BTreeMap<Listen, Target>) -> bool {
        let (borrowed, now) = (&mut self.borrowed, Instant::now());
        borrowed.returned.retain(|_, until| *until > now);
        borrowed.ports.retain(|listen, loan| {
            let is_recalled = !loan.recall.is_empty();
            if is_recalled {
                borrowed
                    .returned
                    .insert(*listen, now + LOOPBACK_RETURN_PAUSE);
            }
            wanted.contains_key(listen) && !is_recalled
        });

        for (&listen, &target) in wanted {
            if let Some(loan) = self.borrowed.ports.get(&listen) {
                loan.target
                    .send_if_modified(|current| std::mem::replace(current, target) != target);
            } else if !self.borrowed.returned.contains_key(&listen) {
                match self.borrow_port(listen, target) {
                    Ok(loan) => _ = self.borrowed.ports.insert(listen, loan),
                    Err(error) => debug!(%listen, %error, "a loopback port is not available"),
                }
            }
        }
        self.borrowed.ports.len() == wanted.len()
    }

    fn borrow_port(&mut self, listen: Listen, target: Target) -> std::io::Result<Loan> {
        // The name exists first, so an owner that finds the port in use also finds the name.
        let recalls = UnixListener::bind(socket_name(listen)).ok();
        let (target, receiver) = watch::channel(target);
        let (open, _) = self.open_port(listen, receiver)?;

        let (sender, recall) = oneshot::channel();
        let changed = self.borrowed.changed.clone();
        let waiting = tokio::spawn(async move {
            if let Some(recalls) = recalls
                && let Some(owner) = wait_for_owner(&recalls).await
            {
                let _ = sender.send(owner);
                changed.notify_one();
            }
        });
        Ok(Loan {
            target,
            _open: open,
            recall,
            _waiting: AbortOnDropHandle::new(waiting),
        })
    }
}

/// Asks the node that has borrowed this port to close it, if there is one. Signals `closed` afterwards.
pub(super) fn recall(listen: Listen, closed: Option<Arc<Notify>>) {
    tokio::spawn(timeout(INGRESS_RETRY_DELAY, async move {
        if let Ok(mut borrower) = UnixStream::connect(socket_name(listen)).await {
            let _ = borrower.read_u8().await;
            if let Some(closed) = closed {
                closed.notify_one();
            }
        }
    }));
}

/// Ignores other users except root, who could otherwise take the port and its clients.
async fn wait_for_owner(recalls: &UnixListener) -> Option<UnixStream> {
    let own = rustix::process::geteuid().as_raw();
    loop {
        let (stream, _) = recalls.accept().await.ok()?;
        let user = stream.peer_cred().map(|peer| peer.uid());
        if user.is_ok_and(|user| user == own || user == 0) {
            return Some(stream);
        }
    }
}

fn socket_name(listen: Listen) -> String {
    format!("\0minicloud/borrowed/{listen}")
}
