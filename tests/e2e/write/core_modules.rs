//! Core modules of WASI preview 1, which the command line converts to components.
use std::path::Path;

use crate::support::programs::{has_go, path_with_go};
use crate::support::{Cluster, quote, wait_until};

const FILES: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../tests/e2e/write/core_modules"
);

#[test]
fn a_module_that_uses_all_of_its_memory_runs_without_a_build() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let text = Path::new(FILES).join("greedy.wat");
    let binary = cluster.folder().join("app.wasm");
    std::fs::write(&binary, wat::parse_file(&text).unwrap()).unwrap();

    for file in [&binary, &text] {
        let output = node.ok(&format!("run --rm {} heap", quote(file)));
        assert_eq!(output, "heap is intact\n");
    }

    let compose = cluster.folder().join("compose.yml");
    let services = "services: {app: {image: ./app.wasm, command: [this], restart: 'no'}}";
    std::fs::write(&compose, services).unwrap();
    node.ok(&format!("compose -p own -f {} up -d", quote(compose)));
    wait_until("the service has run", || {
        node.ok("service logs own_app").contains("this is intact")
    });
}

#[test]
#[ignore = "takes minutes, and needs Go; cargo xtask test --full runs it"]
fn a_go_program_with_net_http_runs() {
    if !has_go() {
        return;
    }
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("go");
    std::fs::create_dir(&folder).unwrap();
    for name in ["go.mod", "main.go", "minicloud.toml"] {
        std::fs::copy(Path::new(FILES).join("go").join(name), folder.join(name)).unwrap();
    }

    // These commands take longer than `Node::ok` waits.
    let stdout = |command: &str| {
        let output = node
            .command(command)
            .env("PATH", path_with_go())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
        String::from_utf8(output.stdout).unwrap()
    };
    stdout(&format!("build -t go {}", quote(&folder)));
    assert_eq!(
        stdout("run --rm -e COLOUR=red --mount type=volume,source=data,target=/data go one two"),
        "OK [one two] red\nWorld 11 11\n5 new\nhello World 2\n19900000\n"
    );
}
