//! An HTTP server that only sends a constant. It shows what the kernel, hyper and the client cost.
use std::convert::Infallible;

use anyhow::Context;
use bytes::Bytes;
use http::Response;
use http_body_util::Full;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;

#[tokio::main]
async fn main() -> anyhow::Result<()> {
    let address = std::env::args()
        .nth(1)
        .context("usage: bare-hyper ADDRESS")?;
    let listener = TcpListener::bind(address).await?;

    loop {
        let (stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;

        let service = service_fn(|_| async {
            let body = Full::new(Bytes::from_static(b"HASHER running on hyper\n"));
            Ok::<_, Infallible>(Response::new(body))
        });
        tokio::spawn(http1::Builder::new().serve_connection(TokioIo::new(stream), service));
    }
}
