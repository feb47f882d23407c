//! Reads the messages of the leader, and notices when it falls silent.
use std::io;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_node_transport::frame;
use tokio::io::AsyncRead;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::io::InspectReader;

use super::handle::Shared;
use crate::limits::{SESSION_IDLE_TIMEOUT, SESSION_IDLE_TIMEOUT_URGENT};
use crate::manager::dispatcher::message::ToNode;
use crate::manager::pacing::session_slack;

/// Reads the next message. Returns `None` if the leader is silent. A large message can take any
/// time on a slow network, as long as its bytes continue to arrive.
pub(super) async fn receive(
    shared: &Shared,
    reader: impl AsyncRead + Unpin,
) -> Option<io::Result<Option<ToNode>>> {
    let has_read = AtomicBool::new(false);
    let mut reader = InspectReader::new(reader, |_| has_read.store(true, Ordering::Relaxed));
    let mut read = pin!(frame::read(&mut reader));

    loop {
        tokio::select! {
            biased;
            read = &mut read => return Some(read),
            () = wait_for_leader(shared) => {}
        }
        if !has_read.swap(false, Ordering::Relaxed) {
            return None;
        }
    }
}

/// Returns when the node should stop waiting for the next message. If a volume waits for a decision, so does
/// its task, and the lost copy may well be on the node of the leader.
async fn wait_for_leader(shared: &Shared) {
    let began = Instant::now();
    sleep(SESSION_IDLE_TIMEOUT_URGENT).await;

    let mut proposed_at = shared.proposed_at.subscribe();
    let proposed = proposed_at.wait_for(|at| *at >= Some(began));
    let slack = session_slack(shared.view.borrow().nodes.len());
    let _ = timeout_at(began + SESSION_IDLE_TIMEOUT + slack, proposed).await;
}
