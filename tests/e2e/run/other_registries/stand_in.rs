//! A registry in memory with one repository, `app`. A test can change its answer to any request.
use std::collections::BTreeMap;
use std::io::{BufRead, BufReader, Read, Write};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use serde_json::{Value, json};

use super::User;
use crate::run::corrupt_registry::digest;

pub(super) struct StandIn {
    pub address: SocketAddr,
    state: Arc<State>,
}

#[derive(Default)]
struct State {
    /// Blobs and manifests, by digest and by tag.
    content: Mutex<BTreeMap<String, Vec<u8>>>,
    requests: Mutex<Vec<Request>>,
    rule: Mutex<Option<Rule>>,
    reader: Mutex<Option<Reader>>,
}

/// Returns the answer to a request, or `None` for that of an ordinary registry.
type Rule = Box<dyn FnMut(&Request) -> Option<Answer> + Send>;
/// Fills the buffer with the body of a request.
type Reader = fn(&mut dyn Read, &mut [u8]) -> std::io::Result<()>;

#[derive(Clone, Debug)]
pub(super) struct Request {
    /// The method and the target.
    pub line: String,
    headers: BTreeMap<String, String>,
    pub body: Vec<u8>,
    pub at: Instant,
}

pub(super) struct Answer {
    status: u16,
    headers: String,
    body: Vec<u8>,
    /// The connection ends after this many bytes of the body.
    sent_bytes: usize,
}

impl StandIn {
    pub(super) fn start(user: &User) -> StandIn {
        let listener = TcpListener::bind((user.node().ip, 0)).unwrap();
        let address = listener.local_addr().unwrap();
        let state = Arc::<State>::default();

        let shared = state.clone();
        std::thread::spawn(move || {
            for stream in listener.incoming().map_while(Result::ok) {
                let state = shared.clone();
                std::thread::spawn(move || state.serve(stream));
            }
        });
        StandIn { address, state }
    }

    pub(super) fn image(&self, tag: &str) -> String {
        format!("{}/app:{tag}", self.address)
    }

    /// Replaces the rule, and forgets the requests so far.
    pub(super) fn rule(&self, rule: impl FnMut(&Request) -> Option<Answer> + Send + 'static) {
        *self.state.rule.lock().unwrap() = Some(Box::new(rule));
        self.state.requests.lock().unwrap().clear();
    }

    pub(super) fn read_bodies_with(&self, reader: Reader) {
        *self.state.reader.lock().unwrap() = Some(reader);
    }

    /// Returns the requests whose line starts with `start`.
    pub(super) fn requests(&self, start: &str) -> Vec<Request> {
        let mut requests = self.state.requests.lock().unwrap().clone();
        requests.retain(|request| request.line.starts_with(start));
        requests
    }

    /// Stores content, and returns its descriptor.
    pub(super) fn add(&self, media_type: &str, content: &[u8]) -> Value {
        self.state.store(&digest(content), content);
        json!({"mediaType": media_type, "digest": digest(content), "size": content.len()})
    }

    /// Stores a manifest or an index, and returns its descriptor.
    pub(super) fn tag(&self, tag: &str, document: &Value) -> Value {
        let content = document.to_string();
        self.state.store(tag, content.as_bytes());
        self.add(document["mediaType"].as_str().unwrap(), content.as_bytes())
    }

    pub(super) fn add_image(&self, tag: &str, layers: &[Value]) -> Value {
        let manifest = json!({
            "schemaVersion": 2,
            "mediaType": "application/vnd.oci.image.manifest.v1+json",
            "config": self.add("application/vnd.wasm.config.v0+json", b"{}"),
            "layers": layers,
        });
        self.tag(tag, &manifest)
    }

    pub(super) fn add_component(&self, tag: &str, component: &[u8]) -> Value {
        self.add_image(tag, &[self.add("application/wasm", component)])
    }

    pub(super) fn json(&self, tag_or_digest: &str) -> Value {
        serde_json::from_slice(&self.state.content.lock().unwrap()[tag_or_digest]).unwrap()
    }
}

impl State {
    fn store(&self, key: &str, content: &[u8]) {
        self.content
            .lock()
            .unwrap()
            .insert(key.to_owned(), content.to_vec());
    }

    fn serve(&self, mut stream: TcpStream) -> Option<()> {
        let request = self.read(&stream)?;
        self.requests.lock().unwrap().push(request.clone());
        let special = self
            .rule
            .lock()
            .unwrap()
            .as_mut()
            .and_then(|rule| rule(&request));
        let answer = special.unwrap_or_else(|| self.answer(&request));

        let head = format!(
            "HTTP/1.1 {} Status\r\n{}content-length: {}\r\nconnection: close\r\n\r\n",
            answer.status,
            answer.headers,
            answer.body.len()
        );
        stream.write_all(head.as_bytes()).ok()?;
        if !request.line.starts_with("HEAD") {
            stream.write_all(&answer.body[..answer.sent_bytes]).ok()?;
        }
        Some(())
    }

    fn read(&self, stream: &TcpStream) -> Option<Request> {
        let mut stream = BufReader::new(stream);
        let mut lines = stream.by_ref().lines().map_while(Result::ok);
        let line = lines.next()?.strip_suffix(" HTTP/1.1")?.to_owned();
        let mut headers = BTreeMap::new();
        for header in lines.take_while(|header| !header.is_empty()) {
            let (name, value) = header.split_once(": ")?;
            headers.insert(name.to_lowercase(), value.to_owned());
        }

        let length = headers
            .get("content-length")
            .map_or(0, |length| length.parse().unwrap());
        let mut body = vec![0; length];
        let reader = *self.reader.lock().unwrap();
        match reader {
            Some(reader) if length > 0 => reader(&mut stream, &mut body).ok()?,
            _ => stream.read_exact(&mut body).ok()?,
        }
        Some(Request {
            line,
            headers,
            body,
            at: Instant::now(),
        })
    }

    fn answer(&self, request: &Request) -> Answer {
        let (method, target) = request.line.split_once(' ').unwrap();
        let (_, name) = target.rsplit_once('/').unwrap();

        match method {
            "GET" if target == "/v2/" => Answer::new(200),
            "POST" => Answer::new(202).header("location", "/upload?state=a"),
            "PUT" => {
                self.store(name, &request.body);
                self.store(&digest(&request.body), &request.body);
                Answer::new(201).header("location", target)
            }
            _ => match self.content.lock().unwrap().get(name) {
                Some(content) => Answer::new(200)
                    .header("docker-content-digest", &digest(content))
                    .body(content),
                None => Answer::new(404),
            },
        }
    }
}

impl Request {
    /// Returns an empty string if the header is missing.
    pub(super) fn header(&self, name: &str) -> &str {
        self.headers.get(name).map_or("", String::as_str)
    }
}

impl Answer {
    pub(super) fn new(status: u16) -> Answer {
        Answer {
            status,
            headers: String::new(),
            body: Vec::new(),
            sent_bytes: 0,
        }
    }

    pub(super) fn header(mut self, name: &str, value: &str) -> Answer {
        self.headers.push_str(&format!("{name}: {value}\r\n"));
        self
    }

    pub(super) fn body(self, body: impl AsRef<[u8]>) -> Answer {
        let body = body.as_ref().to_vec();
        Answer {
            sent_bytes: body.len(),
            body,
            ..self
        }
    }

    pub(super) fn cut_after(self, sent_bytes: usize) -> Answer {
        Answer { sent_bytes, ..self }
    }
}
