//! Outgoing requests of `wasi:http`.
//!
//! Each plain request within the cluster uses a new connection, because a service balances connections,
//! not requests, over its tasks. Other requests go through `pool`. wasmtime-wasi-http is built without
//! its own client, so no request can bypass the virtual network.
mod cancellation;
mod connector;
mod dial;
mod failure;
mod gates;
mod lingering;
mod local;
mod measured;
mod pool;
mod route;
mod timeouts;
mod upload;

use std::collections::HashMap;
use std::future::{poll_fn, ready};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use std::time::Duration;

use bytes::Bytes;
use futures::FutureExt;
use futures::future::{Either, select};
use http::HeaderName;
use http::uri::Scheme;
use http_body_util::BodyExt;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use minicloud_net::TaskNet;
use minicloud_net::monitor::TraceContext;
use tokio::time::timeout;
use wasmtime::component::GuestTaskId;
use wasmtime_wasi_http::p2::bindings::http::types::ErrorCode as P2Error;
use wasmtime_wasi_http::p3::bindings::http::types::ErrorCode as P3Error;
use wasmtime_wasi_http::{
    DEFAULT_FORBIDDEN_HEADERS, Error, RequestOptions, WasiBody, WasiHttpHooks,
};

use super::paced::Paced;
use crate::guest::cut_off::Alive;
use crate::limits::HTTP_BUFFER_BYTES_MAX;
pub(crate) use cancellation::{Cancellations, add_p3_to_linker};
use dial::Dial;
use failure::{connect_error, is_disconnect};
use lingering::linger;
use local::LocalRequest;
pub(crate) use pool::HttpPool;
use route::Route;
use timeouts::Timeouts;

/// Drives the connection while the guest reads the response.
type Io = Box<dyn Future<Output = Result<(), Error>> + Send>;
type Sent = Result<(http::Response<WasiBody>, Io), Error>;

/// The HTTP client of one instance.
pub struct HttpClient {
    pool: Arc<HttpPool>,
    /// Makes unfinished bodies fail when the instance ends. It is created for the first request.
    alive: Option<Alive>,
    /// The request on whose behalf the instance sends its next one.
    trace: Option<TraceContext>,
    /// The same for each call of a WASI 0.3 instance. wasmtime reuses the ids, so their number is limited.
    traces: HashMap<GuestTaskId, TraceContext>,
}

impl HttpClient {
    pub fn new(pool: Arc<HttpPool>) -> HttpClient {
        HttpClient {
            pool,
            alive: None,
            trace: None,
            traces: HashMap::new(),
        }
    }

    /// Sets the trace of a WASI 0.2 instance, which handles one request at a time.
    pub fn set_trace(&mut self, trace: Option<TraceContext>) {
        self.trace = trace;
    }

    pub fn set_trace_of_call(&mut self, call: GuestTaskId, trace: Option<TraceContext>) {
        if let Some(trace) = trace {
            self.traces.insert(call, trace);
        } else if !self.traces.is_empty() {
            self.traces.remove(&call);
        }
    }

    fn send_next_for(&mut self, call: GuestTaskId) {
        self.trace = self.traces.get(&call).copied();
    }
}

impl WasiHttpHooks for HttpClient {
    /// The default method gives the same answer, but allocates for each header.
    fn is_forbidden_header(&mut self, name: &HeaderName) -> bool {
        static FORBIDDEN: [HeaderName; 9] = DEFAULT_FORBIDDEN_HEADERS;
        FORBIDDEN.contains(name)
    }

    fn default_scheme(&mut self) -> Option<Scheme> {
        Some(Scheme::HTTP)
    }

    fn send_request(
        &mut self,
        request: http::Request<WasiBody>,
        options: Option<RequestOptions>,
        response_read: Box<dyn Future<Output = Result<(), Error>> + Send>,
    ) -> Box<dyn Future<Output = Sent> + Send> {
        let mut request = request.map(|body| self.alive.get_or_insert_default().guard(body));

        // WASI 0.2 does not report how a response was read, so wasmtime passes a future that is ready.
        let is_p2 = Box::into_pin(response_read).now_or_never().is_some();
        if is_p2 {
            request = request.map(|body| linger(body, &self.pool.spawner));
        }

        let sending = measured::send(
            self.pool.clone(),
            request,
            Timeouts::new(options),
            self.trace,
        );
        Box::new(within_memory_limit(self.pool.net().clone(), sending))
    }

    fn p2_error_from_hyper(&mut self, error: &hyper::Error) -> P2Error {
        if error.is_timeout() {
            P2Error::HttpResponseTimeout
        } else if is_disconnect(error) {
            P2Error::ConnectionTerminated
        } else {
            P2Error::HttpProtocolError
        }
    }

    fn p3_error_from_hyper(&mut self, error: &hyper::Error) -> P3Error {
        if error.is_timeout() {
            P3Error::HttpResponseTimeout
        } else if is_disconnect(error) {
            P3Error::ConnectionTerminated
        } else {
            P3Error::HttpProtocolError
        }
    }
}

/// Counts what a request allocates against its task, and fails if that is too much. wasmtime runs
/// requests in Tokio tasks of their own, which continue even if the guest never runs again.
fn within_memory_limit<T>(
    net: TaskNet,
    request: impl Future<Output = Result<T, Error>>,
) -> impl Future<Output = Result<T, Error>> {
    let mut request = net.buffers().charge_future(request);
    poll_fn(move |cx| {
        if net.is_exhausted() {
            let reason = "the task has reached its memory limit".to_owned();
            return Poll::Ready(Err(Error::InternalError(Some(reason))));
        }
        Pin::new(&mut request).poll(cx)
    })
}

/// `route` is `None` unless this is a plain request within the cluster.
async fn send(
    pool: Arc<HttpPool>,
    mut request: http::Request<WasiBody>,
    route: Option<Route>,
    timeouts: Timeouts,
) -> Sent {
    let net = pool.net().clone();
    let Some(route) = route else {
        return Box::pin(pool.send(request, timeouts)).await;
    };

    *request.uri_mut() = origin_form(request.uri())?;
    let local = route.is_local().then(|| LocalRequest::new(&request, &net));
    let (response, io) = match local.flatten() {
        Some(local) => {
            let open = |choice| local.connect(&net, choice);
            let connection = route
                .connect(open, timeouts.connect)
                .await
                .map_err(connect_error)?;
            if local.is_taken() {
                local.exchange(connection, request, timeouts).await?
            } else {
                Box::pin(exchange(Dial::opened(connection), request, timeouts)).await?
            }
        }
        None => Box::pin(dial_and_exchange(net.clone(), route, request, timeouts)).await?,
    };

    net.count_answer();
    Ok((
        response,
        Box::new(within_memory_limit(net, Box::into_pin(io))),
    ))
}

async fn dial_and_exchange(
    net: TaskNet,
    route: Route,
    request: http::Request<WasiBody>,
    mut timeouts: Timeouts,
) -> Sent {
    let open = move |first_bytes: Bytes| {
        let open = move |choice| net.connect_with(choice, first_bytes.clone());
        route.connect(open, timeouts.connect)
    };

    let dial = if request.method().is_idempotent() {
        // The connection is opened with the request in it, so the wait for the response includes
        // the time to connect.
        timeouts.first_byte = timeouts.connect.saturating_add(timeouts.first_byte);
        Dial::with_first_bytes(open)
    } else {
        Dial::opened(open(Bytes::new()).await.map_err(connect_error)?)
    };

    let connect_failure = dial.failure();
    let sent = exchange(dial, request, timeouts).await;
    sent.map_err(|error| match connect_failure.get() {
        Some(failure) => connect_error(*failure),
        None => error,
    })
}

/// Sends the request by HTTP/1, and returns the response when its head has arrived.
async fn exchange(dial: Dial, request: http::Request<WasiBody>, timeouts: Timeouts) -> Sent {
    let (mut sender, driver) = http1::Builder::new()
        .max_buf_size(HTTP_BUFFER_BYTES_MAX)
        .handshake(TokioIo::new(Paced::new(dial)))
        .await?;

    let io = Box::new(async move { Ok(driver.await?) });
    let (response, io) =
        await_response(sender.send_request(request), io, timeouts.first_byte).await?;
    Ok((
        response?.map(|body| timeouts.limit_pauses(body.map_err(Error::from))),
        io,
    ))
}

/// Drives the connection until the head of the response has arrived. Returns it, and the rest of the work.
async fn await_response<T>(
    response: impl Future<Output = T>,
    io: Io,
    time_limit: Duration,
) -> Result<(T, Io), Error> {
    let mut io = Box::into_pin(io);
    let response = pin!(timeout(time_limit, response));

    let (response, io): (_, Io) = match select(response, &mut io).await {
        Either::Left((response, _)) => (response, Box::new(io)),
        Either::Right((Ok(()), response)) => (response.await, Box::new(ready(Ok(())))),
        Either::Right((Err(error), response)) => match response.now_or_never() {
            // A server can answer before it has read the request. An incomplete body reports its own error.
            Some(response) => (response, Box::new(ready(Ok(())))),
            None => return Err(error),
        },
    };
    Ok((response.map_err(|_| Error::ConnectionReadTimeout)?, io))
}

/// Returns only the path and query of a URI, as the request line needs it. Only proxies expect the
/// scheme and the host.
fn origin_form(uri: &http::Uri) -> Result<http::Uri, Error> {
    let path = uri
        .path_and_query()
        .map(|path| path.as_str())
        .filter(|path| !path.is_empty())
        .unwrap_or("/");
    path.parse().map_err(|_| Error::HttpRequestUriInvalid)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_request_line_has_only_the_path() {
        let path = |uri: &str| origin_form(&uri.parse().unwrap()).unwrap().to_string();
        assert_eq!(path("http://rng/32?x=1"), "/32?x=1");
        assert_eq!(path("http://rng"), "/");
    }
}
