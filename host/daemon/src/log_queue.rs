//! Passes the log of a node to a thread that writes it.
//!
//! A disk or a terminal can block for any time. A node that waited for it would miss its heartbeats and be marked down.
//! Unlike the queue of `tracing-appender`, this one has a limit in bytes, and continues after a flush.
use std::io::{self, Write};
use std::time::Duration;

use parking_lot::{Condvar, Mutex};

/// Further lines are dropped while so many bytes wait.
const WAITING_BYTES_MAX: usize = 1 << 20;
/// A process that ends waits at most this long for its last lines.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(2);

pub struct LogQueue {
    state: Mutex<State>,
    filled: Condvar,
    written: Condvar,
}

struct State {
    waiting: Vec<u8>,
    /// The number of lines after `waiting` that were dropped.
    dropped: u64,
    is_writing: bool,
}

impl LogQueue {
    pub const fn new() -> LogQueue {
        LogQueue {
            state: Mutex::new(State {
                waiting: Vec::new(),
                dropped: 0,
                is_writing: false,
            }),
            filled: Condvar::new(),
            written: Condvar::new(),
        }
    }

    /// Calls `write` for each line, until the process ends.
    pub fn run(&self, mut write: impl FnMut(&[u8])) {
        let mut lines = Vec::new();
        loop {
            let mut state = self.state.lock();
            state.is_writing = false;
            self.written.notify_all();
            self.filled
                .wait_while(&mut state, |state| state.waiting.is_empty());

            state.is_writing = true;
            std::mem::swap(&mut state.waiting, &mut lines);
            let dropped = std::mem::take(&mut state.dropped);
            drop(state);

            lines
                .split_inclusive(|byte| *byte == b'\n')
                .for_each(&mut write);
            lines.clear();
            if dropped > 0 {
                write(
                    format!("  (lines omitted while the log was blocked: {dropped})\n").as_bytes(),
                );
            }
        }
    }

    /// Waits until all lines are written. Call this before the process ends or replaces itself.
    pub fn drain(&self) {
        let has_work = |state: &mut State| state.is_writing || !state.waiting.is_empty();
        self.written
            .wait_while_for(&mut self.state.lock(), has_work, DRAIN_TIMEOUT);
    }
}

impl Write for &LogQueue {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let mut state = self.state.lock();
        if state.waiting.len() < WAITING_BYTES_MAX {
            state.waiting.extend_from_slice(line);
        } else {
            state.dropped += 1;
        }
        drop(state);

        self.filled.notify_one();
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc::channel;

    use super::*;

    #[test]
    fn a_blocked_log_keeps_its_first_lines_and_counts_the_others() {
        static QUEUE: LogQueue = LogQueue::new();
        let line = |number: usize| format!("{number:1023}\n");
        let kept = WAITING_BYTES_MAX / line(0).len();
        for number in 0..kept + 7 {
            (&QUEUE).write_all(line(number).as_bytes()).unwrap();
        }

        let (sender, written) = channel();
        std::thread::spawn(move || QUEUE.run(|line| sender.send(line.to_vec()).unwrap()));
        for number in 0..kept {
            assert_eq!(written.recv().unwrap(), line(number).as_bytes());
        }
        assert!(written.recv().unwrap().ends_with(b"blocked: 7)\n"));

        (&QUEUE).write_all(b"last\n").unwrap();
        QUEUE.drain();
        assert_eq!(written.try_recv().unwrap(), b"last\n");
    }
}
