//! Accepts the next connection of a socket, through errors that pass.
use std::io;

use tokio::time::sleep;
use tracing::warn;

use crate::limits::ACCEPT_RETRY_DELAY;

/// Repeats `attempt` until it succeeds. `purpose` says in the log which socket it is.
pub async fn accept<T, F>(purpose: &str, mut attempt: impl FnMut() -> F) -> T
where
    F: Future<Output = io::Result<T>>,
{
    loop {
        match attempt().await {
            Ok(accepted) => return accepted,
            Err(error) => warn!(%error, "cannot accept a connection {purpose}"),
        }
        sleep(ACCEPT_RETRY_DELAY).await;
    }
}
