//! Requests that leave the cluster or use `https`. They share connections, with HTTP/1.1 or HTTP/2.
//!
//! Each task has a pool of its own, so a connection is only used under the rules that allowed it.
use std::sync::Arc;

use futures::FutureExt;
use http::header::HOST;
use http::{Method, Request, Response};
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper_util::client::legacy::connect::{Connected, capture_connection};
use hyper_util::client::legacy::{self, Client};
use hyper_util::rt::TokioTimer;
use minicloud_net::TaskNet;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use wasmtime_wasi_http::{Error, WasiBody};

use super::connector::Connector;
use super::failure::{Progress, request_error};
use super::gates::Gates;
use super::timeouts::Timeouts;
use super::upload::{Attempt, Upload};
use super::{Sent, within_memory_limit};
use crate::cpu::spawner::Spawner;
use crate::guest::capability::tls::TlsClient;
use crate::limits;
use crate::local_http::content_length;

type SharedClient = Arc<Client<Connector, Attempt>>;

pub struct HttpPool {
    connector: Connector,
    pub(super) spawner: Spawner,
    gates: Gates,
    /// The client, with the `client_epoch` that it was made for.
    client: Mutex<Option<(u64, SharedClient)>>,
}

impl HttpPool {
    pub fn new(net: TaskNet, tls: Arc<TlsClient>, spawner: Spawner) -> HttpPool {
        HttpPool {
            connector: Connector { net, tls },
            spawner,
            gates: Gates::default(),
            client: Mutex::default(),
        }
    }

    pub(super) fn net(&self) -> &TaskNet {
        &self.connector.net
    }

    pub(super) async fn send(&self, request: Request<WasiBody>, timeouts: Timeouts) -> Sent {
        // The client adds this header for HTTP/1.1. Some servers reject it in HTTP/2.
        let (mut head, mut body) = request.into_parts();
        head.headers.remove(HOST);

        // WASI 0.3 cannot tell that a body is empty, and some servers reject a `GET` that may have one.
        let length = content_length(&head.headers);
        if length.is_none() && [Method::GET, Method::HEAD].contains(&head.method) {
            body = WasiBody::default();
        }

        let (upload, completion) = Upload::new(body, length);
        let response = self.send_repeatedly(head, upload, timeouts).await?;
        self.net().count_answer();

        let transmitted = async {
            // A server can answer before it has read the body. An immediate error would replace that answer.
            tokio::task::yield_now().await;
            completion.await.map_err(|_| Error::ConnectionTerminated)
        };
        let response = response.map(|body| timeouts.limit_pauses(body.map_err(Error::from)));
        Ok((response, Box::new(transmitted)))
    }

    /// A server may close a pooled connection at any moment, so the first attempt can fail by chance.
    async fn send_repeatedly(
        &self,
        head: http::request::Parts,
        upload: Upload,
        timeouts: Timeouts,
    ) -> Result<Response<Incoming>, Error> {
        let mut repeats_left = limits::HTTP_REPEATS_MAX;
        for _ in 0..limits::HTTP_ATTEMPTS_MAX {
            let Some(body) = upload.attempt() else { break };

            let request = Request::from_parts(head.clone(), body);
            let error = match self.send_once(request, timeouts).await? {
                Ok(response) => return Ok(response),
                Err(error) => error,
            };

            // RFC 9110, section 9.2.2
            let may_repeat = repeats_left > 0 && head.method.is_idempotent();
            match Progress::of(&error) {
                Progress::Unprocessed => {}
                Progress::Dropped if upload.is_unsent() => {}
                Progress::Dropped | Progress::Disconnected if may_repeat => repeats_left -= 1,
                _ => return Err(request_error(&error)),
            }
        }
        Err(Error::ConnectionTerminated)
    }

    /// The outer error is a timeout.
    async fn send_once(
        &self,
        mut request: Request<Attempt>,
        timeouts: Timeouts,
    ) -> Result<Result<Response<Incoming>, legacy::Error>, Error> {
        let mut connection = capture_connection(&mut request);
        let deadline = Instant::now() + timeouts.connect;
        let pass = timeout(timeouts.connect / 2, self.gates.enter(request.uri())).await;
        let mut pass = pass.unwrap_or_default();

        let timed_out = async {
            let is_http2 = connection
                .wait_for_connection_metadata()
                .map(|connected| connected.as_ref().is_some_and(Connected::is_negotiated_h2));
            let connected = pass.hold_until(is_http2);
            if timeout_at(deadline, connected).await.is_err() {
                return Error::ConnectionTimeout;
            }
            sleep(timeouts.first_byte).await;
            Error::ConnectionReadTimeout
        };

        let client = self.client();
        let result = tokio::select! {
            biased;
            result = client.request(request) => result,
            error = timed_out => return Err(error),
        };

        if let Err(error) = &result
            && error.is_connect()
            && Progress::of(error) != Progress::Unprocessed
        {
            pass.release_all();
        }
        Ok(result)
    }

    /// New settings get new connections, because the cluster may no longer trust a server.
    fn client(&self) -> SharedClient {
        let epoch = self.net().routes().client_epoch;
        let mut current = self.client.lock();
        current.take_if(|(made_for, _)| *made_for != epoch);

        let (_, client) = current.get_or_insert_with(|| (epoch, Arc::new(self.new_client())));
        client.clone()
    }

    fn new_client(&self) -> Client<Connector, Attempt> {
        let executor = Executor {
            net: self.net().clone(),
            spawner: self.spawner.clone(),
        };

        // hyper would repeat requests without the gate, so each of them would open a connection.
        Client::builder(executor)
            .retry_canceled_requests(false)
            .timer(TokioTimer::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(limits::HTTP_POOL_IDLE_MAX)
            .pool_max_idle_per_host(limits::HTTP_POOL_IDLE_PER_HOST_MAX)
            .http1_max_buf_size(limits::HTTP_BUFFER_BYTES_MAX)
            .http2_initial_stream_window_size(limits::HTTP2_STREAM_WINDOW_BYTES)
            .http2_initial_connection_window_size(limits::HTTP2_CONNECTION_WINDOW_BYTES)
            .http2_keep_alive_interval(limits::HTTP2_PING_INTERVAL)
            .build(self.connector.clone())
    }
}

/// Drives the connections of the pool.
#[derive(Clone)]
struct Executor {
    net: TaskNet,
    spawner: Spawner,
}

impl<F: Future<Output = ()> + Send + 'static> hyper::rt::Executor<F> for Executor {
    fn execute(&self, work: F) {
        self.spawner
            .spawn(within_memory_limit(self.net.clone(), work.map(Ok)));
    }
}

#[cfg(test)]
mod tests;
