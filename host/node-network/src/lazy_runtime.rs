//! Threads for the clients of a node.
//!
//! The threads of the node can be busy with the traffic between nodes, and those of the guests with guests.
//! With threads of their own, clients do not wait for either, and they cannot delay Raft.
use std::io;

use parking_lot::Mutex;
use tokio::runtime::{Builder, Handle, Runtime};

/// The threads start on first use, and end when this value is dropped.
pub(crate) struct LazyRuntime {
    name: &'static str,
    threads: usize,
    runtime: Mutex<Option<Runtime>>,
}

impl LazyRuntime {
    pub(crate) fn new(name: &'static str, threads: usize) -> LazyRuntime {
        LazyRuntime {
            name,
            threads,
            runtime: Mutex::default(),
        }
    }

    pub(crate) fn handle(&self) -> io::Result<Handle> {
        let mut slot = self.runtime.lock();
        if let Some(runtime) = &*slot {
            return Ok(runtime.handle().clone());
        }

        let runtime = Builder::new_multi_thread()
            .worker_threads(self.threads)
            .thread_name(self.name)
            .on_thread_park(minicloud_heap::trim_thread)
            .enable_all()
            .build()?;
        Ok(slot.insert(runtime).handle().clone())
    }
}

impl Drop for LazyRuntime {
    fn drop(&mut self) {
        if let Some(runtime) = self.runtime.get_mut().take() {
            runtime.shutdown_background();
        }
    }
}
