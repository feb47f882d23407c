//! Starts and ends the recording of changes. A volume with one copy and no tap records nothing.
use std::io;

use super::log::Queue;
use super::{Folder, Lead, State};
use crate::tree::Size;

impl Lead {
    pub(crate) fn is_recording(&self) -> bool {
        self.state.lock().queue.is_used
    }

    pub(crate) fn has_other_copies(&self) -> bool {
        self.state.lock().has_other_copies()
    }

    /// Lists the folder, returns its size, and records all later changes. Blocks, and changes wait meanwhile.
    pub(crate) fn start_recording(&self) -> io::Result<Size> {
        Ok(self.record(&mut self.changes.write())?.tree.size())
    }

    pub(super) fn record<'a>(&self, changes: &'a mut Option<Folder>) -> io::Result<&'a Folder> {
        if let Some(folder) = changes {
            return Ok(folder);
        }

        let (tree, inodes) = self.disk.scan()?;
        self.update_state(|state| {
            state.protocol.skip();
            state.queue = Queue::new(state.protocol.end(), Vec::new());
        });
        Ok(changes.insert(Folder::new(tree, inodes)))
    }

    /// Stops recording, unless something still needs it. Blocks until the current change has ended.
    pub(crate) fn stop_recording(&self) {
        let mut changes = self.changes.write();
        let mut state = self.state.lock();
        if state.protocol.is_fenced() || (state.taps.is_empty() && !state.has_other_copies()) {
            state.stop_recording(&mut changes);
        }
    }

    /// Handles a folder that differs from its tree. Without other copies, only the taps depend on that.
    pub(crate) fn give_up_recording(&self, changes: &mut Option<Folder>) {
        self.update_state(|state| match state.has_other_copies() {
            true => state.protocol.fail(),
            false => state.stop_recording(changes),
        });
        self.keeper.notify_one();
    }
}

impl State {
    fn has_other_copies(&self) -> bool {
        self.protocol.roles().holders().nth(1).is_some()
    }

    fn stop_recording(&mut self, changes: &mut Option<Folder>) {
        *changes = None;
        self.queue = Queue::default();
        self.taps.fail_all();
    }
}
