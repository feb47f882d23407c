//! The thread that accepts the connections of all published TCP ports.
//!
//! The threads of the node can be busy with the traffic between nodes, and those of the guests with
//! guests. This thread does nothing else, so a client waits only for the threads that serve it.
use std::io;

use tokio::runtime::{Builder, Handle, Runtime};

/// The thread starts with the first port, and ends when this value is dropped.
#[derive(Default)]
pub struct AcceptThread(Option<Runtime>);

impl AcceptThread {
    pub fn runtime(&mut self) -> io::Result<Handle> {
        if let Some(runtime) = &self.0 {
            return Ok(runtime.handle().clone());
        }

        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .thread_name("accept")
            .enable_all()
            .build()?;
        Ok(self.0.insert(runtime).handle().clone())
    }
}

impl Drop for AcceptThread {
    fn drop(&mut self) {
        if let Some(runtime) = self.0.take() {
            runtime.shutdown_background();
        }
    }
}
