//! A registry that sends other bytes than it promises. A node stores none of them.
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};

use sha2::{Digest, Sha256};

use crate::support::{Cluster, guest};

const MANIFEST_TYPE: &str = "application/vnd.oci.image.manifest.v1+json";
const BLOB_TYPE: &str = "application/octet-stream";
const CONFIG: &[u8] = b"{}";

pub(crate) fn digest(bytes: &[u8]) -> String {
    let mut text = String::from("sha256:");
    for byte in Sha256::digest(bytes) {
        text.push_str(&format!("{byte:02x}"));
    }
    text
}

/// Answers one request. In repositories named `cut`, the component ends half-way. In others, it has
/// the right length but other bytes.
fn serve(mut stream: TcpStream, component: &[u8]) {
    let head: Vec<String> = BufReader::new(&stream)
        .lines()
        .map_while(Result::ok)
        .take_while(|line| !line.is_empty())
        .collect();
    let Some((method, target)) = head.first().and_then(|line| line.split_once(' ')) else {
        return;
    };
    let path = target.split(' ').next().unwrap_or_default();

    let mut promised_length = None;
    let (content_type, body) = if path.contains("/manifests/") {
        (MANIFEST_TYPE, manifest(component).into_bytes())
    } else if path.contains(&digest(CONFIG)) {
        (BLOB_TYPE, CONFIG.to_vec())
    } else if path.contains("/blobs/") {
        promised_length = Some(component.len());
        let body = if path.contains("/cut/") {
            component[..component.len() / 2].to_vec()
        } else {
            vec![7; component.len()]
        };
        (BLOB_TYPE, body)
    } else {
        ("application/json", b"{}".to_vec())
    };

    let _ = write!(
        stream,
        "HTTP/1.1 200 OK\r\n\
         content-type: {content_type}\r\n\
         docker-content-digest: {}\r\n\
         content-length: {}\r\n\
         connection: close\r\n\r\n",
        digest(&body),
        promised_length.unwrap_or(body.len())
    );
    if method != "HEAD" {
        let _ = stream.write_all(&body);
    }
}

fn manifest(component: &[u8]) -> String {
    serde_json::json!({
        "schemaVersion": 2,
        "mediaType": MANIFEST_TYPE,
        "config": {
            "mediaType": "application/vnd.wasm.config.v0+json",
            "digest": digest(CONFIG),
            "size": CONFIG.len(),
        },
        "layers": [{
            "mediaType": "application/wasm",
            "digest": digest(component),
            "size": component.len(),
        }],
    })
    .to_string()
}

#[test]
fn an_image_whose_bytes_do_not_match_its_digest_is_refused() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let listener = TcpListener::bind((node.ip, 0)).unwrap();
    let address = listener.local_addr().unwrap().to_string();
    // The component is not bundled with minicloud, so the node must pull it.
    let component = std::fs::read(guest("test-cli2")).unwrap();
    std::thread::spawn(move || {
        for stream in listener.incoming().map_while(Result::ok) {
            serve(stream, &component);
        }
    });

    let error = node.refused(&format!("pull {address}/other/tool:v1"));
    assert!(
        error.contains(&address) && error.to_lowercase().contains("digest"),
        "{error}"
    );
    let error = node.refused(&format!("pull {address}/cut/tool:v1"));
    assert!(error.contains(&address), "{error}");
    let error = node.refused(&format!("service create {address}/other/tool:v1"));
    assert!(error.to_lowercase().contains("digest"), "{error}");

    assert!(!node.ok("images").contains(&address));
    assert_eq!(node.ok("service ls -q"), "");
    let unfinished = std::fs::read_dir(node.data_dir.join("images/unfinished")).unwrap();
    assert_eq!(unfinished.count(), 0);
}
