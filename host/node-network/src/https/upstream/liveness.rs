//! Tells a dead node from a slow task.
//!
//! The connection to a dead node ends only after seconds. While a request waits for a task on another node,
//! this node therefore probes that node, which answers without the task. A node that does not answer is
//! *silent*, and gets no new requests until it answers again. Fast requests cause no probes.
use std::collections::HashMap;
use std::future::pending;
use std::pin::pin;
use std::sync::Arc;

use arc_swap::{ArcSwap, Guard};
use minicloud_core::id::NodeId;
use minicloud_net::Switch;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout};
use tracing::{info, warn};

use crate::limits::{
    HTTPS_PROBE_INTERVAL, HTTPS_PROBE_TIMEOUT, HTTPS_PROBE_TIMEOUT_PARTS, HTTPS_SILENCE_MAX,
};

pub(crate) struct Liveness {
    own: NodeId,
    switch: Switch,
    /// The nodes that are being probed, and whether they are silent.
    probed: Mutex<HashMap<NodeId, watch::Sender<bool>>>,
    silent: ArcSwap<Vec<NodeId>>,
}

impl Liveness {
    pub(crate) fn new(own: NodeId, switch: Switch) -> Liveness {
        Liveness {
            own,
            switch,
            probed: Mutex::default(),
            silent: ArcSwap::default(),
        }
    }

    pub(crate) fn silent_nodes(&self) -> Guard<Arc<Vec<NodeId>>> {
        self.silent.load()
    }

    /// Returns only if the node is silent. Poll it while you wait for one of its tasks.
    pub(crate) async fn until_silent(self: &Arc<Self>, node: NodeId) {
        if node == self.own {
            return pending().await;
        }

        // Boxed, so that requests for local tasks have small futures.
        Box::pin(async move {
            sleep(HTTPS_PROBE_INTERVAL).await;
            if self.watch(node).wait_for(|silent| *silent).await.is_err() {
                pending::<()>().await;
            }
        })
        .await;
    }

    fn watch(self: &Arc<Self>, node: NodeId) -> watch::Receiver<bool> {
        let mut probed = self.probed.lock();
        let is_silent = probed.entry(node).or_insert_with(|| {
            let is_silent = watch::Sender::new(false);
            tokio::spawn(self.clone().keep_probing(node, is_silent.clone()));
            is_silent
        });
        is_silent.subscribe()
    }

    /// Probes while requests wait for the node, and for a while longer if it is silent.
    async fn keep_probing(self: Arc<Self>, node: NodeId, is_silent: watch::Sender<bool>) {
        let mut awaited_at = Instant::now();
        loop {
            if let Some(silent) = self.probe(node).await
                && silent != *is_silent.borrow()
            {
                if silent {
                    warn!(%node, "a node does not answer; routes avoid its tasks");
                    self.silent.rcu(|nodes| [&nodes[..], &[node]].concat());
                } else {
                    info!(%node, "a node answers again; routes use its tasks");
                    self.stop_avoiding(node);
                }
                is_silent.send_replace(silent);
            }
            sleep(HTTPS_PROBE_INTERVAL).await;

            let mut probed = self.probed.lock();
            if is_silent.receiver_count() > 0 {
                awaited_at = Instant::now();
            } else if !*is_silent.borrow() || awaited_at.elapsed() >= HTTPS_SILENCE_MAX {
                self.stop_avoiding(node);
                probed.remove(&node);
                return;
            }
        }
    }

    /// Returns whether the node is silent, or `None` if the probe has failed. Connections to the node then
    /// fail without a wait too.
    async fn probe(&self, node: NodeId) -> Option<bool> {
        // If this process was stalled, the answer may be unread. Such a stall uses up only one part.
        let mut answer = pin!(self.switch.probe(node));
        for _ in 0..HTTPS_PROBE_TIMEOUT_PARTS {
            let part = HTTPS_PROBE_TIMEOUT / HTTPS_PROBE_TIMEOUT_PARTS;
            if let Ok(answer) = timeout(part, &mut answer).await {
                return answer.ok().map(|()| false);
            }
        }
        Some(true)
    }

    fn stop_avoiding(&self, node: NodeId) {
        self.silent.rcu(|nodes| {
            let others = nodes.iter().copied().filter(|other| *other != node);
            others.collect::<Vec<_>>()
        });
    }
}
