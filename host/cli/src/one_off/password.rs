//! Hides what the user types while a task asks for a password.
//!
//! A task has no terminal, so it marks such a prompt with the codes for concealed text.
use std::io;

use bytes::Bytes;
use rustix::termios::{LocalModes, OptionalActions, Termios, tcgetattr, tcsetattr};

const BEGIN: &[u8] = b"\x1b[8m";
const END: &[u8] = b"\x1b[28m";

/// It restores the terminal when it is dropped.
#[derive(Default)]
pub(super) struct Prompts {
    original: Option<Termios>,
}

impl Prompts {
    /// Returns the output without the marks.
    pub(super) fn follow(&mut self, output: Bytes) -> Bytes {
        let (mut kept, mut rest) = (Vec::new(), &output[..]);
        while let Some((byte, after)) = rest.split_first() {
            if let Some(after) = rest.strip_prefix(BEGIN) {
                self.hide();
                rest = after;
            } else if let Some(after) = rest.strip_prefix(END) {
                self.show();
                rest = after;
            } else {
                kept.push(*byte);
                rest = after;
            }
        }
        kept.into()
    }

    fn hide(&mut self) {
        if let Ok(mut settings) = tcgetattr(io::stdin()) {
            self.original.get_or_insert(settings.clone());
            settings.local_modes.remove(LocalModes::ECHO);
            tcsetattr(io::stdin(), OptionalActions::Now, &settings).ok();
        }
    }

    fn show(&mut self) {
        if let Some(original) = self.original.take() {
            tcsetattr(io::stdin(), OptionalActions::Now, &original).ok();
        }
    }
}

impl Drop for Prompts {
    fn drop(&mut self) {
        self.show();
    }
}
