//! Finds out for `volume ls` how full each volume is.
use std::collections::HashMap;
use std::time::Duration;

use minicloud_client::Client;
use minicloud_core::id::VolumeId;
use tokio::time::timeout;

/// The manager asks all nodes, and the list must not wait long for one that does not answer.
const TIMEOUT: Duration = Duration::from_secs(1);

/// Returns the used bytes of the volumes whose nodes have reported them.
pub(super) async fn bytes(client: &Client) -> HashMap<VolumeId, u64> {
    let Ok(Ok(overview)) = timeout(TIMEOUT, client.overview()).await else {
        return HashMap::new();
    };

    let volumes = overview.volumes.into_iter();
    volumes
        .filter_map(|volume| Some((volume.summary.id, volume.used_bytes?)))
        .collect()
}
