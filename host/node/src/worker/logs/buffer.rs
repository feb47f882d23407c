//! The output of a task before it is written to its file: it is split into lines, and lines that do
//! not fit are counted.
use std::mem;

use minicloud_core::task::LogStream;

use super::LogRecord;
use crate::limits::{LOG_BATCH_BYTES, LOG_BUFFER_BYTES_MAX, LOG_LINE_BYTES_MAX};

/// The approximate memory that a line needs in addition to its text.
const LINE_OVERHEAD_BYTES: usize = 64;

/// The buffered output of a task.
#[derive(Default)]
pub(super) struct Buffer {
    stdout: Vec<u8>,
    stderr: Vec<u8>,
    lines: Vec<LogRecord>,
    bytes: usize,
    dropped: u64,
}

impl Buffer {
    /// Adds output. Returns true if there was nothing to write before, and now there is.
    pub(super) fn push(&mut self, stream: LogStream, at_ms: u64, mut bytes: &[u8]) -> bool {
        let was_empty = self.is_empty();
        while let Some(end) = bytes.iter().position(|byte| *byte == b'\n') {
            self.extend(stream, at_ms, &bytes[..end]);
            self.end_line(stream, at_ms);
            bytes = &bytes[end + 1..];
        }
        self.extend(stream, at_ms, bytes);
        was_empty && !self.is_empty()
    }

    /// Ends the last line of each stream, because the task has ended. The result is that of
    /// [`Buffer::push`].
    pub(super) fn end_lines(&mut self, at_ms: u64) -> bool {
        let was_empty = self.is_empty();
        for stream in [LogStream::Stdout, LogStream::Stderr] {
            if !self.partial(stream).is_empty() {
                self.end_line(stream, at_ms);
            }
        }
        was_empty && !self.is_empty()
    }

    /// Adds a line that is not from the task itself. The result is that of [`Buffer::push`].
    pub(super) fn line(&mut self, stream: LogStream, at_ms: u64, text: String) -> bool {
        let was_empty = self.is_empty();
        self.keep(LogRecord {
            at_ms,
            stream,
            text,
        });
        was_empty
    }

    /// Removes and returns all lines, and the number of lines that were dropped after them.
    pub(super) fn drain(&mut self) -> (Vec<LogRecord>, u64) {
        self.bytes = 0;
        (mem::take(&mut self.lines), mem::take(&mut self.dropped))
    }

    pub(super) fn has_full_batch(&self) -> bool {
        self.bytes >= LOG_BATCH_BYTES
    }

    fn is_empty(&self) -> bool {
        self.lines.is_empty() && self.dropped == 0
    }

    /// Returns the incomplete line of a stream.
    fn partial(&mut self, stream: LogStream) -> &mut Vec<u8> {
        match stream {
            LogStream::Stdout => &mut self.stdout,
            LogStream::Stderr => &mut self.stderr,
        }
    }

    /// Adds bytes to the incomplete line of a stream. Splits the line if it is too long.
    fn extend(&mut self, stream: LogStream, at_ms: u64, mut bytes: &[u8]) {
        loop {
            let room = LOG_LINE_BYTES_MAX - self.partial(stream).len();
            if bytes.len() <= room {
                return self.partial(stream).extend_from_slice(bytes);
            }

            let cut = floor_char(bytes, room);
            self.partial(stream).extend_from_slice(&bytes[..cut]);
            self.end_line(stream, at_ms);
            bytes = &bytes[cut..];
        }
    }

    fn end_line(&mut self, stream: LogStream, at_ms: u64) {
        let mut text = mem::take(self.partial(stream));
        if text.last() == Some(&b'\r') {
            text.pop();
        }

        let text = String::from_utf8(text)
            .unwrap_or_else(|error| String::from_utf8_lossy(error.as_bytes()).into_owned());
        self.keep(LogRecord {
            at_ms,
            stream,
            text,
        });
    }

    fn keep(&mut self, line: LogRecord) {
        let cost = line.text.len() + LINE_OVERHEAD_BYTES;
        if self.bytes + cost > LOG_BUFFER_BYTES_MAX {
            self.dropped += 1;
        } else {
            self.bytes += cost;
            self.lines.push(line);
        }
    }
}

/// Returns `at`, or a slightly lower index if `at` is inside a UTF-8 character.
fn floor_char(bytes: &[u8], at: usize) -> usize {
    let is_continuation = |at: usize| bytes[at] & 0b1100_0000 == 0b1000_0000;
    (at.saturating_sub(3)..=at)
        .rev()
        .find(|at| !is_continuation(*at))
        .filter(|at| *at > 0)
        .unwrap_or(at)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn texts(buffer: &mut Buffer) -> Vec<String> {
        buffer.drain().0.into_iter().map(|line| line.text).collect()
    }

    #[test]
    fn output_is_split_into_lines() {
        let mut buffer = Buffer::default();
        assert!(!buffer.push(LogStream::Stdout, 1, b"he"));
        assert!(buffer.push(LogStream::Stdout, 2, b"llo\r\nwor"));
        assert!(
            !buffer.push(LogStream::Stderr, 3, b"oops\n"),
            "the buffer already contained a line"
        );
        assert_eq!(texts(&mut buffer), ["hello", "oops"]);

        assert!(buffer.end_lines(4));
        assert_eq!(texts(&mut buffer), ["wor"]);
    }

    #[test]
    fn a_line_that_is_too_long_is_split_between_characters() {
        let mut buffer = Buffer::default();
        let long = format!("a{}", "é".repeat(LOG_LINE_BYTES_MAX));
        buffer.push(LogStream::Stdout, 1, long.as_bytes());

        buffer.end_lines(1);
        let lines = texts(&mut buffer);
        assert!(lines.len() > 1 && lines.iter().all(|line| line.len() <= LOG_LINE_BYTES_MAX));
        assert_eq!(lines.concat(), long);
    }

    #[test]
    fn lines_that_do_not_fit_are_counted() {
        let mut buffer = Buffer::default();
        for _ in 0..LOG_BUFFER_BYTES_MAX / 100 {
            buffer.push(
                LogStream::Stdout,
                1,
                &[[b'x'; 99].as_slice(), b"\n"].concat(),
            );
        }

        let (lines, dropped) = buffer.drain();
        assert!(dropped > 0);
        assert_eq!(
            lines.len() as u64 + dropped,
            (LOG_BUFFER_BYTES_MAX / 100) as u64
        );

        buffer.push(LogStream::Stdout, 1, b"there is room again\n");
        assert_eq!(texts(&mut buffer).len(), 1);
    }
}
