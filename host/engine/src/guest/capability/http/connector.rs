//! Opens the connections of a task's pool, on the virtual network.
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use http::Uri;
use http::uri::Scheme;
use hyper::rt::{Read, ReadBufCursor, Write};
use hyper_util::client::legacy::connect::{Connected, Connection};
use hyper_util::rt::TokioIo;
use minicloud_net::TaskNet;
use wasmtime_wasi_tls::TlsTransport;

use super::route::Target;
use crate::guest::capability::paced::Paced;
use crate::guest::capability::tls::TlsClient;

const HTTP2: &[u8] = b"h2";
const HTTP1: &[u8] = b"http/1.1";

type BoxError = Box<dyn std::error::Error + Send + Sync>;

#[derive(Clone)]
pub(super) struct Connector {
    pub net: TaskNet,
    pub tls: Arc<TlsClient>,
}

pub(super) struct Stream {
    io: TokioIo<Box<dyn TlsTransport>>,
    is_http2: bool,
}

impl Connector {
    async fn connect(self, uri: Uri) -> Result<Stream, BoxError> {
        let Target { host, port } = Target::of(&uri)?;
        let is_https = uri.scheme() == Some(&Scheme::HTTPS);
        if is_https && let Some(connection) = self.net.connect_https_route(&host, port).await? {
            return Ok(Stream {
                is_http2: true,
                io: TokioIo::new(Box::new(Paced::new(connection))),
            });
        }

        let connection = self.net.connect_http_host(&host, port).await?;
        if !is_https {
            return Ok(Stream {
                is_http2: false,
                io: TokioIo::new(Box::new(Paced::new(connection))),
            });
        }

        let stream = self
            .tls
            .negotiate(&host, connection, &[HTTP2, HTTP1])
            .await?;
        Ok(Stream {
            is_http2: stream.get_ref().1.alpn_protocol() == Some(HTTP2),
            io: TokioIo::new(Box::new(stream)),
        })
    }
}

impl tower_service::Service<Uri> for Connector {
    type Response = Stream;
    type Error = BoxError;
    type Future = BoxFuture<'static, Result<Stream, BoxError>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), BoxError>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(self.clone().connect(uri))
    }
}

impl Connection for Stream {
    fn connected(&self) -> Connected {
        let connected = Connected::new();
        if self.is_http2 {
            connected.negotiated_h2()
        } else {
            connected
        }
    }
}

impl Read for Stream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_read(cx, buffer)
    }
}

impl Write for Stream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.io).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.io).poll_shutdown(cx)
    }
}
