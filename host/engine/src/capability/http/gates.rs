//! Lets concurrent requests share a new HTTP/2 connection.
//!
//! The protocol is known only after the TLS handshake. hyper would therefore open a connection for each
//! waiting request, and close all but one.
use std::collections::HashMap;
use std::pin::pin;
use std::sync::{Arc, Weak};

use http::Uri;
use http::uri::{Authority, Scheme};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::timeout;

use crate::limits::HTTP_GATE_WAIT_MAX;

/// A gate for each `https` server to which requests need a connection.
#[derive(Default)]
pub struct Gates(Mutex<HashMap<Authority, Weak<Semaphore>>>);

/// Keeps other requests waiting. If it is dropped, all of them continue at once.
#[derive(Default)]
pub struct Pass(Option<OwnedSemaphorePermit>);

impl Gates {
    /// Waits until a request may take or open a connection.
    pub async fn enter(&self, uri: &Uri) -> Pass {
        match uri.authority() {
            Some(server) if uri.scheme() == Some(&Scheme::HTTPS) => {
                Pass(self.gate(server).acquire_owned().await.ok())
            }
            _ => Pass(None),
        }
    }

    fn gate(&self, server: &Authority) -> Arc<Semaphore> {
        let mut gates = self.0.lock();
        if let Some(gate) = gates.get(server).and_then(Weak::upgrade) {
            return gate;
        }

        if gates.len() == gates.capacity() {
            gates.retain(|_, gate| gate.strong_count() > 0);
        }
        let gate = Arc::new(Semaphore::new(1));
        gates.insert(server.clone(), Arc::downgrade(&gate));
        gate
    }
}

impl Pass {
    /// Waits until the request has a connection, and `is_http2` reports its protocol.
    pub async fn hold_until(mut self, is_http2: impl Future<Output = bool>) {
        let mut is_http2 = pin!(is_http2);
        match timeout(HTTP_GATE_WAIT_MAX, &mut is_http2).await {
            // Only the next request continues, because the server may soon end this connection too.
            Ok(true) => self.0 = None,
            Ok(false) => drop(self),
            Err(_) => {
                drop(self);
                is_http2.await;
            }
        }
    }
}

impl Drop for Pass {
    fn drop(&mut self) {
        if let Some(permit) = &self.0 {
            permit.semaphore().close();
        }
    }
}
