//! A simple registry client: it pushes one blob as `docker push` does, and pulls it again.
use std::fs::File;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::{Duration, Instant};

use anyhow::{Context, bail, ensure};
use sha2::{Digest, Sha256};

const REPOSITORY: &str = "bench/blob";
/// How long a registry may send nothing.
const READ_TIMEOUT: Duration = Duration::from_secs(60);

pub(crate) struct Blob {
    pub content: Vec<u8>,
    pub digest: String,
}

/// The head of a response. The body is still in the stream.
struct Response {
    location: Option<String>,
    length: usize,
    stream: BufReader<TcpStream>,
}

impl Blob {
    /// Creates a blob of random bytes, which cannot be compressed.
    pub(crate) fn random(bytes: usize) -> anyhow::Result<Blob> {
        let mut content = vec![0; bytes];
        File::open("/dev/urandom")?.read_exact(&mut content)?;
        Ok(Blob {
            digest: digest(&content),
            content,
        })
    }

    /// Changes the first bytes, so that no registry has this blob yet.
    pub(crate) fn renew(&mut self) -> anyhow::Result<()> {
        const CHANGED_BYTES: usize = 16;
        File::open("/dev/urandom")?.read_exact(&mut self.content[..CHANGED_BYTES])?;
        self.digest = digest(&self.content);
        Ok(())
    }

    /// Pushes the blob and returns how long that took.
    pub(crate) fn push(&self, registry: SocketAddr) -> anyhow::Result<Duration> {
        let started = Instant::now();
        let uploads = format!("/v2/{REPOSITORY}/blobs/uploads/");
        let upload = request(registry, "POST", &uploads, &[], 202)?.location()?;
        let upload = request(registry, "PATCH", &upload, &self.content, 202)?.location()?;

        let separator = if upload.contains('?') { '&' } else { '?' };
        let end = format!("{upload}{separator}digest={}", self.digest);
        request(registry, "PUT", &end, &[], 201)?;
        Ok(started.elapsed())
    }

    /// Pulls the blob into `buffer` and returns how long that took. The content is checked after
    /// that time.
    pub(crate) fn pull(&self, registry: SocketAddr, buffer: &mut [u8]) -> anyhow::Result<Duration> {
        let started = Instant::now();
        let path = format!("/v2/{REPOSITORY}/blobs/{}", self.digest);
        let mut response = request(registry, "GET", &path, &[], 200)?;
        ensure!(
            response.length == buffer.len(),
            "the blob has {} bytes instead of {}",
            response.length,
            buffer.len()
        );
        response.stream.read_exact(buffer)?;
        let elapsed = started.elapsed();

        ensure!(
            digest(buffer) == self.digest,
            "the registry returned other bytes than were pushed"
        );
        Ok(elapsed)
    }
}

impl Response {
    /// The path in the header `location`, which may contain a whole URL.
    fn location(&self) -> anyhow::Result<String> {
        let location = self
            .location
            .as_deref()
            .context("the response has no header 'location'")?;
        let Some((_, after_scheme)) = location.split_once("://") else {
            return Ok(location.to_owned());
        };
        let slash = after_scheme
            .find('/')
            .context("the header 'location' has no path")?;
        Ok(after_scheme[slash..].to_owned())
    }
}

/// Sends a request on a new connection. Returns an error if the response has another status.
fn request(
    registry: SocketAddr,
    method: &str,
    path: &str,
    body: &[u8],
    expected_status: u16,
) -> anyhow::Result<Response> {
    let mut stream = TcpStream::connect(registry)?;
    stream.set_nodelay(true)?;
    stream.set_read_timeout(Some(READ_TIMEOUT))?;
    let head = format!(
        "{method} {path} HTTP/1.1\r\n\
         host: {registry}\r\n\
         content-type: application/octet-stream\r\n\
         content-length: {}\r\n\
         connection: close\r\n\r\n",
        body.len()
    );
    stream.write_all(head.as_bytes())?;
    stream.write_all(body)?;

    let mut stream = BufReader::with_capacity(256 << 10, stream);
    let mut line = String::new();
    stream.read_line(&mut line)?;
    let status: u16 = line
        .split(' ')
        .nth(1)
        .and_then(|status| status.parse().ok())
        .context("the response is not HTTP")?;

    let mut response = Response {
        location: None,
        length: 0,
        stream,
    };
    loop {
        line.clear();
        let count = response.stream.read_line(&mut line)?;
        ensure!(count > 0, "the response ended too early");
        let Some((name, value)) = line.split_once(':') else {
            break;
        };
        match name.to_ascii_lowercase().as_str() {
            "location" => response.location = Some(value.trim().to_owned()),
            "content-length" => response.length = value.trim().parse()?,
            _ => {}
        }
    }

    if status != expected_status {
        let mut text = String::new();
        response.stream.read_to_string(&mut text)?;
        bail!("{method} {path}: {status} instead of {expected_status}: {text}");
    }
    Ok(response)
}

fn digest(content: &[u8]) -> String {
    let mut text = String::from("sha256:");
    for byte in Sha256::digest(content) {
        text.push_str(&format!("{byte:02x}"));
    }
    text
}
