//! Follows the refused connections of a task, so that its status can show the latest one.
use minicloud_net::TaskNet;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use crate::limits::REFUSAL_REPORT_INTERVAL;

#[derive(Default)]
pub(super) struct Refusals {
    latest: Option<watch::Receiver<String>>,
    reported_at: Option<Instant>,
}

impl Refusals {
    pub(super) fn of(net: &TaskNet) -> Refusals {
        Refusals {
            latest: Some(net.latest_refusal()),
            reported_at: None,
        }
    }

    /// Returns the explanation of the latest refusal. It is empty if there was none.
    pub(super) fn latest(&self) -> String {
        let latest = self.latest.as_ref();
        latest.map_or_else(String::new, |latest| latest.borrow().clone())
    }

    /// Waits until another report is due. Dropping the future loses nothing.
    pub(super) async fn changed(&mut self) {
        if let Some(reported_at) = self.reported_at {
            sleep_until(reported_at + REFUSAL_REPORT_INTERVAL).await;
        }

        if let Some(latest) = &mut self.latest
            && latest.changed().await.is_ok()
        {
            self.reported_at = Some(Instant::now());
        } else {
            std::future::pending().await
        }
    }
}
