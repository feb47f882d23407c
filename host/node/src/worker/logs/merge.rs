//! Merges several logs into one: existing lines in chronological order, and then new lines as they
//! arrive.
use std::cmp::Reverse;
use std::collections::BinaryHeap;

use futures::StreamExt;
use futures::stream::SelectAll;
use minicloud_core::id::TaskId;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;

use super::{LogEvent, LogRecord, LogSource};
use crate::limits::LOG_EVENTS_WAITING_MAX;

/// Merges `sources` into one log. It ends when all sources have ended and `more` is closed.
pub fn merge(sources: Vec<LogSource>, more: Option<mpsc::Receiver<LogSource>>) -> LogSource {
    let (events, merged) = mpsc::channel(LOG_EVENTS_WAITING_MAX);
    crate::spawn(async move {
        tokio::select! {
            _ = run(sources, more, &events) => {}
            () = events.closed() => {}
        }
    });
    merged
}

/// The receiver of the merged log was dropped.
struct Closed;

async fn run(
    sources: Vec<LogSource>,
    more: Option<mpsc::Receiver<LogSource>>,
    events: &mpsc::Sender<LogEvent>,
) -> Result<(), Closed> {
    let live = in_order(sources, events).await?;
    send(events, LogEvent::CaughtUp).await?;
    forward_new(live, more, events).await
}

/// The next line of a source. Lines are sorted by time, and then by source, so that the lines of a
/// source keep their order.
struct Head {
    source: usize,
    task: TaskId,
    record: LogRecord,
}

impl Head {
    fn key(&self) -> (u64, usize) {
        (self.record.at_ms, self.source)
    }
}

/// Sends the existing lines of all sources in chronological order. Returns the sources that
/// continue.
async fn in_order(
    mut sources: Vec<LogSource>,
    events: &mpsc::Sender<LogEvent>,
) -> Result<Vec<LogSource>, Closed> {
    let mut live = vec![false; sources.len()];
    let mut heads: Vec<Option<Head>> = Vec::with_capacity(sources.len());
    for at in 0..sources.len() {
        heads.push(next_head(&mut sources, at, &mut live, events).await?);
    }

    let mut order: BinaryHeap<Reverse<(u64, usize)>> = heads
        .iter()
        .flatten()
        .map(|head| Reverse(head.key()))
        .collect();

    while let Some(Reverse((_, at))) = order.pop() {
        let next = next_head(&mut sources, at, &mut live, events).await?;
        order.extend(next.as_ref().map(|head| Reverse(head.key())));
        if let Some(head) = std::mem::replace(&mut heads[at], next) {
            send(events, LogEvent::Line(head.task, head.record)).await?;
        }
    }

    let mut continuing = Vec::new();
    for (source, is_live) in sources.into_iter().zip(live) {
        if is_live {
            continuing.push(source);
        }
    }
    Ok(continuing)
}

/// Returns the next existing line of source `at`, or `None` if there are no more.
async fn next_head(
    sources: &mut [LogSource],
    at: usize,
    live: &mut [bool],
    events: &mpsc::Sender<LogEvent>,
) -> Result<Option<Head>, Closed> {
    loop {
        match sources[at].recv().await {
            Some(LogEvent::Line(task, record)) => {
                return Ok(Some(Head {
                    source: at,
                    task,
                    record,
                }));
            }
            Some(LogEvent::Problem(problem)) => send(events, LogEvent::Problem(problem)).await?,
            Some(LogEvent::CaughtUp) => {
                live[at] = true;
                return Ok(None);
            }
            None => return Ok(None),
        }
    }
}

/// Sends new lines as they arrive.
async fn forward_new(
    live: Vec<LogSource>,
    more: Option<mpsc::Receiver<LogSource>>,
    events: &mpsc::Sender<LogEvent>,
) -> Result<(), Closed> {
    let mut live: SelectAll<_> = live.into_iter().map(ReceiverStream::new).collect();
    let mut more = more;
    loop {
        tokio::select! {
            Some(event) = live.next(), if !live.is_empty() => {
                if event != LogEvent::CaughtUp {
                    send(events, event).await?;
                }
            }
            source = next_source(&mut more), if more.is_some() => match source {
                Some(source) => live.push(ReceiverStream::new(source)),
                None => more = None,
            },
            else => return Ok(()),
        }
    }
}

async fn next_source(more: &mut Option<mpsc::Receiver<LogSource>>) -> Option<LogSource> {
    match more {
        Some(more) => more.recv().await,
        None => std::future::pending().await,
    }
}

async fn send(events: &mpsc::Sender<LogEvent>, event: LogEvent) -> Result<(), Closed> {
    events.send(event).await.map_err(|_| Closed)
}
