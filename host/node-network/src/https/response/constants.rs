//! Keeps the small responses that a task has declared constant, and repeats them without the task.
//!
//! A response is valid for as long as its task gets requests, so nothing expires and nothing needs a purge.
//! See `host/decisions/0039-routes-repeat-constant-responses.md`.
use std::collections::HashMap;
use std::future::poll_fn;
use std::mem;
use std::sync::Arc;

use bytes::Bytes;
use http::header::{
    ACCEPT_ENCODING, DATE, IF_MATCH, IF_MODIFIED_SINCE, IF_NONE_MATCH, IF_UNMODIFIED_SINCE, RANGE,
    SET_COOKIE, VARY,
};
use http::request::Parts;
use http::{HeaderMap, HeaderName, HeaderValue, Method, Response, StatusCode};
use minicloud_core::http_table::HttpTarget;
use minicloud_core::id::{ServiceId, TaskId};
use minicloud_heap::Account;
use minicloud_net::RouteTable;
use parking_lot::Mutex;

use super::body::Content;
use super::compression::Coding;
use crate::https::refusal::Refusal;
use crate::https::target::Target;
use crate::limits::{HTTPS_CONSTANT_BYTES_MAX, HTTPS_CONSTANTS_BYTES_MAX};

/// With the value `true`, this header declares a response constant. Clients do not get it.
const CONSTANT: HeaderName = HeaderName::from_static("minicloud-constant");
/// A request with one of these headers always goes to a task.
const CONDITIONS: [HeaderName; 4] = [RANGE, IF_MATCH, IF_MODIFIED_SINCE, IF_UNMODIFIED_SINCE];

/// New and used responses go to the young half. When that is full, it replaces the old half.
#[derive(Default)]
pub(crate) struct Constants {
    halves: Mutex<Halves>,
    /// Counts the responses, which must not count against the client that has asked first.
    account: Account,
}

#[derive(Default)]
struct Halves {
    young: HashMap<Key, Arc<Constant>>,
    old: HashMap<Key, Arc<Constant>>,
    young_bytes: usize,
}

/// All of a request on which a constant response can depend.
#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) struct Key {
    service: ServiceId,
    /// `None` means the HTTP port of the task.
    port: Option<u16>,
    request: Vec<u8>,
    coding: Coding,
}

struct Constant {
    task: TaskId,
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
    /// The memory of the entry.
    bytes: usize,
}

impl Key {
    /// Returns `None` if only a task can answer the request. It must have no body.
    pub(crate) fn of(
        service: HttpTarget,
        target: &Target,
        head: &Parts,
        coding: Coding,
    ) -> Option<Key> {
        let has_condition = CONDITIONS
            .iter()
            .any(|name| head.headers.contains_key(name));
        if head.method != Method::GET || has_condition {
            return None;
        }

        // None of the parts can contain the separators.
        let mut request = Vec::with_capacity(128);
        request.extend_from_slice(target.authority.as_str().as_bytes());
        request.push(b'\n');
        request.extend_from_slice(target.path.as_str().as_bytes());
        for name in [ACCEPT_ENCODING, IF_NONE_MATCH] {
            request.push(b'\n');
            for value in head.headers.get_all(name) {
                request.extend_from_slice(value.as_bytes());
                request.push(b'\r');
            }
        }

        Some(Key {
            service: service.service,
            port: (!service.follows_http_port).then_some(service.port),
            request,
            coding,
        })
    }
}

impl Constants {
    pub(crate) fn find(&self, key: &Key, routes: &RouteTable) -> Option<Response<Content>> {
        let mut halves = self.halves.lock();
        let constant = match halves.young.get(key) {
            Some(constant) => constant.clone(),
            None => {
                let (key, constant) = halves.old.remove_entry(key)?;
                self.account.charge(|| halves.add(key, constant.clone()));
                constant
            }
        };
        drop(halves);

        let is_valid = routes.can_lease(key.service, constant.task);
        is_valid.then(|| constant.response())
    }

    /// Passes on the response of a task, and keeps it if it is constant. It is then compressed only once.
    pub(crate) async fn pass(
        &self,
        key: Option<Key>,
        coding: Coding,
        mut response: Response<Content>,
    ) -> Result<Response<Content>, Refusal> {
        let mark = response.headers_mut().remove(CONSTANT);
        match key {
            Some(key) if mark.is_some_and(|mark| mark == "true") && can_repeat(&response) => {
                Box::pin(self.keep(key, response)).await
            }
            _ => Ok(coding.apply(response)),
        }
    }

    async fn keep(
        &self,
        key: Key,
        mut response: Response<Content>,
    ) -> Result<Response<Content>, Refusal> {
        let Content::Task(download) = response.body_mut() else {
            return Ok(response);
        };

        let (task, mut body) = (download.task(), Vec::new());
        while let Some(frame) = poll_fn(|cx| download.source.poll_frame(cx)).await {
            let frame = frame.map_err(|_| Refusal::TaskFailed)?;
            body.extend_from_slice(&frame.into_data().unwrap_or_default());
        }

        let mut response = key
            .coding
            .apply(response.map(|_| Content::Text(body.into())));
        let Content::Text(body) = mem::take(response.body_mut()) else {
            unreachable!("a compressed text is a text");
        };

        // These are copies, because the originals would keep the buffers of the link alive.
        let constant = self.account.charge(|| {
            let mut halves = self.halves.lock();
            let constant = Arc::new(Constant::new(task, &key, &response, &body));
            halves.add(key.clone(), constant.clone());
            constant
        });
        Ok(constant.response())
    }

    pub(crate) fn forget_invalid(&self, routes: &RouteTable) {
        let Halves { young, old, .. } = &mut *self.halves.lock();
        for half in [young, old] {
            half.retain(|key, constant| routes.can_lease(key.service, constant.task));
        }
    }
}

impl Halves {
    fn add(&mut self, key: Key, constant: Arc<Constant>) {
        if self.young_bytes + constant.bytes > HTTPS_CONSTANTS_BYTES_MAX / 2 {
            self.old = mem::take(&mut self.young);
            self.young_bytes = 0;
        }
        self.young_bytes += constant.bytes;
        self.young.insert(key, constant);
    }
}

impl Constant {
    fn new(task: TaskId, key: &Key, response: &Response<Content>, body: &[u8]) -> Constant {
        /// Covers the table of a header, or that of an entry.
        const OVERHEAD_BYTES: usize = 256;

        // hyper adds the current date.
        let mut headers = HeaderMap::with_capacity(response.headers().len());
        let mut bytes = OVERHEAD_BYTES + key.request.len() + body.len();
        for (name, value) in response.headers().iter().filter(|(name, _)| *name != DATE) {
            let copy = HeaderValue::from_bytes(value.as_bytes()).expect("it is a header value");
            headers.append(name, copy);
            bytes += OVERHEAD_BYTES + name.as_str().len() + value.len();
        }

        Constant {
            task,
            status: response.status(),
            headers,
            body: Bytes::copy_from_slice(body),
            bytes,
        }
    }

    fn response(&self) -> Response<Content> {
        let mut response = Response::new(Content::Text(self.body.clone()));
        *response.status_mut() = self.status;
        *response.headers_mut() = self.headers.clone();
        response
    }
}

/// A task that declares a response for one visitor constant has made a mistake.
fn can_repeat(response: &Response<Content>) -> bool {
    let Content::Task(download) = response.body() else {
        return false;
    };
    let length = download.source.size_hint().exact();
    let mut vary = response.headers().get_all(VARY).iter();

    matches!(response.status(), StatusCode::OK | StatusCode::NOT_MODIFIED)
        && length.is_some_and(|length| length <= HTTPS_CONSTANT_BYTES_MAX)
        && vary.all(|names| names.as_bytes().eq_ignore_ascii_case(b"accept-encoding"))
        && !response.headers().contains_key(SET_COOKIE)
}
