//! Reads the messages of the leader, and notices when it falls silent.
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_node_transport::frame;
use tokio::io::AsyncRead;
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::io::InspectReader;

use super::Manager;
use super::handle::Shared;
use super::successor::Inquiry;
use crate::limits::{SESSION_IDLE_TIMEOUT, SESSION_IDLE_TIMEOUT_URGENT};
use crate::manager::dispatcher::message::ToNode;
use crate::manager::pacing::session_slack;

/// The node has stopped waiting for the leader.
pub(super) struct Silence {
    /// The new leader, if a manager has named one.
    pub successor: Option<Manager>,
}

/// Reads the next message. A large message can take any time on a slow network, as long as its
/// bytes continue to arrive.
pub(super) async fn receive(
    shared: &Shared,
    reader: impl AsyncRead + Unpin,
    inquiry: &Inquiry<'_>,
) -> Result<io::Result<Option<ToNode>>, Silence> {
    let has_read = AtomicBool::new(false);
    let mut reader = InspectReader::new(reader, |_| has_read.store(true, Ordering::Relaxed));
    let mut read = pin!(frame::read(&mut reader));

    loop {
        let successor = tokio::select! {
            biased;
            read = &mut read => return Ok(read),
            successor = wait_for_leader(shared, inquiry) => successor,
        };
        if !has_read.swap(false, Ordering::Relaxed) {
            return Err(Silence { successor });
        }
    }
}

/// Returns when the node should stop waiting for the next message. If a volume waits for a decision, so does
/// its task, and the lost copy may well be on the node of the leader.
async fn wait_for_leader(shared: &Shared, inquiry: &Inquiry<'_>) -> Option<Manager> {
    let began = Instant::now();
    sleep(SESSION_IDLE_TIMEOUT_URGENT).await;

    let mut proposed_at = shared.proposed_at.subscribe();
    let slack = session_slack(shared.view.borrow().nodes.len());
    let successor = async {
        sleep_until(began + SESSION_IDLE_TIMEOUT).await;
        inquiry.successor().await
    };
    tokio::select! {
        biased;
        _ = proposed_at.wait_for(|at| *at >= Some(began)) => None,
        () = sleep_until(began + SESSION_IDLE_TIMEOUT + slack) => None,
        successor = successor => Some(successor),
    }
}
