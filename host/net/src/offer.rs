//! Passes something directly to the server of a task on this node: the socket of a client, or the head of
//! a request from another task.
//!
//! The switch routes such a connection like any other, and creates its pipes. With a socket they stay
//! empty, but they count as a connection of the task and as load of the backend.
use std::any::Any;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use minicloud_core::spec::HttpVersion;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;

/// The socket of a client outside the cluster. `node` implements this.
pub trait ClientStream: AsyncRead + AsyncWrite + Send + Unpin + 'static {
    /// Closes the socket so that the client gets an error.
    fn reset(&mut self);
    /// Returns a future that ends when the node needs the socket to be closed.
    fn revoked(&self) -> Pin<Box<dyn Future<Output = ()> + Send>>;
    fn is_revoked(&self) -> bool;
    /// Ready when the client has closed its sending half, even if some of its data is unread. This reads nothing.
    fn poll_end(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>>;
}

/// Something that the listener of the chosen task can take.
pub struct Offer(Mutex<Option<Offered>>);

pub(crate) enum Offered {
    Socket(Box<dyn ClientStream>),
    /// Only `engine` knows the type.
    Head(Box<dyn Any + Send>),
    /// See [`crate::StreamHeader::routed`].
    Route(HttpVersion),
}

/// A socket that a task has taken.
pub(crate) struct Socket {
    pub stream: Box<dyn ClientStream>,
    /// Whether the task is detached.
    pub detached: watch::Receiver<bool>,
}

impl Offer {
    pub fn of_socket(stream: impl ClientStream) -> Offer {
        Offer(Mutex::new(Some(Offered::Socket(Box::new(stream)))))
    }

    pub fn of_head(head: impl Any + Send) -> Offer {
        Offer(Mutex::new(Some(Offered::Head(Box::new(head)))))
    }

    pub(crate) fn of_route(version: HttpVersion) -> Offer {
        Offer(Mutex::new(Some(Offered::Route(version))))
    }

    /// Returns the socket, unless a task has taken it.
    pub fn into_socket(self) -> Option<Box<dyn ClientStream>> {
        match self.take()? {
            Offered::Socket(stream) => Some(stream),
            Offered::Head(_) | Offered::Route(_) => None,
        }
    }

    pub fn is_taken(&self) -> bool {
        self.0.lock().is_none()
    }

    pub(crate) fn take(&self) -> Option<Offered> {
        self.0.lock().take()
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if *self.detached.borrow() {
            self.stream.reset();
        }
    }
}
