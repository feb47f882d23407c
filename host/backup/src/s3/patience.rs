//! Repeats the reads of a restore for minutes. Uploads need no such thing, because they never give up.
use std::io;
use std::time::Duration;

use minicloud_node_base::backoff::Backoff;
use tokio::time::{Instant, sleep};

use super::error::{BUSY, UNREACHABLE};
use crate::limits::BACKUP_RESTORE_RETRY_TIMEOUT;

const DELAY_FIRST: Duration = Duration::from_millis(500);
const DELAY_MAX: Duration = Duration::from_secs(15);

/// Repeats work while the server says that it is busy. A wrong address fails at once.
pub async fn while_busy<T, F>(work: impl Fn() -> F) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    repeat(&[BUSY], work).await
}

/// Also repeats work whose connection fails. This is for a server that has answered before.
pub async fn through_outages<T, F>(work: impl Fn() -> F) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    repeat(&[BUSY, UNREACHABLE], work).await
}

async fn repeat<T, F>(temporary: &[io::ErrorKind], work: impl Fn() -> F) -> io::Result<T>
where
    F: Future<Output = io::Result<T>>,
{
    let deadline = Instant::now() + BACKUP_RESTORE_RETRY_TIMEOUT;
    let mut backoff = Backoff::new(DELAY_FIRST, DELAY_MAX);
    loop {
        match work().await {
            Err(error) if temporary.contains(&error.kind()) && Instant::now() < deadline => {}
            result => return result,
        }
        sleep(backoff.next_delay()).await;
    }
}
