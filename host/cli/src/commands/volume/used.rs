//! The column of `volume ls` that shows how full each volume is.
use std::collections::HashMap;
use std::time::Duration;

use minicloud_client::Client;
use tokio::time::timeout;

use crate::format::render::bytes;

/// The manager asks all nodes, and the list must not wait long for one that does not answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the cells by the name of their volume. A cluster before version 0.5 has none.
pub async fn cells(client: &Client) -> HashMap<String, String> {
    let Ok(Ok(overview)) = timeout(TIMEOUT, client.overview()).await else {
        return HashMap::new();
    };

    let cells = overview.volumes.into_iter().filter_map(|volume| {
        let used = volume.used_bytes?;
        let share = volume
            .summary
            .size_bytes
            .and_then(|limit| used.saturating_mul(100).checked_div(limit));
        let share = share.map_or(String::new(), |percent| format!(" ({percent} %)"));
        Some((volume.summary.name, format!("{}{share}", bytes(used))))
    });
    cells.collect()
}
