//! Servers that never answer, but send endless data that a client has to parse and ignore.
use std::io;
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpListener;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;
use tokio_rustls::rustls::pki_types::pem::PemObject;

use super::world::{PUBLIC, World};

const INTERIM_RESPONSE: &[u8] = b"HTTP/1.1 102 Processing\r\n\r\n";
const SETTINGS_FRAME: &[u8] = &[0, 0, 0, 4, 0, 0, 0, 0, 0];
const UNKNOWN_FRAME: &[u8] = &[0, 0, 0, 99, 0, 0, 0, 0, 0];

/// Starts a server for one connection of HTTP/1.1, and one for HTTP/2. Returns their URLs.
pub(super) fn start(world: &World) -> [String; 2] {
    let runtime = &world.runtime;
    let [(http1, plain_url), (http2, tls_url)] = ["http", "https"].map(|scheme| {
        let bind = || runtime.block_on(TcpListener::bind((PUBLIC, 0)));
        let listener = world.machines.hub.enter(bind).unwrap();
        let url = format!("{scheme}://{}/", listener.local_addr().unwrap());
        (listener, url)
    });

    let tls = acceptor(world);
    runtime.spawn(async move {
        let (stream, _) = http1.accept().await?;
        flood(stream, &[], INTERIM_RESPONSE).await
    });
    runtime.spawn(async move {
        let (stream, _) = http2.accept().await?;
        flood(tls.accept(stream).await?, SETTINGS_FRAME, UNKNOWN_FRAME).await
    });
    [plain_url, tls_url]
}

async fn flood(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    first: &[u8],
    repeated: &[u8],
) -> io::Result<()> {
    stream.read_u8().await?;
    stream.write_all(first).await?;

    let data = repeated.repeat(10_000);
    loop {
        stream.write_all(&data).await?;
    }
}

fn acceptor(world: &World) -> TlsAcceptor {
    let certificate = PemObject::from_pem_file(world.nginx.file("api.pem")).unwrap();
    let key = PemObject::from_pem_file(world.nginx.file("key.pem")).unwrap();

    let provider = tokio_rustls::rustls::crypto::aws_lc_rs::default_provider();
    let mut config = ServerConfig::builder_with_provider(Arc::new(provider))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_no_client_auth()
        .with_single_cert(vec![certificate], key)
        .unwrap();
    config.alpn_protocols = vec![b"h2".to_vec()];
    Arc::new(config).into()
}
