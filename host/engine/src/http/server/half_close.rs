//! Finds out whether a client has left, or has only closed its sending half and waits for the response.
//!
//! TCP reports both in the same way, until the server sends something: then a client that has left resets
//! the connection. Every response starts with the same bytes, so the server can send those in advance.
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use minicloud_net::Accepted;
use tokio::io::AsyncWrite;
use tokio::time::{Sleep, sleep};

use super::activity::Stage;
use crate::limits::{HALF_CLOSE_PAUSE_MAX, HALF_CLOSE_PROBE_DELAY};

const RESPONSE_START: &[u8] = b"HTTP/1.";

#[derive(Default)]
pub(super) struct HalfClose {
    /// The number of bytes of the next response that were sent in advance.
    sent_bytes: usize,
    /// Only exists after the end of the client's data. It belongs to this stage of the response.
    timer: Option<(Stage, Pin<Box<Sleep>>)>,
}

impl HalfClose {
    /// Ready when the client is gone. The server must have written everything that it has.
    pub(super) fn poll_gone(
        &mut self,
        cx: &mut Context<'_>,
        connection: &mut Accepted,
        stage: Stage,
    ) -> Poll<io::Error> {
        if let Err(error) = ready!(connection.poll_end(cx)) {
            return Poll::Ready(error);
        }

        // Within a response, only the guest has bytes to send.
        if stage == Stage::Begun {
            ready!(self.poll_timer(cx, stage, HALF_CLOSE_PAUSE_MAX));
            return Poll::Ready(io::ErrorKind::TimedOut.into());
        }

        while let Some(byte) = RESPONSE_START.get(self.sent_bytes) {
            ready!(self.poll_timer(cx, stage, HALF_CLOSE_PROBE_DELAY * (1 << self.sent_bytes)));
            if let Err(error) = ready!(Pin::new(&mut *connection).poll_write(cx, &[*byte])) {
                return Poll::Ready(error);
            }
            self.sent_bytes += 1;
            self.timer = None;
        }
        Poll::Pending
    }

    /// Returns how many bytes of a write were sent in advance, if any.
    pub(super) fn before_write(&mut self, slices: &[IoSlice<'_>]) -> Option<usize> {
        self.timer = None;
        if self.sent_bytes == 0 {
            return None;
        }

        let bytes: usize = slices.iter().map(|slice| slice.len()).sum();
        let skipped = bytes.min(self.sent_bytes);
        self.sent_bytes -= skipped;
        Some(skipped)
    }

    fn poll_timer(&mut self, cx: &mut Context<'_>, stage: Stage, delay: Duration) -> Poll<()> {
        self.timer.take_if(|(timer_stage, _)| *timer_stage != stage);
        let (_, timer) = self
            .timer
            .get_or_insert_with(|| (stage, Box::pin(sleep(delay))));
        timer.as_mut().poll(cx)
    }
}
