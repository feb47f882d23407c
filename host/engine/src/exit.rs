//! Publishes the end of a task. Its futures hold the publisher, and its `Task` holds the receiver.
use std::sync::{Arc, OnceLock};

use minicloud_core::task::Exit;
use tokio::sync::watch;

/// Publishes how a task ended, when everything that belongs to the task has dropped this value.
pub struct ExitPublisher {
    exit: OnceLock<Exit>,
    sender: watch::Sender<Option<Exit>>,
}

impl ExitPublisher {
    pub fn new() -> (Arc<ExitPublisher>, watch::Receiver<Option<Exit>>) {
        let (sender, receiver) = watch::channel(None);
        let exit = OnceLock::new();
        (Arc::new(ExitPublisher { exit, sender }), receiver)
    }

    pub fn record(&self, exit: Exit) {
        self.exit.set(exit).ok();
    }
}

impl Drop for ExitPublisher {
    fn drop(&mut self) {
        // Without a recorded exit, the task was aborted.
        let exit = self.exit.take().unwrap_or(Exit::Stopped);
        self.sender.send_replace(Some(exit));
    }
}
