//! An HTTP connection to a task. It carries one request at a time, also with HTTP/2.
use std::future::poll_fn;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::Either;
use http::{Request, Response};
use hyper::body::Incoming;
use hyper::client::conn::{TrySendError, http1, http2};
use hyper::rt::Executor;
use hyper_util::rt::TokioIo;
use minicloud_core::spec::HttpVersion;
use minicloud_net::Connection;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;

use super::task_stream::TaskStream;
use crate::https::bodies::upload::Upload;
use crate::https::fairness::share::Share;
use crate::https::fairness::turns::Ticket;
use crate::limits;

/// Dropping it closes the connection, unless it was upgraded.
pub(crate) struct Link {
    sender: Sender,
    driver: Driver,
    open: DropGuard,
}

enum Sender {
    Http1(http1::SendRequest<Upload>),
    Http2(http2::SendRequest<Upload>),
    Closed,
}

/// Runs the work of hyper for one link, until the link is dropped.
#[derive(Clone)]
struct Driver {
    /// The connection that has used the link last. It pays for the buffers.
    user: Arc<Mutex<Share>>,
    work: TaskTracker,
    closed: CancellationToken,
}

impl Link {
    pub(crate) async fn open(
        connection: Connection,
        version: HttpVersion,
        user: &Share,
    ) -> hyper::Result<Link> {
        let stream = TokioIo::new(TaskStream(connection));
        let driver = Driver {
            user: Arc::new(Mutex::new(user.clone())),
            work: TaskTracker::new(),
            closed: CancellationToken::new(),
        };
        let open = driver.closed.clone().drop_guard();

        let sender = match version {
            HttpVersion::Http1 => {
                let (sender, work) = http1::Builder::new()
                    .max_buf_size(limits::HTTPS_BUFFER_BYTES_MAX)
                    .handshake(stream)
                    .await?;
                driver.execute(work.with_upgrades());
                Sender::Http1(sender)
            }
            HttpVersion::Http2 => {
                let (sender, work) = http2::Builder::new(driver.clone())
                    .initial_stream_window_size(limits::HTTPS_STREAM_WINDOW_BYTES)
                    .initial_connection_window_size(limits::HTTPS_CONNECTION_WINDOW_BYTES)
                    .max_header_list_size(limits::HTTPS_BUFFER_BYTES_MAX as u32)
                    .max_send_buf_size(limits::HTTPS_BUFFER_BYTES_MAX)
                    .handshake(stream)
                    .await?;
                driver.execute(work);
                Sender::Http2(sender)
            }
        };
        Ok(Link {
            sender,
            driver,
            open,
        })
    }

    pub(crate) fn is_ready(&self) -> bool {
        match &self.sender {
            Sender::Http1(sender) => sender.is_ready(),
            Sender::Http2(sender) => sender.is_ready(),
            Sender::Closed => false,
        }
    }

    /// An HTTP/2 link serves only the connection that has opened it. Its table of frames can become large,
    /// and always counts against that connection.
    pub(crate) fn can_serve(&self, user: &Share) -> bool {
        match &self.sender {
            Sender::Http1(sender) => sender.is_ready(),
            Sender::Http2(sender) => self.driver.user.lock().is_same(user) && sender.is_ready(),
            Sender::Closed => false,
        }
    }

    /// Whether no request can use the link again.
    pub(crate) fn is_useless(&self) -> bool {
        match &self.sender {
            Sender::Http1(sender) => sender.is_closed(),
            Sender::Http2(sender) => {
                sender.is_closed() || self.driver.user.lock().ended().is_cancelled()
            }
            Sender::Closed => true,
        }
    }

    /// Returns `None` if the link was closed during an earlier request.
    pub(crate) async fn send(
        &mut self,
        request: Request<Upload>,
        user: &Share,
    ) -> Option<Result<Response<Incoming>, TrySendError<Request<Upload>>>> {
        *self.driver.user.lock() = user.clone();
        let (response, is_closed) = match &mut self.sender {
            Sender::Http1(sender) => (
                Either::Left(sender.try_send_request(request)),
                sender.is_closed(),
            ),
            Sender::Http2(sender) => (
                Either::Right(sender.try_send_request(request)),
                sender.is_closed(),
            ),
            Sender::Closed => return None,
        };

        // A connection that closes at this moment can miss the request in its queue. hyper then returns the
        // request only when the sender is dropped (hyper issue 4122).
        if is_closed {
            self.sender = Sender::Closed;
        }
        Some(response.await)
    }

    /// Closes the link when its upload is complete, or soon after the client has left.
    pub(crate) fn close_after_upload(self) {
        let Link { driver, open, .. } = self;
        let Ok(runtime) = Handle::try_current() else {
            return;
        };

        let user = driver.user.lock().clone();
        driver.work.close();
        runtime.spawn(async move {
            user.ended().run_until_cancelled(driver.work.wait()).await;
            tokio::select! {
                _ = timeout(limits::HTTPS_CLOSE_TIMEOUT, driver.work.wait()) => {}
                () = user.budget().needs_memory() => {}
            }
            drop(open);
        });
    }
}

impl<F: Future + Send + 'static> Executor<F> for Driver {
    fn execute(&self, work: F) {
        let (user, mut work) = (self.user.clone(), work.map(drop).boxed());
        let mut ticket = Ticket::default();
        let charged = poll_fn(move |cx| {
            let share = user.lock().clone();
            share.poll(&mut work, &mut ticket, cx)
        });
        self.work
            .spawn(self.closed.clone().run_until_cancelled_owned(charged));
    }
}

#[cfg(test)]
mod tests;
