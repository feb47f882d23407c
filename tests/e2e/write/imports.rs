//! Every way to bring a component into a cluster names all imports that the cluster does not offer.
use serde_json::json;

use crate::run::corrupt_registry::digest;
use crate::support::{Cluster, quote, wait_for};

/// Mixes supported imports with each kind of unsupported one.
const COMPONENT: &str = r#"(component
  (import "wasi:io/poll@0.2.0" (instance $poll (export "pollable" (type (sub resource)))))
  (alias export $poll "pollable" (type $pollable))
  (import "acme:only/types@1.0.0" (instance (export "pollable" (type (eq $pollable)))))
  (import "wasi:blobstore/container@0.2.0-draft" (instance
    (export "container" (type $container (sub resource)))
    (export "[method]container.clear" (func (param "self" (borrow $container))))))
  (import "wasi:cli/environment@0.2.1" (instance
    (export "get-user" (func (result string)))
    (export "get-arguments" (func (result (list string))))
    (export "initial-cwd" (func (result u32)))
    (export "get-group" (func (result string)))))
  (import "wasi:clocks/monotonic-clock@0.3.0-rc-2025-01-01" (instance
    (export "wait-for" (func async (param "how-long" u64)))))
  (import "ping" (func))
  (import "wasmcloud:messaging/consumer@0.2.0" (instance (export "publish" (func)))))"#;

const UNSUPPORTED: [&str; 7] = [
    "wasi:blobstore/container@0.2.0-draft",
    "wasi:cli/environment@0.2.1#get-user",
    "wasi:cli/environment@0.2.1#initial-cwd (different type)",
    "wasi:cli/environment@0.2.1#get-group",
    "wasi:clocks/monotonic-clock@0.3.0-rc-2025-01-01",
    "ping",
    "wasmcloud:messaging/consumer@0.2.0",
];

const MODULE: &str = r#"(module
  (import "env" "log" (func))
  (import "wasi_snapshot_preview1" "proc_exit" (func (param i32)))
  (import "wasi_snapshot_preview1" "sock_open" (func))
  (import "host" "call" (func))
  (func (export "_start")))"#;

#[track_caller]
fn assert_names_all(error: &str) {
    let expected = format!("does not support: {}", UNSUPPORTED.join(", "));
    assert!(error.trim_end().ends_with(&expected), "{error}");
}

#[test]
fn a_build_names_all_unsupported_imports() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("app");
    std::fs::create_dir(&folder).unwrap();
    let write = |name: &str, content: &[u8]| {
        std::fs::write(folder.join(name), content).unwrap();
        quote(folder.join(name))
    };

    let file = write("app.wasm", &wat::parse_str(COMPONENT).unwrap());
    assert_names_all(&node.refused(&format!("build -t app {file}")));
    assert_names_all(&node.refused(&format!("service create {file}")));

    write(
        "minicloud.toml",
        b"[build]\ncommand = 'cp app.wasm out.wasm'\noutput = 'out.wasm'",
    );
    assert_names_all(&node.refused(&format!("build -t app {}", quote(&folder))));

    let file = write("compose.yml", b"services: {web: {build: .}}");
    assert_names_all(&node.refused(&format!("compose -f {file} build")));

    let file = write("module.wat", MODULE.as_bytes());
    let error = node.refused(&format!("build -t app {file}"));
    let expected = "does not support: env#log, wasi_snapshot_preview1#sock_open, host#call;";
    assert!(error.contains(expected), "{error}");
}

#[test]
fn inspect_and_pull_name_all_unsupported_imports() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name registry --publish 5000:5000 registry");
    wait_for("the registry answers", || node.http(5000, "/v2/"));

    let imports = &node.rows("image inspect registry")[0]["imports"];
    assert!(
        imports["all"]
            .to_string()
            .contains("wasi:filesystem/types@"),
        "{imports}"
    );
    assert_eq!(imports["unsupported"], json!([]));

    // A node has such a component only if another version of minicloud has accepted it.
    let component = wat::parse_str(COMPONENT).unwrap();
    let digest = digest(&component);
    let path = node.data_dir.join("images").join(digest.replace(':', "/"));
    std::fs::write(path, component).unwrap();
    let name = "127.0.0.1:5000/app:v1";
    node.ok(&format!("tag {digest} {name}"));

    let imports = &node.rows(&format!("image inspect {name}"))[0]["imports"];
    assert_eq!(imports["all"][0], "wasi:io/poll@0.2.0");
    assert_eq!(imports["unsupported"], json!(UNSUPPORTED));
    let text = node.ok(&format!("image inspect --pretty {name}"));
    let (_, listed) = text.split_once("Unsupported:").unwrap();
    assert_eq!(listed.trim(), UNSUPPORTED.join(", "));

    node.ok(&format!("push {name}"));
    node.ok(&format!("image rm {name}"));
    assert_names_all(&node.refused(&format!("pull {name}")));
    assert_names_all(&node.refused(&format!("service create {name}")));
}
