//! Closes a socket so that its client gets the last response (RFC 9112, 9.6).
//!
//! If a socket is closed while data arrives, the kernel resets the connection, and discards what it has
//! not sent yet. The server therefore reads until a client that is still sending has finished.
use std::mem::MaybeUninit;
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use minicloud_net::Accepted;
use tokio::io::{AsyncRead, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::limits::HTTP_CLOSE_TIMEOUT;

const CHUNK_BYTES: usize = 16 << 10;

/// A socket whose sending direction has ended.
#[derive(Default)]
pub(super) struct Closing {
    /// Only exists if the client is sending.
    timer: Option<Pin<Box<Sleep>>>,
}

impl Closing {
    pub(super) fn expect_more_data(&mut self) {
        self.timer
            .get_or_insert_with(|| Box::pin(sleep(HTTP_CLOSE_TIMEOUT)));
    }

    /// Discards data. Ready when the socket can be closed.
    pub(super) fn poll(&mut self, cx: &mut Context<'_>, socket: &mut Accepted) -> Poll<()> {
        let mut chunk = [MaybeUninit::uninit(); CHUNK_BYTES];
        loop {
            if let Some(timer) = &mut self.timer
                && timer.as_mut().poll(cx).is_ready()
            {
                return Poll::Ready(());
            }

            let mut buffer = ReadBuf::uninit(&mut chunk);
            let read = Pin::new(&mut *socket).poll_read(cx, &mut buffer);
            if read.is_pending() && self.timer.is_none() {
                return Poll::Ready(());
            }
            if ready!(read).is_err() || buffer.filled().is_empty() {
                return Poll::Ready(());
            }
            self.expect_more_data();
        }
    }
}
