//! The events of a simulation, which are part of its log.
use minicloud_node_consensus::cluster::Leadership;
use tokio::sync::watch;
use tracing::info;

/// Adds an event to the log.
pub(crate) fn note(event: impl AsRef<str>) {
    info!(target: "sim", "{}", event.as_ref());
}

/// Adds each election that this node wins to the log.
pub(crate) async fn note_elections(hostname: String, mut leadership: watch::Receiver<Leadership>) {
    while leadership.changed().await.is_ok() {
        let now = *leadership.borrow_and_update();
        if now.leading {
            note(format!("{hostname} leads in term {}", now.term));
        }
    }
}
