//! Gives each node at most one session, and refuses a second process with the identity of a node. Such
//! a process runs on a copy of the node's data directory.
//!
//! A node that asks for a session while it has one is usually the same node, after a restart or a lost
//! connection. It replaces its old session at once if that is certain. Otherwise, the dispatcher
//! watches the old session: a node that has died or moved falls silent, but an original continues
//! to send heartbeats. The process that has the session keeps it.
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use minicloud_core::id::NodeId;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};
use tokio_util::sync::CancellationToken;

use super::message::{Hello, Process};
use crate::limits::{
    COPY_REPORT_INTERVAL, ORIGINAL_MESSAGE_GAP, ORIGINAL_MESSAGES, SESSION_IDLE_TIMEOUT,
};

/// The latest session of each node.
#[derive(Default)]
pub(super) struct Sessions {
    holders: Mutex<BTreeMap<NodeId, Arc<Holder>>>,
    /// The last copy of each node that was reported, and when.
    reported: Mutex<BTreeMap<NodeId, (SocketAddr, Instant)>>,
}

/// The process that has the session of a node.
pub(super) struct Holder {
    process: Option<Process>,
    address: SocketAddr,
    /// The time of the last message.
    heard: watch::Sender<Instant>,
    /// Cancelled when the session ends, or to end it.
    pub ended: CancellationToken,
}

impl Sessions {
    /// Gives the session of the node to the sender of `hello`, and ends the previous one. If the
    /// sender is a copy, the error contains the address of the original.
    pub(super) async fn claim(
        &self,
        node: NodeId,
        hello: &Hello,
    ) -> Result<Arc<Holder>, SocketAddr> {
        loop {
            let rival = {
                let mut holders = self.holders.lock();
                match holders.get(&node) {
                    Some(old) if !old.ended.is_cancelled() && !old.yields_to(hello) => old.clone(),
                    _ => {
                        let holder = Arc::new(Holder::new(hello));
                        if let Some(old) = holders.insert(node, holder.clone()) {
                            old.ended.cancel();
                        }
                        return Ok(holder);
                    }
                }
            };

            if rival.ended.run_until_cancelled(rival.lives()).await == Some(true) {
                return Err(rival.address);
            }
            rival.ended.cancel();
        }
    }

    /// Whether this copy deserves an event.
    pub(super) fn is_news(&self, node: NodeId, copy: SocketAddr) -> bool {
        let mut reported = self.reported.lock();
        reported.retain(|_, (_, at)| at.elapsed() < COPY_REPORT_INTERVAL);
        if reported.get(&node).is_some_and(|(last, _)| *last == copy) {
            return false;
        }
        reported.insert(node, (copy, Instant::now()));
        true
    }
}

impl Holder {
    fn new(hello: &Hello) -> Holder {
        Holder {
            process: hello.process.clone(),
            address: hello.address,
            heard: watch::Sender::new(Instant::now()),
            ended: CancellationToken::new(),
        }
    }

    pub(super) fn record_message(&self) {
        self.heard.send_replace(Instant::now());
    }

    /// Whether the sender of `hello` is certainly this process, or its successor. The address counts
    /// too, because a snapshot of a running virtual machine contains the process.
    fn yields_to(&self, hello: &Hello) -> bool {
        match (&self.process, &hello.process) {
            (Some(old), Some(new)) if new.succeeds(old) => true,
            (old, new) => old == new && self.address == hello.address,
        }
    }

    /// Whether the process continues to send messages. One message proves nothing, because it can
    /// have waited in a buffer.
    async fn lives(&self) -> bool {
        let mut heard = self.heard.subscribe();
        for number in 0..ORIGINAL_MESSAGES {
            if number > 0 {
                sleep(ORIGINAL_MESSAGE_GAP).await;
            }

            let deadline = *heard.borrow_and_update() + SESSION_IDLE_TIMEOUT;
            if timeout_at(deadline, heard.changed()).await.is_err() {
                return false;
            }
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use minicloud_core::limits::HEARTBEAT_INTERVAL;
    use minicloud_core::time::Timestamp;

    use super::*;

    const NODE: NodeId = NodeId(1);

    fn hello(place: &str, started: u64, host: u8) -> Hello {
        Hello {
            hostname: "node".into(),
            address: SocketAddr::from(([127, 0, 0, host], 2377)),
            description: Default::default(),
            seen: Default::default(),
            fingerprint: Box::default(),
            process: Some(Process {
                place: Some(place.into()),
                started: Timestamp(started),
            }),
        }
    }

    fn send_heartbeats(holder: &Arc<Holder>) {
        let holder = holder.clone();
        tokio::spawn(async move {
            loop {
                sleep(HEARTBEAT_INTERVAL).await;
                holder.record_message();
            }
        });
    }

    #[tokio::test(start_paused = true)]
    async fn a_copy_is_refused_while_the_original_sends_heartbeats() {
        let sessions = Sessions::default();
        let first = hello("here", 5, 1);
        let original = sessions.claim(NODE, &first).await.unwrap();
        send_heartbeats(&original);

        let of_version_0_3 = Hello {
            process: None,
            ..first.clone()
        };
        let in_a_snapshot = [hello("here", 5, 2), hello("here", 4, 2)];
        let on_another_disk = [hello("there", 9, 2), hello("there", 9, 1), of_version_0_3];
        for copy in in_a_snapshot.iter().chain(&on_another_disk) {
            let refused = sessions.claim(NODE, copy).await.err();
            assert_eq!(refused, Some(first.address), "{copy:?}");
        }
        assert!(!original.ended.is_cancelled());
    }

    #[tokio::test(start_paused = true)]
    async fn a_restart_does_not_wait_for_the_old_session() {
        let (sessions, start) = (Sessions::default(), Instant::now());
        let mut old = sessions.claim(NODE, &hello("here", 5, 1)).await.unwrap();

        for again in [
            hello("here", 5, 1),
            hello("here", 6, 1),
            hello("here", 7, 2),
        ] {
            let new = sessions.claim(NODE, &again).await.unwrap();
            assert!(old.ended.is_cancelled());
            old = new;
        }

        old.ended.cancel();
        sessions.claim(NODE, &hello("there", 8, 3)).await.unwrap();
        assert_eq!(start.elapsed(), Duration::ZERO);
    }

    #[tokio::test(start_paused = true)]
    async fn a_late_message_of_a_dead_node_does_not_refuse_its_successor() {
        let sessions = Sessions::default();
        let dead = sessions.claim(NODE, &hello("here", 5, 1)).await.unwrap();

        let moved = hello("there", 9, 2);
        let (claimed, ()) = tokio::join!(sessions.claim(NODE, &moved), async {
            sleep(Duration::from_secs(1)).await;
            dead.record_message();
        });
        assert!(claimed.is_ok() && dead.ended.is_cancelled());
    }

    #[tokio::test(start_paused = true)]
    async fn a_copy_that_keeps_asking_is_reported_rarely() {
        let (sessions, copy) = (Sessions::default(), hello("there", 9, 2).address);
        assert!(sessions.is_news(NODE, copy));
        assert!(!sessions.is_news(NODE, copy));
        sleep(COPY_REPORT_INTERVAL).await;
        assert!(sessions.is_news(NODE, copy));
    }
}
