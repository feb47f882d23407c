//! Outgoing requests of `wasi:http` to names and addresses of the task's own networks.
//!
//! Each request uses a new connection, because a service balances connections, not requests, over
//! its tasks. wasmtime-wasi-http is built without its own client, so no request can bypass the
//! virtual network.
mod dial;

use std::future::poll_fn;
use std::net::{IpAddr, SocketAddr};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures::future::{Either, select};
use http::uri::Scheme;
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use minicloud_net::{Connection, NetError, TaskNet};
use tokio::time::{Sleep, timeout};
use wasmtime_wasi_http::p2::bindings::http::types::ErrorCode as P2Error;
use wasmtime_wasi_http::p3::bindings::http::types::ErrorCode as P3Error;
use wasmtime_wasi_http::{Error, RequestOptions, WasiBody, WasiHttpHooks};

use crate::limits::{HTTP_BUFFER_BYTES_MAX, HTTP_CLIENT_TIMEOUT};
use dial::Dial;

const HTTP_PORT: u16 = 80;

/// Drives the connection while the guest reads the response.
type Io = Box<dyn Future<Output = Result<(), Error>> + Send>;
type Sent = Result<(http::Response<WasiBody>, Io), Error>;

/// The HTTP client of one task.
pub struct HttpClient {
    net: TaskNet,
}

impl HttpClient {
    pub fn new(net: TaskNet) -> HttpClient {
        HttpClient { net }
    }
}

impl WasiHttpHooks for HttpClient {
    fn default_scheme(&mut self) -> Option<Scheme> {
        Some(Scheme::HTTP)
    }

    /// Only plain HTTP, because the connections between nodes are encrypted already. A guest can
    /// still use a TLS implementation of its own.
    fn is_supported_scheme(&mut self, scheme: &Scheme) -> bool {
        *scheme == Scheme::HTTP
    }

    fn send_request(
        &mut self,
        request: http::Request<WasiBody>,
        options: Option<RequestOptions>,
        response_read: Box<dyn Future<Output = Result<(), Error>> + Send>,
    ) -> Box<dyn Future<Output = Sent> + Send> {
        drop(response_read);
        let sending = send(self.net.clone(), request, Timeouts::new(options));
        Box::new(within_memory_limit(self.net.clone(), sending))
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

fn is_disconnect(error: &hyper::Error) -> bool {
    error.is_incomplete_message()
        || error.is_canceled()
        || error.is_closed()
        || error.is_body_write_aborted()
}

async fn send(net: TaskNet, mut request: http::Request<WasiBody>, timeouts: Timeouts) -> Sent {
    let target = Target::of(request.uri())?;
    *request.uri_mut() = origin_form(request.uri())?;
    let addresses = target.addresses(&net).map_err(connect_error)?;
    let task_net = net.clone();

    let open = move |first_bytes: Bytes| async move {
        let connecting = connect(net, addresses, target.port, first_bytes);
        match timeout(timeouts.connect, connecting).await {
            Ok(connected) => connected,
            Err(_) => Err(NetError::TimedOut),
        }
    };
    let (dial, response_timeout) = if request.method().is_idempotent() {
        // The connection is opened with the request in it, so the wait for the response includes
        // the time to connect.
        let response_timeout = timeouts.connect.saturating_add(timeouts.first_byte);
        (Dial::with_first_bytes(open), response_timeout)
    } else {
        let connection = open(Bytes::new()).await.map_err(connect_error)?;
        (Dial::opened(connection), timeouts.first_byte)
    };

    let connect_failure = dial.failure();
    let sent = exchange(dial, request, response_timeout, timeouts.between_bytes).await;
    let (response, io) = sent.map_err(|error| match connect_failure.get() {
        Some(failure) => connect_error(*failure),
        None => error,
    })?;
    Ok((
        response,
        Box::new(within_memory_limit(task_net, Box::into_pin(io))),
    ))
}

/// Sends the request, and returns the response when its head has arrived.
async fn exchange(
    dial: Dial,
    request: http::Request<WasiBody>,
    response_timeout: Duration,
    between_bytes: Duration,
) -> Sent {
    let (mut sender, driver) = http1::Builder::new()
        .max_buf_size(HTTP_BUFFER_BYTES_MAX)
        .handshake(TokioIo::new(dial))
        .await?;
    let mut driver = Box::pin(driver);
    let first_done = {
        let response = pin!(timeout(response_timeout, sender.send_request(request)));
        match select(response, &mut driver).await {
            Either::Left((response, _)) => Either::Left(response),
            // The connection has ended. The response is either complete, or it will never arrive.
            Either::Right((ended, response)) => Either::Right((ended, response.await)),
        }
    };

    let (response, io): (_, Io) = match first_done {
        Either::Left(response) => (response, Box::new(async move { Ok(driver.await?) })),
        Either::Right((ended, response)) => (response, Box::new(async move { Ok(ended?) })),
    };
    let response = response.map_err(|_| Error::ConnectionReadTimeout)??;
    let response = response.map(|body| TimedBody::new(body, between_bytes).boxed_unsync());
    Ok((response, io))
}

/// Connects to the first address that accepts the connection.
async fn connect(
    net: TaskNet,
    addresses: Vec<IpAddr>,
    port: u16,
    first_bytes: Bytes,
) -> Result<Connection, NetError> {
    let mut last_error = NetError::NameNotFound;
    for address in addresses {
        let address = SocketAddr::new(address, port);
        match net.connect_with(address, first_bytes.clone()).await {
            Ok(connection) => return Ok(connection),
            Err(error) => last_error = error,
        }
    }
    Err(last_error)
}

fn connect_error(error: NetError) -> Error {
    match error {
        NetError::NameNotFound => Error::DnsError {
            rcode: Some("NXDOMAIN".to_owned()),
            info_code: None,
        },
        NetError::Refused => Error::ConnectionRefused,
        NetError::TimedOut => Error::ConnectionTimeout,
        NetError::Unreachable => Error::DestinationIpUnroutable,
        NetError::TooManySockets => Error::ConnectionLimitReached,
        NetError::Reset | NetError::Aborted | NetError::Broken => Error::ConnectionTerminated,
        other => Error::InternalError(Some(other.to_string())),
    }
}

/// The host and port of a request.
struct Target {
    host: String,
    port: u16,
}

impl Target {
    fn of(uri: &http::Uri) -> Result<Target, Error> {
        let authority = uri.authority().ok_or(Error::HttpRequestUriInvalid)?;
        Ok(Target {
            host: authority.host().to_owned(),
            port: authority.port_u16().unwrap_or(HTTP_PORT),
        })
    }

    fn addresses(&self, net: &TaskNet) -> Result<Vec<IpAddr>, NetError> {
        // A URI has an IPv6 address in brackets.
        let host = self
            .host
            .strip_prefix('[')
            .and_then(|host| host.strip_suffix(']'))
            .unwrap_or(&self.host);
        match host.parse() {
            Ok(address) => Ok(vec![address]),
            Err(_) => net.resolve(host),
        }
    }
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

#[derive(Clone, Copy)]
struct Timeouts {
    connect: Duration,
    first_byte: Duration,
    between_bytes: Duration,
}

impl Timeouts {
    fn new(options: Option<RequestOptions>) -> Timeouts {
        let options = options.unwrap_or_default();
        let limited = |timeout: Option<Duration>| match timeout {
            Some(timeout) => timeout.min(HTTP_CLIENT_TIMEOUT),
            None => HTTP_CLIENT_TIMEOUT,
        };
        Timeouts {
            connect: limited(options.connect_timeout),
            first_byte: limited(options.first_byte_timeout),
            between_bytes: limited(options.between_bytes_timeout),
        }
    }
}

/// The body of a response. It fails if no bytes arrive for `timeout`.
struct TimedBody {
    incoming: Incoming,
    timeout: Duration,
    /// The timeout of the current wait.
    waiting: Option<Pin<Box<Sleep>>>,
}

impl TimedBody {
    fn new(incoming: Incoming, timeout: Duration) -> TimedBody {
        TimedBody {
            incoming,
            timeout,
            waiting: None,
        }
    }
}

impl Body for TimedBody {
    type Data = Bytes;
    type Error = Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Error>>> {
        match Pin::new(&mut self.incoming).poll_frame(cx) {
            Poll::Ready(frame) => {
                self.waiting = None;
                Poll::Ready(frame.map(|frame| frame.map_err(Error::from)))
            }
            Poll::Pending => {
                let timeout = self.timeout;
                let waiting = self
                    .waiting
                    .get_or_insert_with(|| Box::pin(tokio::time::sleep(timeout)));
                ready!(waiting.as_mut().poll(cx));
                Poll::Ready(Some(Err(Error::ConnectionReadTimeout)))
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming.size_hint()
    }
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

    #[test]
    fn a_target_has_port_80_unless_the_uri_names_another() {
        let target = |uri: &str| {
            let target = Target::of(&uri.parse().unwrap()).unwrap();
            (target.host, target.port)
        };
        assert_eq!(target("http://rng/"), ("rng".to_owned(), 80));
        assert_eq!(
            target("http://10.0.0.2:8080/"),
            ("10.0.0.2".to_owned(), 8080)
        );
        assert!(Target::of(&"/32".parse().unwrap()).is_err());
    }
}
