//! OCI manifests: those that a client pushes to the bundled registry, and those that a node pulls.
//!
//! The first line of the input is the path of the request, and also the value of its headers.
use minicloud_client::image::Reference;
use minicloud_node_registry::read_manifest;
use registry::digest::Digest;
use registry::manifest::Manifest;
use registry::{page, range, route};

pub fn run(input: &[u8]) {
    let line_end = input.iter().position(|byte| *byte == b'\n');
    let (line, manifest) = input.split_at(line_end.unwrap_or(input.len()));
    let line = String::from_utf8_lossy(line);

    push(&line, manifest);
    pull(&line, manifest);
}

fn push(line: &str, content: &[u8]) {
    let (path, query) = line.split_once('?').unwrap_or((line, ""));
    let _ = route::route(path);
    let _ = page::page(vec!["a".into(), "b".into(), "c".into()], query, path);
    let _ = range::blob_range(Some(line), content.len() as u64);
    let _ = range::chunk_range(line);

    for content_type in [None, Some(line)] {
        if let Ok(manifest) = Manifest::read(content, content_type) {
            manifest.referrer(&Digest::of(content), content.len() as u64);
        }
    }
}

fn pull(name: &str, content: &[u8]) {
    if let Ok(reference) = name.parse::<Reference>() {
        let _ = reference.short();
    }

    let Ok(manifest) = serde_json::from_slice(content) else {
        return;
    };
    if let Ok(found) = read_manifest(manifest, String::new()) {
        assert!(found.digest().is_some());
    }
}
