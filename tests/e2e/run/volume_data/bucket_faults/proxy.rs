//! A proxy on loopback that answers some requests for the S3 server with the errors of real providers.
use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};

use crate::support::s3::S3;

/// The library sends a request four times before it gives up.
const BUSY_ANSWERS: u32 = 5;

#[derive(Clone, Copy)]
pub(super) enum Fault {
    /// An upload needs a checksum, as with Object Lock.
    Lock,
    Quota,
    Region,
    /// The first downloads of each object fail.
    Busy,
}

pub(super) struct Proxy {
    pub endpoint: String,
    server: String,
    fault: Mutex<Option<Fault>>,
    downloads: Mutex<BTreeMap<String, u32>>,
}

impl Proxy {
    pub(super) fn start(s3: &S3) -> Arc<Proxy> {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let proxy = Arc::new(Proxy {
            endpoint: format!("http://{}", listener.local_addr().unwrap()),
            server: s3.endpoint.trim_start_matches("http://").to_owned(),
            fault: Mutex::default(),
            downloads: Mutex::default(),
        });

        let serving = Arc::clone(&proxy);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let serving = Arc::clone(&serving);
                std::thread::spawn(move || serving.answer(&stream));
            }
        });
        proxy
    }

    pub(super) fn set(&self, fault: Fault) {
        *self.fault.lock().unwrap() = Some(fault);
    }

    /// The server closes each connection after its response.
    fn answer(&self, mut client: &TcpStream) -> io::Result<()> {
        let (mut request, mut head) = (BufReader::new(client), String::new());
        while !head.ends_with("\r\n\r\n") && request.read_line(&mut head)? > 0 {}
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        request.read_exact(&mut body)?;

        if let Some((status, code, message)) = self.refusal(&head) {
            let body = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
            let length = body.len();
            return write!(
                client,
                "HTTP/1.1 {status} \r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{body}"
            );
        }
        let mut server = TcpStream::connect(&self.server)?;
        server.write_all(&[head.as_bytes(), &body].concat())?;
        io::copy(&mut server, &mut client).map(drop)
    }

    fn refusal(&self, head: &str) -> Option<(u16, &str, &str)> {
        let is_upload = head.starts_with("PUT ") && !head.contains("x-amz-copy-source");
        let has_checksum = head.contains("\nx-amz-checksum-") || head.contains("\ncontent-md5");
        let fault = *self.fault.lock().unwrap();
        match fault? {
            Fault::Lock if is_upload && !has_checksum => {
                Some((400, "InvalidRequest", "Object Lock needs a checksum."))
            }
            Fault::Quota if is_upload => {
                Some((403, "QuotaExceeded", "The bucket&apos;s quota\nis used up."))
            }
            Fault::Region => Some((400, "AuthorizationHeaderMalformed", "The region is wrong.")),
            Fault::Busy if head.starts_with("GET ") => {
                let mut downloads = self.downloads.lock().unwrap();
                let count = downloads
                    .entry(head.lines().next()?.to_owned())
                    .or_default();
                *count += 1;
                (*count <= BUSY_ANSWERS).then_some((503, "SlowDown", "Send fewer requests."))
            }
            _ => None,
        }
    }
}
