//! Faults that the registry must survive: invalid requests, interrupted pushes, a node that dies,
//! and blobs that are larger than its memory.
use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use sha2::{Digest, Sha256};

use super::{Registry, Response, digest, digest_text, manifest};
use crate::support::{wait_for, wait_until};

const REPOSITORY: &str = "faults/main";
/// The size of a blob that exceeds the memory limit of the registry.
const LARGE_BYTES: usize = 200 << 20;
/// The maximum memory of the registry's task.
const MEMORY_BYTES_MAX: u64 = 64 << 20;

#[test]
fn an_invalid_request_is_refused_and_stores_nothing() {
    let registry = Registry::start();
    let wrong_digest = digest(b"something else");

    let session = registry.start_upload(REPOSITORY);
    let path = format!("{session}?digest={wrong_digest}");
    let response = registry.send("PUT", &path, &[], b"content");
    assert_eq!(response.status, 400);
    assert_eq!(response.json()["errors"][0]["code"], "DIGEST_INVALID");
    assert_eq!(registry.get(&session).status, 404, "the upload has ended");

    let path = format!("/v2/{REPOSITORY}/blobs/uploads/?digest={wrong_digest}");
    let response = registry.send("POST", &path, &[], b"content");
    assert_eq!(response.status, 400);
    let session = registry.start_upload(REPOSITORY);
    let response = registry.send("PUT", &session, &[], b"content");
    assert_eq!(response.status, 400, "the request has no digest");

    let push = |tag: &str, manifest: &[u8]| registry.push_manifest(REPOSITORY, tag, manifest);
    let response = push("v1", &manifest(&wrong_digest, 1, &[], ""));
    assert_eq!(response.status, 404);
    assert_eq!(
        response.json()["errors"][0]["code"],
        "MANIFEST_BLOB_UNKNOWN"
    );
    assert_eq!(push("v1", b"no json").status, 400);
    assert_eq!(push("bad:tag", b"{}").status, 400);
    assert_eq!(push("v1", &vec![b' '; 5 << 20]).status, 413);

    assert_eq!(registry.send("POST", "/v2/", &[], b"").status, 405);
    assert_eq!(registry.get("/v2/UPPER/tags/list").status, 400);
    assert_eq!(registry.get("/v2/a/blobs/sha256:short").status, 400);
    assert_eq!(registry.get("/v2/_catalog").body, br#"{"repositories":[]}"#);
}

#[test]
fn a_part_of_a_blob_can_be_read() {
    let registry = Registry::start();
    let blob: Vec<u8> = (0..1_000_000_u32).flat_map(u32::to_le_bytes).collect();
    let digest = registry.push_blob(REPOSITORY, &blob);
    let path = format!("/v2/{REPOSITORY}/blobs/{digest}");

    for (range, expected) in [
        ("bytes=0-0", 0..1),
        ("bytes=5-1000004", 5..1_000_005),
        ("bytes=3999990-", 3_999_990..4_000_000),
        ("bytes=-7", 3_999_993..4_000_000),
    ] {
        let response = registry.send("GET", &path, &[("range", range)], b"");
        assert_eq!(response.status, 206, "{range}");
        assert_eq!(
            response.header("content-range"),
            format!("bytes {}-{}/4000000", expected.start, expected.end - 1)
        );
        assert!(response.body == blob[expected], "{range}");
    }

    let response = registry.send("GET", &path, &[("range", "bytes=4000000-")], b"");
    assert_eq!(response.status, 416);
    assert_eq!(response.header("content-range"), "bytes */4000000");
    assert!(registry.get(&path).body == blob);
}

#[test]
fn an_interrupted_upload_can_be_continued() {
    let registry = Registry::start();
    let node = &registry.cluster.nodes[0];
    let blob: Vec<u8> = (0..2_000_000_u32).flat_map(u32::to_le_bytes).collect();
    let half = blob.len() / 2;
    let digest = digest(&blob);
    let blob_path = format!("/v2/{REPOSITORY}/blobs/{digest}");

    let session = registry.start_upload(REPOSITORY);
    let response = registry.send("PATCH", &session, &[], &blob[..half]);
    assert_eq!(response.status, 202);

    // The client disconnects during the second half. The registry keeps only the first half, which
    // it has acknowledged.
    let mut stream = registry.send_head("PATCH", &session, &[], half).unwrap();
    stream.write_all(&blob[half..half + 1_000_000]).unwrap();
    drop(stream);
    let first_half = format!("0-{}", half - 1);
    wait_until("the registry drops the incomplete chunk", || {
        registry.get(&session).header("range") == first_half
    });

    // The node dies during the second half.
    let last_request = format!("{session}?digest={digest}");
    let mut stream = registry.send_head("PUT", &last_request, &[], half).unwrap();
    stream.write_all(&blob[half..half + 3_000_000]).unwrap();
    node.kill();
    node.ok("start");
    wait_for("the registry answers", || {
        registry.try_send("GET", "/v2/", &[], b"")
    });
    assert_eq!(registry.get(&blob_path).status, 404);

    // The upload continues after the last byte on the disk.
    let range = registry.get(&session).header("range");
    let last_byte: usize = range.trim_start_matches("0-").parse().unwrap();
    let stored = last_byte + 1;
    assert!(stored >= half, "{range}");
    let response = registry.send("PUT", &last_request, &[], &blob[stored..]);
    assert_eq!(response.status, 201, "{response:?}");
    assert!(registry.get(&blob_path).body == blob);
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_blob_may_be_larger_than_the_memory_of_the_registry() {
    let registry = Registry::start();
    // The blob repeats one piece of 1 MiB.
    let piece: Vec<u8> = (0..(1_u32 << 18))
        .flat_map(|word| word.wrapping_mul(2_654_435_761).to_le_bytes())
        .collect();
    let pieces = LARGE_BYTES / piece.len();
    let mut hasher = Sha256::new();
    for _ in 0..pieces {
        hasher.update(&piece);
    }
    let digest = digest_text(hasher);

    let started = Instant::now();
    let session = registry.start_upload(REPOSITORY);
    let path = format!("{session}?digest={digest}");
    let mut stream = registry.send_head("PUT", &path, &[], LARGE_BYTES).unwrap();
    for _ in 0..pieces {
        stream.write_all(&piece).unwrap();
    }
    let response = Response::read(stream).unwrap();
    assert_eq!(response.status, 201, "{response:?}");
    let push_time = started.elapsed();

    let started = Instant::now();
    let path = format!("/v2/{REPOSITORY}/blobs/{digest}");
    let stream = registry.send_head("GET", &path, &[], 0).unwrap();
    assert_eq!(hash_body(stream), (digest, LARGE_BYTES));
    let pull_time = started.elapsed();

    let mib_per_second = |time: Duration| (LARGE_BYTES >> 20) as f64 / time.as_secs_f64();
    eprintln!(
        "push {:.0} MiB/s, pull {:.0} MiB/s",
        mib_per_second(push_time),
        mib_per_second(pull_time)
    );
    let memory_bytes = memory_of_registry(&registry);
    assert!(
        memory_bytes <= MEMORY_BYTES_MAX,
        "the registry uses {memory_bytes} bytes of memory"
    );
}

/// Reads a response and returns the digest and the length of its body.
fn hash_body(mut stream: TcpStream) -> (String, usize) {
    let mut buffer = vec![0; 1 << 20];
    let mut head = Vec::new();
    let mut head_is_complete = false;
    let mut hasher = Sha256::new();
    let mut length = 0;

    loop {
        let count = stream.read(&mut buffer).unwrap();
        if count == 0 {
            return (digest_text(hasher), length);
        }

        let mut piece = &buffer[..count];
        if !head_is_complete {
            head.extend_from_slice(piece);
            let Some(end) = head.windows(4).position(|window| window == b"\r\n\r\n") else {
                continue;
            };
            head_is_complete = true;
            piece = &head[end + 4..];
        }
        hasher.update(piece);
        length += piece.len();
    }
}

/// The memory in bytes that the node reports for the task of the registry.
fn memory_of_registry(registry: &Registry) -> u64 {
    let data_dir = &registry.cluster.nodes[0].data_dir;
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let usage = runtime.block_on(async {
        let client = minicloud_client::Client::connect_data_dir(data_dir)
            .await
            .unwrap();
        client.service_usage("registry").await.unwrap()
    });
    usage.total.memory_bytes
}
