//! Reads the header of the PROXY protocol, version 1 or 2, with which a balancer starts a connection.
//!
//! The header is never optional. If it were, a client could send its own through a balancer that sends none.
use std::io;
use std::net::IpAddr;

use minicloud_core::spec::RoutePorts;
use proxy_header::{Error, ParseConfig, ProxyHeader};
use tokio::io::AsyncReadExt;

use super::transport::Stream;
use crate::limits::HTTPS_PROXY_HEADER_BYTES_MAX;

#[derive(Debug, PartialEq)]
pub(super) struct Header {
    /// `None` if the balancer connects for itself, as in a health check.
    pub client: Option<IpAddr>,
    /// Whether the client has used TLS to reach the balancer.
    pub has_tls: bool,
    /// The bytes that were read after the header.
    pub rest: Vec<u8>,
}

/// The error has the kind `InvalidData` if the connection starts with something else.
pub(super) async fn read(stream: &mut dyn Stream, https_port: u16) -> io::Result<Header> {
    let mut bytes = Vec::with_capacity(HTTPS_PROXY_HEADER_BYTES_MAX);
    while bytes.len() < HTTPS_PROXY_HEADER_BYTES_MAX {
        if stream.read_buf(&mut bytes).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }

        let (header, length) = match ProxyHeader::parse(&bytes, ParseConfig::default()) {
            Ok(parsed) => parsed,
            Err(Error::BufferTooShort) => continue,
            Err(_) => break,
        };

        // Version 1 has no field for TLS, and most balancers leave out that of version 2.
        let addresses = header.proxied_address();
        let port = addresses.map(|addresses| addresses.destination.port());
        return Ok(Header {
            client: addresses.map(|addresses| addresses.source.ip().to_canonical()),
            has_tls: header.ssl().is_some_and(|ssl| ssl.client_ssl())
                || port
                    .is_some_and(|port| [RoutePorts::STANDARD.https, https_port].contains(&port)),
            rest: bytes[length..].to_vec(),
        });
    }
    Err(io::ErrorKind::InvalidData.into())
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncWriteExt, duplex};

    use super::*;

    const SIGNATURE: &[u8] = b"\r\n\r\n\0\r\nQUIT\n";
    /// From 192.0.2.1:1 to 192.0.2.2:80.
    const ADDRESSES: &[u8] = &[192, 0, 2, 1, 192, 0, 2, 2, 0, 1, 0, 80];
    const TLS_FIELD: &[u8] = &[0x20, 0, 5, 1, 0, 0, 0, 0];

    /// Sends the bytes in pieces of this size.
    async fn read_from(bytes: Vec<u8>, piece_bytes: usize) -> Result<Header, io::ErrorKind> {
        let (mut balancer, mut node) = duplex(piece_bytes);
        tokio::spawn(async move { balancer.write_all(&bytes).await });
        read(&mut node, 8443).await.map_err(|error| error.kind())
    }

    #[tokio::test]
    async fn both_versions_are_read_at_once_and_byte_by_byte() {
        let text = |line: &str| format!("PROXY {line}\r\n").into_bytes();
        let client = Some("192.0.2.1");

        for (bytes, client, has_tls) in [
            (text("TCP4 192.0.2.1 192.0.2.2 1 80"), client, false),
            (text("TCP4 192.0.2.1 192.0.2.2 1 443"), client, true),
            (text("TCP6 ::ffff:192.0.2.1 ::1 1 8443"), client, true),
            (
                text("TCP6 2001:db8::1 ::1 1 80"),
                Some("2001:db8::1"),
                false,
            ),
            (text("UNKNOWN"), None, false),
            ([SIGNATURE, &[0x20, 0, 0, 0]].concat(), None, false),
            (
                [SIGNATURE, &[0x21, 0x11, 0, 12], ADDRESSES].concat(),
                client,
                false,
            ),
            (
                [SIGNATURE, &[0x21, 0x11, 0, 20], ADDRESSES, TLS_FIELD].concat(),
                client,
                true,
            ),
        ] {
            for (piece_bytes, rest) in [(1, ""), (1024, "GET")] {
                let expected = Header {
                    client: client.map(|text| text.parse().unwrap()),
                    has_tls,
                    rest: rest.into(),
                };
                let sent = [&bytes[..], b"GET"].concat();
                assert_eq!(read_from(sent, piece_bytes).await, Ok(expected));
            }
        }
    }

    #[tokio::test]
    async fn other_starts_are_refused() {
        for bytes in [
            b"GET / HTTP/1.1\r\n\r\n".to_vec(),
            b"POST / HTTP/1.1\r\n\r\n".to_vec(),
            vec![0x16, 3, 1],
            b"PROXY TCP4 192.0.2.1 nowhere 1 80\r\n".to_vec(),
            [b"PROXY UNKNOWN", &[b' '; 200][..]].concat(),
            [SIGNATURE, &[0x21, 0x11, 0, 4], ADDRESSES].concat(),
            [SIGNATURE, &[0x21, 0x11, 255, 255], &[0; 70_000]].concat(),
        ] {
            let read = read_from(bytes, 1024).await;
            assert_eq!(read, Err(io::ErrorKind::InvalidData));
        }

        let cut = read_from(b"PROXY TCP4".to_vec(), 1024).await;
        assert_eq!(cut, Err(io::ErrorKind::UnexpectedEof));
    }
}
