//! Components, in the text format or as binaries. Each is compiled, linked, and run for a moment.
//!
//! A node compiles in a child process. Here the compiler runs in this process, so that the fuzzer
//! sees which code an input reaches.
use std::sync::LazyLock;
use std::time::Duration;

use minicloud_engine::EngineOptions;
use tempfile::TempDir;
use tokio::time::timeout;

use crate::engine_node::{NETWORK, Node, load, options};
use crate::runtime::block_on;

const RUN_TIME: Duration = Duration::from_millis(20);

static NODE: LazyLock<(Node, TempDir)> = LazyLock::new(|| {
    let cache = tempfile::tempdir().unwrap();
    let options = EngineOptions {
        cache_dir: cache.path().to_owned(),
        ..options()
    };
    (Node::with(options), cache)
});

pub fn run(input: &[u8]) {
    let Ok(binary) = wat::parse_bytes(input) else {
        return;
    };

    let (node, _) = &*NODE;
    block_on(async {
        let component = match load(&node.engine, binary.to_vec().into()).await {
            Ok(component) => component,
            Err(error) => return assert!(error.is_rejection(), "{error}"),
        };

        let running = async {
            if let Ok(task) = node.start("any", &component, NETWORK, &[], |_| {}).await {
                task.wait().await;
            }
        };
        let _ = timeout(RUN_TIME, running).await;
    });
}
