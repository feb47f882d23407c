//! Serves the connection of one client: TLS, HTTP/1 or HTTP/2, and an upgraded protocol such as WebSocket.
pub(super) mod arrival;
pub(super) mod handshake;
mod proxy_protocol;
pub(super) mod tasks;
mod transport;

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::Arc;

use futures::FutureExt;
use futures::future::BoxFuture;
use hyper::server::conn::{http1, http2};
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use minicloud_net::RouteEntry;
use minicloud_net::monitor::Cause;
use parking_lot::Mutex;
use tokio::time::sleep;
use tracing::debug;

use crate::https::Proxy;
use crate::https::activity::Activity;
use crate::https::client::Client;
use crate::https::fairness::share::Share;
use crate::https::headers;
use crate::https::origin::{Origin, Side};
use crate::https::request;
use crate::limits;
use arrival::Arrival;
use handshake::{ALPN_ACME, ALPN_HTTP2};
use transport::{Stream, Transport};

/// How a client starts HTTP/2 without TLS (RFC 9113, section 3.4).
const HTTP2_START: &[u8; 4] = b"PRI ";

pub(super) async fn serve(proxy: Arc<Proxy>, mut arrival: Arrival, side: Side) {
    let Some((origin, peeked)) = Origin::of(&proxy, &mut arrival, side).await else {
        return;
    };

    let is_proxy = origin.is_trusted_proxy(&proxy.settings().clients);
    let lane = (!is_proxy).then(|| proxy.turns.lane(origin.address));
    let share = Share::new(proxy.budget.clone(), origin.address, lane);
    let _ended = share.ended().drop_guard_ref();

    let client = Arc::new(Client {
        proxy,
        address: headers::address(origin.address),
        origin,
        activity: Activity::new(),
        share: share.clone(),
        tunnel: Mutex::default(),
        port_closed: arrival.port_closed,
    });

    // The timer comes first. A client that uses up each turn would otherwise keep it from expiring.
    let transport = Transport::new(arrival.stream, peeked, client.activity.clone());
    tokio::select! {
        biased;
        () = client.has_timed_out() => {}
        () = share.ended().cancelled() => client.proxy.count_refusal(Cause::NodeMemory, ""),
        () = share.clone().run(client.negotiate(transport, arrival.entry)) => {}
        () = arrival.revoked => {}
    }
}

impl Client {
    async fn negotiate(self: &Arc<Self>, mut transport: Transport, mut entry: RouteEntry) {
        // A browser sends plain HTTP if its user types `shop.localhost:8443`.
        if entry == RouteEntry::Tls
            && transport
                .peek()
                .await
                .is_some_and(|[byte]| byte.is_ascii_uppercase())
        {
            entry = RouteEntry::Http;
        }

        // A balancer that has ended TLS passes gRPC on as plain HTTP/2.
        let settings = self.proxy.settings();
        let is_plain_http2 = entry == RouteEntry::Http
            && (self.origin.had_tls || self.origin.is_trusted_proxy(&settings.clients))
            && transport.peek().await == Some(HTTP2_START);
        if entry == RouteEntry::Tls && !self.origin.admit_handshake(&self.proxy, &settings.clients)
        {
            return self.proxy.count_refusal(Cause::RateLimit, "");
        }
        drop(settings);

        let stream = match entry {
            RouteEntry::Http if !is_plain_http2 => {
                return self.serve_http1(Box::new(transport), entry).await;
            }
            RouteEntry::Http | RouteEntry::Direct => {
                return self.serve_http2(Box::new(transport), entry).await;
            }
            RouteEntry::Tls => Box::pin(self.proxy.tls.accept(transport, &self.proxy)).await,
        };

        // An error of a connection concerns only its client.
        let stream = match stream {
            Ok(stream) => stream,
            Err(error) => return debug!(%error, "a TLS handshake failed"),
        };
        match stream.get_ref().1.alpn_protocol() {
            Some(ALPN_ACME) => {}
            Some(ALPN_HTTP2) => self.serve_http2(stream, entry).await,
            _ => self.serve_http1(stream, entry).await,
        }
    }

    fn serve_http1(
        self: &Arc<Self>,
        stream: Box<dyn Stream>,
        entry: RouteEntry,
    ) -> BoxFuture<'_, ()> {
        let service = service_fn(move |request| {
            request::answer(self.clone(), entry, request).map(Ok::<_, Infallible>)
        });
        let serving = http1::Builder::new()
            .header_read_timeout(None)
            .max_buf_size(limits::HTTPS_HEAD_BYTES_MAX)
            .serve_connection(TokioIo::new(stream), service)
            .with_upgrades();
        self.drive(serving, |serving| serving.graceful_shutdown())
    }

    fn serve_http2(
        self: &Arc<Self>,
        stream: Box<dyn Stream>,
        entry: RouteEntry,
    ) -> BoxFuture<'_, ()> {
        let streams_max = match entry {
            RouteEntry::Direct => limits::HTTPS_TASK_STREAMS_MAX,
            _ => limits::HTTPS_STREAMS_MAX,
        };

        let service = service_fn(move |request| {
            request::answer(self.clone(), entry, request).map(Ok::<_, Infallible>)
        });
        let serving = http2::Builder::new(self.share.clone())
            .max_concurrent_streams(streams_max)
            .max_header_list_size(limits::HTTPS_HEAD_BYTES_MAX as u32)
            .max_send_buf_size(limits::HTTPS_BUFFER_BYTES_MAX)
            .initial_stream_window_size(limits::HTTPS_STREAM_WINDOW_BYTES)
            .initial_connection_window_size(limits::HTTPS_CONNECTION_WINDOW_BYTES)
            .serve_connection(TokioIo::new(stream), service);
        self.drive(serving, |serving| serving.graceful_shutdown())
    }

    /// Runs a connection of hyper, and then its tunnel. `shut_down` makes it end after its current requests.
    fn drive<'a, F>(&'a self, serving: F, shut_down: fn(Pin<&mut F>)) -> BoxFuture<'a, ()>
    where
        F: Future<Output: Send> + Send + 'a,
    {
        let mut serving = Box::pin(serving);
        Box::pin(async move {
            tokio::select! {
                biased;
                _ = &mut serving => {}
                () = self.must_close() => {
                    shut_down(serving.as_mut());
                    serving.await;
                }
            }

            let tunnel = self.tunnel.lock().take();
            if let Some(tunnel) = tunnel {
                tunnel.await;
            }
        })
    }

    async fn must_close(&self) {
        let idle = self.activity.has_been_idle(limits::HTTPS_IDLE_TIMEOUT);
        self.port_closed.run_until_cancelled(idle).await;

        // Clients do not repeat the first request of a connection.
        if !self.activity.has_had_request() {
            sleep(limits::HTTPS_CLOSE_TIMEOUT).await;
        }
    }

    /// Returns if the client sends no first request, or ignores that its idle connection is closing.
    async fn has_timed_out(&self) {
        sleep(limits::HTTPS_FIRST_REQUEST_TIMEOUT).await;
        if self.activity.has_had_request() {
            self.activity
                .has_been_idle(limits::HTTPS_IDLE_TIMEOUT + limits::HTTPS_CLOSE_TIMEOUT)
                .await;
        }
    }
}
