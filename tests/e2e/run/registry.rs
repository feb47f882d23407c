//! The registry as a service of the cluster: the cases of the OCI conformance suite (version 1.1.1
//! of `opencontainers/distribution-spec`) by their names, common clients, and faults.
mod clients;
mod faults;
mod sha512;
mod slow_disk;
mod workflows;

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use serde_json::Value;
use sha2::{Digest, Sha256};

use crate::support::{Cluster, wait_for};

pub(super) const PORT: u16 = 5000;
const MANIFEST: &str = "application/vnd.oci.image.manifest.v1+json";
const INDEX: &str = "application/vnd.oci.image.index.v1+json";

/// A node that runs the registry on port 5000.
pub(super) struct Registry {
    pub cluster: Cluster,
}

/// A response of the registry.
#[derive(Debug)]
pub(super) struct Response {
    pub status: u16,
    /// The names are in lower case.
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Registry {
    pub(super) fn start() -> Registry {
        let registry = Registry {
            cluster: Cluster::new(),
        };
        registry.cluster.nodes[0].ok("service create --name registry --publish 5000:5000 registry");
        wait_for("the registry answers", || {
            registry.try_send("GET", "/v2/", &[], b"")
        });
        registry
    }

    pub(super) fn address(&self) -> SocketAddr {
        SocketAddr::new(self.cluster.nodes[0].ip, PORT)
    }

    /// Sends a request. The test fails if there is no response.
    #[track_caller]
    pub(super) fn send(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Response {
        self.try_send(method, path, headers, body)
            .unwrap_or_else(|| panic!("{method} {path} got no response"))
    }

    #[track_caller]
    pub(super) fn get(&self, path: &str) -> Response {
        self.send("GET", path, &[], b"")
    }

    pub(super) fn try_send(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body: &[u8],
    ) -> Option<Response> {
        let mut stream = self.send_head(method, path, headers, body.len())?;
        // The registry may refuse a request before it has read the whole body.
        let _ = stream.write_all(body);
        Response::read(stream)
    }

    /// Sends a request without its body, which must have this length.
    pub(super) fn send_head(
        &self,
        method: &str,
        path: &str,
        headers: &[(&str, &str)],
        body_length: usize,
    ) -> Option<TcpStream> {
        let address = self.address();
        let mut stream = TcpStream::connect_timeout(&address, Duration::from_secs(2)).ok()?;
        stream
            .set_read_timeout(Some(Duration::from_secs(30)))
            .ok()?;

        let mut head = format!(
            "{method} {path} HTTP/1.1\r\n\
             host: {address}\r\n\
             connection: close\r\n\
             content-length: {body_length}\r\n"
        );
        for (name, value) in headers {
            head.push_str(&format!("{name}: {value}\r\n"));
        }
        head.push_str("\r\n");
        stream.write_all(head.as_bytes()).ok()?;
        Some(stream)
    }

    /// Starts an upload and returns the path of its session.
    #[track_caller]
    pub(super) fn start_upload(&self, repository: &str) -> String {
        let path = format!("/v2/{repository}/blobs/uploads/");
        let response = self.send("POST", &path, &[], b"");
        assert_eq!(response.status, 202, "{response:?}");
        response.header("location")
    }

    /// Pushes a blob and returns its digest.
    #[track_caller]
    pub(super) fn push_blob(&self, repository: &str, content: &[u8]) -> String {
        let digest = digest(content);
        let path = format!("{}?digest={digest}", self.start_upload(repository));
        let response = self.send(
            "PUT",
            &path,
            &[("content-type", "application/octet-stream")],
            content,
        );
        assert_eq!(response.status, 201, "{response:?}");
        digest
    }

    pub(super) fn push_manifest(
        &self,
        repository: &str,
        reference: &str,
        manifest: &[u8],
    ) -> Response {
        self.send(
            "PUT",
            &format!("/v2/{repository}/manifests/{reference}"),
            &[("content-type", MANIFEST)],
            manifest,
        )
    }
}

impl Response {
    fn read(mut stream: TcpStream) -> Option<Response> {
        let mut bytes = Vec::new();
        // The registry may reset the connection after its response.
        let _ = stream.read_to_end(&mut bytes);
        let end = bytes.windows(4).position(|window| window == b"\r\n\r\n")?;
        let body = bytes.split_off(end + 4);

        let head = String::from_utf8_lossy(&bytes);
        let mut lines = head.lines();
        let status = lines.next()?.split(' ').nth(1)?.parse().ok()?;
        let mut headers = Vec::new();
        for line in lines {
            if let Some((name, value)) = line.split_once(": ") {
                headers.push((name.to_ascii_lowercase(), value.to_owned()));
            }
        }
        Some(Response {
            status,
            headers,
            body,
        })
    }

    /// The value of a header. The test fails if it is missing.
    #[track_caller]
    pub(super) fn header(&self, name: &str) -> String {
        match self.headers.iter().find(|(own, _)| own == name) {
            Some((_, value)) => value.clone(),
            None => panic!("no header {name}: {self:?}"),
        }
    }

    #[track_caller]
    pub(super) fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }
}

pub(super) fn digest(content: &[u8]) -> String {
    digest_text(Sha256::new_with_prefix(content))
}

/// The digest of everything that was hashed, in the format `sha256:<hexadecimal>`.
pub(super) fn digest_text(hasher: Sha256) -> String {
    let mut text = String::from("sha256:");
    for byte in hasher.finalize() {
        text.push_str(&format!("{byte:02x}"));
    }
    text
}

/// A manifest with these layers, which are digests and sizes. `more` contains further fields and
/// begins with a comma if it is not empty.
pub(super) fn manifest(
    config: &str,
    config_size: usize,
    layers: &[(&str, usize)],
    more: &str,
) -> Vec<u8> {
    let layers: Vec<String> = layers
        .iter()
        .map(|(digest, size)| {
            format!(
                r#"{{"mediaType":"application/vnd.oci.image.layer.v1.tar","digest":"{digest}","size":{size}}}"#
            )
        })
        .collect();
    let layers = layers.join(",");
    format!(
        r#"{{"schemaVersion":2,"mediaType":"{MANIFEST}","config":{{"mediaType":"application/vnd.oci.image.config.v1+json","digest":"{config}","size":{config_size}}},"layers":[{layers}]{more}}}"#
    )
    .into_bytes()
}
