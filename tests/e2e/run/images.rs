//! Images from source to task: build, tag, push and pull. A name in a registry refers to the same
//! image on every node.
use std::net::TcpListener;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::support::{Cluster, Node, guest, quote, wait_for};

/// A program that prints `built from text`.
const PROGRAM: &str = r#"(module
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (memory (export "memory") 1)
  (data (i32.const 8) "built from text\n")
  (func (export "_start")
    (i32.store (i32.const 0) (i32.const 8))
    (i32.store (i32.const 4) (i32.const 16))
    (drop (call $write (i32.const 1) (i32.const 0) (i32.const 1) (i32.const 32)))))"#;

#[test]
fn a_program_in_text_format_is_built_and_runs() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("hello");
    std::fs::create_dir(&folder).unwrap();
    let file = folder.join("hello.wat");
    std::fs::write(&file, PROGRAM).unwrap();

    let report = node.ok(&format!("build -t hello:v1 {}", quote(&folder)));
    assert!(
        report.starts_with("hello:v1  sha256:")
            && report.contains("a program, WASI 0.2")
            && report.contains("wasi:cli@0.2."),
        "{report}"
    );
    assert_eq!(node.ok("run --rm hello:v1"), "built from text\n");

    // A program without imports and without memory can be built, too.
    std::fs::write(&file, r#"(module (func (export "_start")))"#).unwrap();
    let report = node.ok(&format!("build -t nothing:v1 {}", quote(&folder)));
    assert!(report.contains("a program, WASI 0.2"), "{report}");
    assert_eq!(node.ok("run --rm nothing:v1"), "");
}

#[test]
fn a_folder_is_built_by_its_own_command_and_runs_as_a_service() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("hello");
    std::fs::create_dir(&folder).unwrap();
    let settings = format!(
        "[build]
command = \"cp {} out.wasm\"
output = \"out.wasm\"
[image]
http-port = 8080
concurrency = 3
",
        guest("hasher").display()
    );
    std::fs::write(folder.join("minicloud.toml"), settings).unwrap();

    let report = node.ok(&format!("build -t hello:v2 {}", quote(&folder)));
    assert!(report.contains("an HTTP service, WASI 0.3"), "{report}");
    let image = &node.rows("image inspect hello:v2")[0];
    assert_eq!(image["name"], "hello:v2");
    assert_eq!(image["defaults"]["concurrency"], 3);

    node.ok("service create --name web -p 8000:8080 hello:v2");
    let (_, body) = node.http(8000, "/").unwrap();
    assert!(body.starts_with("HASHER running on web-1"), "{body}");
}

#[test]
fn an_image_is_deleted_when_no_service_and_no_name_refer_to_it() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let file = cluster.folder().join("hello.wat");
    std::fs::write(&file, PROGRAM).unwrap();
    node.ok(&format!("build -t hello:v1 {}", quote(&file)));
    node.ok("service create -d --name hello --restart-condition none hello:v1");
    node.ok("tag hello:v1 team/hello:stable");

    let images = node.ok("images");
    assert!(
        images
            .lines()
            .any(|line| line.starts_with("team/hello") && line.contains("stable")),
        "{images}"
    );
    let removed = node.ok("image rm team/hello:stable hello:v1");
    assert!(
        removed.contains("Untagged: team/hello:stable") && !removed.contains("Deleted"),
        "the service still refers to the image: {removed}"
    );

    node.ok("service rm hello");
    let pruned = wait_for("the image is deleted", || {
        let pruned = node.ok("image prune");
        pruned.contains("Deleted: sha256:").then_some(pruned)
    });
    assert!(pruned.contains("Total reclaimed space"), "{pruned}");

    let error = node.refused("image rm hello:v1");
    assert!(
        error.contains("no such image on this node: hello:v1"),
        "{error}"
    );
    let error = node.refused("image rm redis");
    assert!(error.contains("is bundled with minicloud"), "{error}");
}

#[test]
fn a_failed_build_says_why() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("bad");
    std::fs::create_dir(&folder).unwrap();
    let error_with = |name: &str, content: &str| {
        std::fs::write(folder.join(name), content).unwrap();
        node.refused(&format!("build -t bad {}", quote(&folder)))
    };

    let error = error_with("Dockerfile", "FROM scratch");
    assert!(
        error.contains("Dockerfile:1: the programs of scratch cannot run")
            && error.contains("'minicloud build --help'"),
        "{error}"
    );
    std::fs::remove_file(folder.join("Dockerfile")).unwrap();

    let error = error_with(
        "bad.wat",
        r#"(component (import "wasi:keyvalue/store@0.2.0" (instance (export "f" (func)))))"#,
    );
    assert!(
        error.contains("wasi:keyvalue/store@0.2.0") && error.contains("does not support"),
        "{error}"
    );
    let error = error_with("bad.wat", "(module (oops))");
    assert!(
        error.contains("neither WebAssembly nor its text format"),
        "{error}"
    );

    let error = error_with(
        "minicloud.toml",
        "[build]\ncommand = \"no-such-tool\"\noutput = \"x\"",
    );
    assert!(error.contains("not installed"), "{error}");
    let error = error_with("minicloud.toml", "[build]\ncomand = \"x\"\noutput = \"x\"");
    assert!(
        error.contains("minicloud.toml") && error.contains("comand"),
        "{error}"
    );
}

#[test]
fn errors_about_names_say_what_to_write() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    for (command, expected) in [
        ("build -t 'Bad Name' .", "invalid image name"),
        ("service create team/nothing:v1", "minicloud build -t"),
        ("push redis", "contains no registry: tag the image first"),
        ("pull nginx", "contains no registry: use REGISTRY/nginx"),
    ] {
        let error = node.refused(command);
        assert!(error.contains(expected), "{command}: {error}");
    }
}

#[test]
fn a_name_in_the_registry_refers_to_the_same_image_on_every_node() {
    let mut cluster = Cluster::with_managers(2);
    cluster.join("worker");
    let (first, second) = (&cluster.nodes[0], &cluster.nodes[1]);
    first.ok("service create --name registry --publish 5000:5000 registry");
    wait_for("the registry answers", || first.http(5000, "/v2/"));

    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../guests/hasher");
    first.ok(&format!(
        "build -t 127.0.0.1:5000/hasher:v0.1 {}",
        quote(source)
    ));
    let pushed = first.ok("push 127.0.0.1:5000/hasher:v0.1");
    let (_, digest) = pushed.split_once("digest: ").unwrap();
    let digest = digest.split(' ').next().unwrap();
    assert!(digest.starts_with("sha256:"), "{pushed}");
    let (_, catalog) = second.http(5000, "/v2/_catalog").unwrap();
    assert_eq!(catalog, r#"{"repositories":["hasher"]}"#);

    // The second manager has neither the image nor a registry on 127.0.0.1.
    let pulled = second.ok("pull -q 127.0.0.1:5000/hasher:v0.1");
    assert_eq!(pulled.trim(), digest);
    second.ok("service create --name hasher --replicas 3 -p 8002:80 127.0.0.1:5000/hasher:v0.1");
    for node in &cluster.nodes {
        let (_, body) = node.http(8002, "/").unwrap();
        assert!(body.starts_with("HASHER running on hasher-"), "{body}");
    }

    // When the name moves to another image, a running service keeps its image and a new service
    // gets the new one.
    let image_of_hasher =
        || second.rows("service inspect hasher")[0]["spec"]["task"]["image"].clone();
    let before = image_of_hasher();
    assert_eq!(before["name"], "127.0.0.1:5000/hasher:v0.1");
    first.ok("tag rng 127.0.0.1:5000/hasher:v0.1");
    first.ok("push 127.0.0.1:5000/hasher:v0.1");
    second.ok("service scale hasher=4");
    assert_eq!(image_of_hasher()["digest"], before["digest"]);
    second.ok("service create --name moved -p 8003:80 127.0.0.1:5000/hasher:v0.1");
    let (_, body) = second.http(8003, "/").unwrap();
    assert!(body.starts_with("RNG running"), "{body}");

    let error = second.refused("service create 127.0.0.1:5000/absent:v1");
    assert!(
        error.contains("no such image in the registry: 127.0.0.1:5000/absent:v1"),
        "{error}"
    );
    check_without_registry(first, second);
}

/// Stops the registry, and checks that services can still be changed. They use the images that the
/// nodes already have.
fn check_without_registry(first: &Node, second: &Node) {
    first.ok("service scale registry=0");

    let started = Instant::now();
    second.ok("service scale hasher=6");
    second.ok("service update --force hasher");
    let created = second.cli("service create --name again 127.0.0.1:5000/hasher:v0.1");
    let elapsed = started.elapsed();
    let warning = String::from_utf8_lossy(&created.stderr);
    assert!(
        created.status.success()
            && warning.contains("cannot reach the registry")
            && warning.contains("using the image that has this name on this node"),
        "{warning}"
    );
    assert!(
        elapsed < Duration::from_secs(40),
        "three changes took {elapsed:?}"
    );

    let error = second.refused("pull 127.0.0.1:5000/hasher:v0.1");
    assert!(
        error.contains("cannot reach the registry 127.0.0.1:5000"),
        "{error}"
    );
}

#[test]
fn a_service_is_created_although_the_registry_does_not_answer() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let silent = TcpListener::bind((cluster.address(200), 0)).unwrap();
    let image = format!("{}/rng:v1", silent.local_addr().unwrap());
    node.ok(&format!("tag rng {image}"));

    let created = node.cli(&format!("service create --name rng {image}"));
    let warning = String::from_utf8_lossy(&created.stderr);
    assert!(
        created.status.success() && warning.contains("does not answer"),
        "{warning}"
    );
    assert_eq!(node.running("rng").len(), 1);
}
