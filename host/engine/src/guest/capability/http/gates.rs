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
pub(super) struct Gates(Mutex<HashMap<Authority, Weak<Semaphore>>>);

/// Keeps other requests waiting. If it is dropped, only the next one continues.
#[derive(Default)]
pub(super) struct Pass {
    gate: Option<Arc<Semaphore>>,
    turn: Option<OwnedSemaphorePermit>,
}

impl Gates {
    /// Waits until a request may take or open a connection.
    pub(super) async fn enter(&self, uri: &Uri) -> Pass {
        match uri.authority() {
            Some(server) if uri.scheme() == Some(&Scheme::HTTPS) => {
                let gate = self.gate(server);
                let turn = gate.clone().acquire_owned().await.ok();
                Pass {
                    gate: Some(gate),
                    turn,
                }
            }
            _ => Pass::default(),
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
    pub(super) async fn hold_until(&mut self, is_http2: impl Future<Output = bool>) {
        let mut is_http2 = pin!(is_http2);
        let in_time = timeout(HTTP_GATE_WAIT_MAX, &mut is_http2).await;

        // Only the next request continues, because the server may soon end this connection too.
        self.turn = None;

        let is_http2 = match in_time {
            Ok(is_http2) => is_http2,
            Err(_) => is_http2.await,
        };
        if !is_http2 {
            self.release_all();
        }
    }

    /// Lets all requests continue, because there is no connection to share.
    pub(super) fn release_all(&self) {
        if let Some(gate) = &self.gate {
            gate.close();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::{pending, ready};

    use futures::FutureExt;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_slow_or_ended_request_lets_only_one_other_continue() {
        let (gates, uri) = (Gates::default(), Uri::from_static("https://a.example/"));
        let enter = || gates.enter(&uri).now_or_never();

        let mut slow = enter().unwrap();
        timeout(2 * HTTP_GATE_WAIT_MAX, slow.hold_until(pending()))
            .await
            .unwrap_err();
        let ended = enter().unwrap();
        assert!(enter().is_none());

        drop(ended);
        let mut http1 = enter().unwrap();
        assert!(enter().is_none());

        http1.hold_until(ready(false)).await;
        assert!([enter(), enter()].iter().all(Option::is_some));
    }
}
