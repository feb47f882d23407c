//! What a connection of an HTTP task is doing: receiving the head of a request, handling a request, or
//! waiting for the next one.
mod timeouts;

use std::pin::Pin;
use std::sync::{Arc, Weak};
use std::task::Poll;

use parking_lot::Mutex;
use tokio::time::{Instant, Sleep};

use super::lag::Lag;
use super::request_body::Upload;
use crate::limits::{HTTP_HEAD_BYTES_UNDER_PRESSURE, HTTP_LAG_MAX};

/// The activity of one connection. Clones share it.
#[derive(Clone)]
pub(super) struct Activity(Arc<Mutex<State>>);

struct State {
    /// The number of [`InUse`] values.
    in_use: usize,
    upload: Lag,
    download: Lag,
    wait: Wait,
    /// The number of bytes that have arrived since the last request.
    head_bytes: usize,
    /// Whether the guest has not read the last body to its end.
    has_unread_body: bool,
    body: Weak<Upload>,
    /// When the guest last got a part of a body.
    body_read_at: Option<Instant>,
    response: Option<Stage>,
    /// Whether only the end of the connection marks the end of the last response.
    is_close_delimited: bool,
    /// Whether the client may pause its body for any time once the response has begun, as in gRPC.
    is_duplex: bool,
    stall_timer: Option<Pin<Box<Sleep>>>,
}

/// How far the response to the current request is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    Awaited,
    Begun,
}

/// What a connection waits for, and since when. If a task has too many connections, it closes them in
/// this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Wait {
    RestOfHead(Instant),
    /// The client sends a body or reads a response too slowly.
    Transfer(Instant),
    FirstRequest(Instant),
    NextRequest(Instant),
}

/// Marks a connection as in use until it is dropped. The bodies of a request and of its response each
/// hold one, because either can outlast the other.
pub(super) struct InUse(Activity);

impl Activity {
    pub(super) fn new() -> Activity {
        Activity(Arc::new(Mutex::new(State {
            in_use: 0,
            upload: Lag::default(),
            download: Lag::default(),
            wait: Wait::FirstRequest(Instant::now()),
            head_bytes: 0,
            has_unread_body: false,
            body: Weak::new(),
            body_read_at: None,
            response: None,
            is_close_delimited: false,
            is_duplex: false,
            stall_timer: None,
        })))
    }

    pub(super) fn in_use(&self) -> InUse {
        self.0.lock().in_use += 1;
        InUse(self.clone())
    }

    pub(super) fn begin_request(&self) -> InUse {
        self.0.lock().response = Some(Stage::Awaited);
        self.in_use()
    }

    pub(super) fn response(&self) -> Option<Stage> {
        self.0.lock().response
    }

    pub(super) fn mark_duplex(&self) {
        self.0.lock().is_duplex = true;
    }

    pub(super) fn mark_close_delimited(&self) {
        self.0.lock().is_close_delimited = true;
    }

    pub(super) fn is_close_delimited(&self) -> bool {
        self.0.lock().is_close_delimited
    }

    /// Whether the last response is sent, and no part of the next request has arrived.
    pub(super) fn is_idle(&self) -> bool {
        let state = self.0.lock();
        state.response.is_none()
            && state.download.while_waiting().is_none()
            && !matches!(state.wait, Wait::RestOfHead(_))
    }

    pub(super) fn begin_body(&self, upload: Weak<Upload>) {
        let mut state = self.0.lock();
        state.has_unread_body = true;
        state.body = upload;
    }

    pub(super) fn end_body(&self) {
        self.0.lock().has_unread_body = false;
    }

    /// A guest can still have the bodies of earlier requests on this connection.
    pub(super) fn is_last_body(&self, upload: &Upload) -> bool {
        std::ptr::eq(self.0.lock().body.as_ptr(), upload)
    }

    /// Takes the body of the last request away from the guest.
    pub(super) fn revoke_body(&self) {
        let body = self.0.lock().body.upgrade();
        if let Some(body) = body {
            body.revoke();
        }
    }

    /// Records that the guest waits for more of the request's body.
    pub(super) fn start_waiting_for_body(&self) {
        self.0.lock().upload.start_waiting();
    }

    pub(super) fn stop_waiting_for_body(&self) {
        let mut state = self.0.lock();
        state.upload.stop_waiting();
        state.body_read_at = Some(Instant::now());
    }

    pub(super) fn has_unread_body(&self) -> bool {
        self.0.lock().has_unread_body
    }

    /// Returns `None` while the connection handles a request, unless its client is too slow.
    pub(super) fn wait(&self) -> Option<Wait> {
        let state = self.0.lock();
        let download = state.download.while_waiting();
        if state.in_use == 0 && download.is_none() {
            return Some(state.wait);
        }

        let may_pause = state.is_duplex && state.response == Some(Stage::Begun);
        let lag = state
            .upload
            .while_waiting()
            .filter(|_| !may_pause)
            .max(download);
        let excess = lag?.checked_sub(HTTP_LAG_MAX)?;
        Some(Wait::Transfer(Instant::now() - excess))
    }

    /// Records an attempt to send a part of the response.
    pub(super) fn sent(&self, bytes: Poll<usize>) {
        let mut state = self.0.lock();
        let Poll::Ready(bytes) = bytes else {
            return state.download.start_waiting();
        };

        // The last bytes of a response can leave long after its body has ended.
        if state.download.while_waiting().is_some() && state.wait.is_for_request() {
            state.wait = Wait::NextRequest(Instant::now());
        }

        state.download.stop_waiting();
        state.download.transferred(bytes);
    }

    pub(super) fn received(&self, bytes: usize) {
        let mut state = self.0.lock();
        if state.in_use > 0 {
            state.upload.transferred(bytes);
            return;
        }

        if !matches!(state.wait, Wait::RestOfHead(_)) {
            state.wait = Wait::RestOfHead(Instant::now());
            state.head_bytes = 0;
            state.upload = Lag::default();
        }
        state.head_bytes += bytes;
    }

    pub(super) fn has_large_incomplete_head(&self) -> bool {
        let state = self.0.lock();
        let is_incomplete = state.in_use == 0 && matches!(state.wait, Wait::RestOfHead(_));
        is_incomplete && state.head_bytes >= HTTP_HEAD_BYTES_UNDER_PRESSURE
    }
}

impl Wait {
    pub(super) fn is_for_request(self) -> bool {
        matches!(self, Wait::FirstRequest(_) | Wait::NextRequest(_))
    }

    pub(super) fn since(self) -> Instant {
        match self {
            Wait::RestOfHead(since)
            | Wait::Transfer(since)
            | Wait::FirstRequest(since)
            | Wait::NextRequest(since) => since,
        }
    }
}

impl InUse {
    pub(super) fn begin_response(&self) {
        let InUse(Activity(state)) = self;
        state.lock().response = Some(Stage::Begun);
    }

    pub(super) fn end_response(&self) {
        let InUse(Activity(state)) = self;
        state.lock().response = None;
    }
}

impl Drop for InUse {
    fn drop(&mut self) {
        let InUse(Activity(state)) = self;
        let mut state = state.lock();
        state.in_use -= 1;
        state.wait = Wait::NextRequest(Instant::now());
    }
}
