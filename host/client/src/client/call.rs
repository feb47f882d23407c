//! Sends HTTP requests over the socket and reads the responses.
use std::io;
use std::time::Instant;

use bytes::Bytes;
use futures::{Stream, TryStreamExt};
use http_body_util::{BodyExt, Full, Limited, StreamBody};
use hyper::body::{Body, Frame, Incoming};
use hyper::client::conn::http1;
use hyper::header::{self, HeaderValue};
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::error::broken;
use super::{Client, ClientError, Download, Lines, NetworkStream, Result};
use crate::remote::{self, MANAGERS_HEADER, PUBLIC_ADDRESSES_HEADER, TRY_ANOTHER_HEADER};
use crate::socket;

/// The name of the protocol of raw streams in the `upgrade` header.
pub const UPGRADE_PROTOCOL: &str = "minicloud-stream";
/// With it, a later node refuses this version once it is too old.
const USER_AGENT: &str = concat!("minicloud/", env!("CARGO_PKG_VERSION"));
/// The maximum size of a response body that is read into memory at once, in bytes.
const RESPONSE_BYTES_MAX: usize = 256 << 20;
/// The number of managers that one request tries.
const MANAGERS_TRIED_MAX: usize = 3;

impl Client {
    pub(super) async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        let response = self.exchange(Method::GET, path, "", Bytes::new()).await?;
        read_json(response).await
    }

    pub(super) async fn send<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T> {
        let body = serde_json::to_vec(body).map_err(broken)?;
        let response = self
            .exchange(method, path, "application/json", body.into())
            .await?;
        read_json(response).await
    }

    pub(super) async fn upload<T: DeserializeOwned>(&self, path: &str, body: Bytes) -> Result<T> {
        let response = self
            .exchange(Method::POST, path, "application/wasm", body)
            .await?;
        read_json(response).await
    }

    pub(super) async fn upload_stream<T: DeserializeOwned>(
        &self,
        path: &str,
        content_type: &'static str,
        body: impl Stream<Item = io::Result<Bytes>> + Send + Unpin + 'static,
    ) -> Result<T> {
        let request = self.request(Method::POST, path, content_type, Bytes::new())?;
        let request = request.map(|_| StreamBody::new(body.map_ok(Frame::data)));
        read_json(self.dispatch(request).await?).await
    }

    pub(super) async fn stream<T>(&self, path: &str) -> Result<Lines<T>> {
        let response = self.exchange(Method::GET, path, "", Bytes::new()).await?;
        Ok(Lines::new(success(response).await?.into_body()))
    }

    pub(super) async fn get_bytes(&self, path: &str) -> Result<Download> {
        let response = self.exchange(Method::GET, path, "", Bytes::new()).await?;
        Ok(Download::new(success(response).await?.into_body()))
    }

    pub(super) async fn send_for_lines<T>(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Lines<T>> {
        Ok(Lines::new(self.send_for_body(path, body).await?))
    }

    pub(super) async fn send_for_bytes(
        &self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<Download> {
        Ok(Download::new(self.send_for_body(path, body).await?))
    }

    async fn send_for_body(&self, path: &str, body: &impl Serialize) -> Result<Incoming> {
        let body = serde_json::to_vec(body).map_err(broken)?;
        let response = self
            .exchange(Method::POST, path, "application/json", body.into())
            .await?;
        Ok(success(response).await?.into_body())
    }

    pub(super) async fn upgrade(&self, path: &str) -> Result<NetworkStream> {
        let mut request = self.request(Method::POST, path, "", Bytes::new())?;
        let headers = request.headers_mut();
        headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        headers.insert(header::UPGRADE, HeaderValue::from_static(UPGRADE_PROTOCOL));

        let response = self.dispatch_to_any(request).await?;
        if response.status() == StatusCode::SWITCHING_PROTOCOLS {
            return hyper::upgrade::on(response)
                .await
                .map(TokioIo::new)
                .map_err(broken);
        }

        success(response).await?;
        Err(broken("the node did not switch protocols"))
    }

    /// Sends a request and returns the response, whatever its status. If `content_type` is empty,
    /// the request has no such header.
    async fn exchange(
        &self,
        method: Method,
        path: &str,
        content_type: &'static str,
        body: Bytes,
    ) -> Result<Response<Incoming>> {
        let request = self.request(method, path, content_type, body)?;
        self.dispatch_to_any(request).await
    }

    /// Repeats the request on other managers while it is certain that it has changed nothing.
    async fn dispatch_to_any(&self, request: Request<Full<Bytes>>) -> Result<Response<Incoming>> {
        let Some(remote) = &self.remote else {
            return self.dispatch(request).await;
        };

        for _ in 1..MANAGERS_TRIED_MAX {
            let began = Instant::now();
            let result = self.dispatch(request.clone()).await;
            let can_repeat = match &result {
                Ok(response) => response.headers().contains_key(TRY_ANOTHER_HEADER),
                Err(ClientError::Io(_)) => request.method() == Method::GET,
                Err(_) => false,
            };
            if !can_repeat || !remote.fail_over(began) {
                return result;
            }
        }
        self.dispatch(request).await
    }

    fn request(
        &self,
        method: Method,
        path: &str,
        content_type: &'static str,
        body: Bytes,
    ) -> Result<Request<Full<Bytes>>> {
        let mut request = Request::builder()
            .method(method)
            .uri(path)
            .header(header::HOST, "minicloud")
            .header(header::USER_AGENT, USER_AGENT)
            .header(header::TE, "trailers");
        if !content_type.is_empty() {
            request = request.header(header::CONTENT_TYPE, content_type);
        }
        request.body(Full::new(body)).map_err(broken)
    }

    /// Opens a connection and sends the request over it.
    async fn dispatch<B>(&self, request: Request<B>) -> Result<Response<Incoming>>
    where
        B: Body<Data = Bytes, Error: std::error::Error + Send + Sync> + Send + 'static,
    {
        let stream: Box<dyn remote::Stream> = match &self.remote {
            Some(remote) => remote.open().await?,
            None => {
                let connected = socket::connect(&self.socket).await;
                Box::new(connected.map_err(|error| ClientError::connecting(&self.socket, error))?)
            }
        };
        let (mut sender, connection) = http1::handshake(TokioIo::new(stream))
            .await
            .map_err(broken)?;

        // This task ends after the response, or when its body or the upgraded stream is dropped.
        tokio::spawn(connection.with_upgrades());
        let response = sender.send_request(request).await.map_err(broken)?;

        let managers = response.headers().get(MANAGERS_HEADER);
        if let (Some(remote), Some(Ok(list))) = (&self.remote, managers.map(HeaderValue::to_str)) {
            remote.learn_managers(list.split(',').flat_map(str::parse).collect());
        }
        let public = response.headers().get(PUBLIC_ADDRESSES_HEADER);
        if let (Some(remote), Some(Ok(list))) = (&self.remote, public.map(HeaderValue::to_str)) {
            remote.learn_public_addresses(list.split_terminator(',').map(str::to_owned).collect());
        }
        Ok(response)
    }
}

async fn read_json<T: DeserializeOwned>(response: Response<Incoming>) -> Result<T> {
    let response = success(response).await?;
    let body = read_body(response).await?;
    serde_json::from_slice(&body).map_err(broken)
}

/// Returns the response if its status means success. Otherwise, returns the error in its body.
async fn success(response: Response<Incoming>) -> Result<Response<Incoming>> {
    let status = response.status();
    if status.is_success() {
        return Ok(response);
    }

    let body = read_body(response).await?;
    Err(ClientError::from_response(status.as_u16(), &body))
}

async fn read_body(response: Response<Incoming>) -> Result<Bytes> {
    let body = Limited::new(response.into_body(), RESPONSE_BYTES_MAX);
    let collected = body.collect().await.map_err(broken)?;
    Ok(collected.to_bytes())
}
