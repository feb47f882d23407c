//! Passes the socket of a client to the server of a task on this node, so that nobody has to copy its
//! bytes.
//!
//! The switch routes such a connection like any other, and creates its pipes. They stay empty, but
//! they count as a connection of the task and as load of the backend.
use std::pin::Pin;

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
}

/// A socket that the listener of the chosen task can take.
pub struct Offer(Mutex<Option<Box<dyn ClientStream>>>);

/// A socket that a task has taken.
pub(crate) struct Socket {
    pub stream: Box<dyn ClientStream>,
    /// Whether the task is detached.
    pub detached: watch::Receiver<bool>,
}

impl Offer {
    pub fn new(stream: impl ClientStream) -> Offer {
        Offer(Mutex::new(Some(Box::new(stream))))
    }

    /// Returns the socket, unless a task has taken it.
    pub fn withdraw(&self) -> Option<Box<dyn ClientStream>> {
        self.0.lock().take()
    }

    pub(crate) fn take(&self, detached: watch::Receiver<bool>) -> Option<Socket> {
        let stream = self.withdraw()?;
        Some(Socket { stream, detached })
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        if *self.detached.borrow() {
            self.stream.reset();
        }
    }
}
