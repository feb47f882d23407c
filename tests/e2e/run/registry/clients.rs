//! Common clients that push to the registry and pull from it: Debian's skopeo, and oras from PyPI.
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use super::{Registry, digest, manifest};
use crate::support::programs::{in_target, installed, output, skip};
use crate::support::{guest, quote};

#[test]
fn skopeo_copies_images_to_and_from_the_registry() {
    if !installed(&["skopeo"]) {
        return;
    }
    let registry = Registry::start();
    let address = registry.address();
    let folder = tempfile::tempdir().unwrap();
    let original = folder.path().join("original");
    write_image(&original);

    output(&format!(
        "skopeo --insecure-policy copy --preserve-digests --dest-tls-verify=false \
         oci:{}:v1 docker://{address}/tools/sample:v1",
        quote(&original)
    ));
    assert_eq!(
        registry.get("/v2/_catalog").json()["repositories"],
        json!(["tools/sample"])
    );
    let inspected = output(&format!(
        "skopeo inspect --tls-verify=false --raw docker://{address}/tools/sample:v1"
    ));
    let inspected: Value = serde_json::from_str(&inspected).unwrap();
    assert_eq!(inspected["layers"].as_array().unwrap().len(), 2);
    let tags = output(&format!(
        "skopeo list-tags --tls-verify=false docker://{address}/tools/sample"
    ));
    assert!(tags.contains("\"v1\""), "{tags}");

    // Within the registry skopeo mounts the blobs instead of sending them again.
    output(&format!(
        "skopeo --insecure-policy copy --preserve-digests --src-tls-verify=false \
         --dest-tls-verify=false docker://{address}/tools/sample:v1 \
         docker://{address}/other/copy:v2"
    ));
    let copy = folder.path().join("copy");
    output(&format!(
        "skopeo --insecure-policy copy --preserve-digests --src-tls-verify=false \
         docker://{address}/other/copy:v2 oci:{}:v1",
        quote(&copy)
    ));
    for file in std::fs::read_dir(original.join("blobs/sha256")).unwrap() {
        let hex = file.unwrap().file_name().into_string().unwrap();
        assert_eq!(
            std::fs::read(blob_path(&original, &hex)).unwrap(),
            std::fs::read(blob_path(&copy, &hex)).unwrap(),
            "{hex}"
        );
    }

    output(&format!(
        "skopeo delete --tls-verify=false docker://{address}/tools/sample:v1"
    ));
    assert_eq!(registry.get("/v2/tools/sample/manifests/v1").status, 404);
    assert_eq!(registry.get("/v2/other/copy/manifests/v2").status, 200);
}

/// Writes an image of two layers as an OCI image layout.
fn write_image(layout: &Path) {
    std::fs::create_dir_all(layout.join("blobs/sha256")).unwrap();
    let write_blob = |content: &[u8]| {
        let digest = digest(content);
        let hex = digest.trim_start_matches("sha256:");
        std::fs::write(blob_path(layout, hex), content).unwrap();
        digest
    };

    let small: &[u8] = b"a layer";
    let large: Vec<u8> = (0..500_000_u32).flat_map(u32::to_le_bytes).collect();
    let small_digest = write_blob(small);
    let large_digest = write_blob(&large);
    let config = json!({
        "architecture": "amd64",
        "os": "linux",
        "config": {},
        "rootfs": {"type": "layers", "diff_ids": [small_digest, large_digest]},
    })
    .to_string();
    let config_digest = write_blob(config.as_bytes());
    let manifest = manifest(
        &config_digest,
        config.len(),
        &[(&small_digest, small.len()), (&large_digest, large.len())],
        "",
    );

    let index = json!({
        "schemaVersion": 2,
        "manifests": [{
            "mediaType": super::MANIFEST,
            "digest": write_blob(&manifest),
            "size": manifest.len(),
            "annotations": {"org.opencontainers.image.ref.name": "v1"},
        }],
    });
    std::fs::write(layout.join("index.json"), index.to_string()).unwrap();
    std::fs::write(
        layout.join("oci-layout"),
        r#"{"imageLayoutVersion":"1.0.0"}"#,
    )
    .unwrap();
}

fn blob_path(layout: &Path, hex: &str) -> PathBuf {
    layout.join("blobs/sha256").join(hex)
}

/// Pushes a file as an artifact, pulls it again, and prints the tags.
const PUSH_AND_PULL: &str = "
import sys, os, oras.client
target, folder = sys.argv[1], sys.argv[2]
client = oras.client.OrasClient(insecure=True, tls_verify=False)
os.chdir(folder)
client.push(target=target, files=['hello.wasm:application/wasm'], disable_path_validation=True)
pulled = client.pull(target=target, outdir=os.path.join(folder, 'back'))
print(pulled)
print(client.get_tags(target.rsplit(':', 1)[0]))
";

/// Prints the media type of the first layer of an image.
const PRINT_MEDIA_TYPE: &str = "
import sys, oras.client
client = oras.client.OrasClient(insecure=True, tls_verify=False)
print(client.get_manifest(sys.argv[1])['layers'][0]['mediaType'])
";

#[test]
fn minicloud_runs_an_artifact_of_oras_and_oras_reads_an_image_of_minicloud() {
    let python = in_target("oras/bin/python");
    if !python.is_file() {
        return skip("the package oras from PyPI is not installed: cargo xtask test installs it");
    }
    let python = quote(python);
    let registry = Registry::start();
    let address = registry.address();
    let node = &registry.cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let component = std::fs::read(guest("hasher")).unwrap();
    std::fs::write(folder.path().join("hello.wasm"), &component).unwrap();

    let printed = output(&format!(
        "{python} -c {} {address}/tools/hello:v1 {}",
        quote(PUSH_AND_PULL),
        quote(folder.path())
    ));
    assert!(printed.contains("'v1'"), "{printed}");
    let pulled = std::fs::read(folder.path().join("back/hello.wasm")).unwrap();
    assert!(pulled == component, "oras pulls what it pushed");
    node.ok("service create --name hello -p 8002:80 127.0.0.1:5000/tools/hello:v1");
    let (_, body) = node.http(8002, "/").unwrap();
    assert!(body.starts_with("HASHER running on hello-1"), "{body}");

    node.ok("tag rng 127.0.0.1:5000/ours:v1");
    node.ok("push 127.0.0.1:5000/ours:v1");
    let printed = output(&format!(
        "{python} -c {} {address}/ours:v1",
        quote(PRINT_MEDIA_TYPE)
    ));
    assert_eq!(printed.trim(), "application/wasm");
}
