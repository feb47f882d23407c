//! The stdout and stderr of a task. They are split into complete lines of limited length, which go
//! to the task's log.
//!
//! Each store has buffers of its own, so that the lines of concurrent instances do not mix.
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use bytes::Bytes;
use minicloud_core::task::LogStream;
use minicloud_net::Sleep;
use minicloud_net::monitor::{Cause, Refusals};
use parking_lot::Mutex;
use tokio::io::AsyncWrite;
use wasmtime_wasi::cli::{IsTerminal, StdoutStream};
use wasmtime_wasi::p2::{OutputStream, Pollable, StreamError, StreamResult};

use crate::limits::{LOG_LINE_BYTES_MAX, LOG_WRITE_BYTES_MAX};
use crate::spec::LogSink;

/// A task starts a line with this if it refuses something to its clients, and wants `minicloud why` to say so.
const REFUSED: &[u8] = b"[refused] ";
/// An adapter starts a line with this if its program stops with work left, and names that work.
const UNFINISHED: &[u8] = b"minicloud: the program stops with ";
/// How the C library, Rust, Python and JavaScript name `ENOENT`.
const MISSING_FILE: [&str; 2] = ["No such file or directory", "ENOENT"];

/// Returns a sink that also counts the refusals which only the output of a task shows.
pub(crate) fn counting_refusals(sink: LogSink, refusals: Refusals) -> LogSink {
    let names_missing_file = |line: &str| MISSING_FILE.iter().any(|text| line.contains(text));
    Arc::new(move |stream, line| {
        if let Some(text) = line.strip_prefix(REFUSED) {
            refusals.count(Cause::ByTask, &String::from_utf8_lossy(text));
        } else if stream == LogStream::Stderr && str::from_utf8(line).is_ok_and(names_missing_file)
        {
            refusals.count(Cause::MissingFile, "");
        }
        sink(stream, line);
    })
}

/// Returns a sink that reports unfinished work only if the task is falling asleep. A container loses it at a stop too.
pub(crate) fn reporting_lost_work(
    sink: LogSink,
    refusals: Refusals,
    sleep: Option<Sleep>,
) -> LogSink {
    Arc::new(move |stream, line| {
        let Some(work) = line.strip_prefix(UNFINISHED) else {
            return sink(stream, line);
        };
        if sleep.as_ref().is_some_and(Sleep::is_asleep) {
            let work = String::from_utf8_lossy(work);
            refusals.count(Cause::LostWork, &work);
            let line = format!(
                "minicloud: the task falls asleep with {work} left, whose work is lost; raise or remove its idle timeout"
            );
            sink(stream, line.as_bytes());
        }
    })
}

/// The stdout or stderr of one store. Clones write to the same line.
#[derive(Clone)]
pub(crate) struct LogWriter {
    line: Arc<Mutex<Line>>,
}

impl LogWriter {
    pub(crate) fn new(stream: LogStream, sink: LogSink) -> LogWriter {
        LogWriter {
            line: Arc::new(Mutex::new(Line {
                stream,
                sink,
                partial: Vec::new(),
            })),
        }
    }

    pub(crate) fn write_bytes(&self, bytes: &[u8]) {
        let mut line = self.line.lock();
        line.write_bytes(bytes);
    }
}

/// The current line.
struct Line {
    stream: LogStream,
    sink: LogSink,
    partial: Vec<u8>,
}

impl Line {
    fn write_bytes(&mut self, mut bytes: &[u8]) {
        while let Some(end) = bytes.iter().position(|byte| *byte == b'\n') {
            self.extend(&bytes[..end]);
            self.end();
            bytes = &bytes[end + 1..];
        }
        self.extend(bytes);
    }

    /// Appends bytes without a line break. Starts a new line where the current one gets too long.
    fn extend(&mut self, mut bytes: &[u8]) {
        while self.partial.len() + bytes.len() > LOG_LINE_BYTES_MAX {
            let (head, tail) = bytes.split_at(LOG_LINE_BYTES_MAX - self.partial.len());
            self.partial.extend_from_slice(head);
            self.end();
            bytes = tail;
        }
        self.partial.extend_from_slice(bytes);
    }

    /// Sends the line to the log and starts a new one.
    fn end(&mut self) {
        // Taken out first, so that a sink that panics does not receive the line again.
        let mut line = std::mem::take(&mut self.partial);
        (self.sink)(self.stream, line.strip_suffix(b"\r").unwrap_or(&line));

        // Keeps the allocated memory for the next line.
        line.clear();
        self.partial = line;
    }
}

impl Drop for Line {
    /// Sends an unfinished last line. A panic of the sink is caught: this may run while another
    /// panic unwinds, and a second one would abort the process.
    fn drop(&mut self) {
        if !self.partial.is_empty() && catch_unwind(AssertUnwindSafe(|| self.end())).is_err() {
            tracing::error!("the log sink of a task panicked on the last line");
        }
    }
}

impl IsTerminal for LogWriter {
    fn is_terminal(&self) -> bool {
        false
    }
}

impl StdoutStream for LogWriter {
    fn async_stream(&self) -> Box<dyn AsyncWrite + Send + Sync> {
        Box::new(self.clone())
    }

    fn p2_stream(&self) -> Box<dyn OutputStream> {
        Box::new(self.clone())
    }
}

impl AsyncWrite for LogWriter {
    fn poll_write(
        self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let count = bytes.len().min(LOG_WRITE_BYTES_MAX);
        self.write_bytes(&bytes[..count]);
        Poll::Ready(Ok(count))
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for LogWriter {
    async fn ready(&mut self) {}
}

#[wasmtime_wasi::async_trait]
impl OutputStream for LogWriter {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        if bytes.len() > LOG_WRITE_BYTES_MAX {
            return Err(StreamError::trap(
                "write exceeds what check-write permitted",
            ));
        }
        self.write_bytes(&bytes);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(LOG_WRITE_BYTES_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the lines that reach the log.
    fn lines(writes: &[&[u8]]) -> Vec<String> {
        let lines = Arc::new(Mutex::new(Vec::new()));
        let sink_lines = lines.clone();
        let sink: LogSink = Arc::new(move |_, line| {
            let line = String::from_utf8_lossy(line).into_owned();
            sink_lines.lock().push(line);
        });

        let writer = LogWriter::new(LogStream::Stdout, sink);
        for bytes in writes {
            writer.write_bytes(bytes);
        }
        drop(writer);
        Arc::into_inner(lines).unwrap().into_inner()
    }

    #[test]
    fn lines_are_complete_however_they_are_written() {
        assert_eq!(
            lines(&[b"one\ntw", b"o\n\nthr", b"ee"]),
            ["one", "two", "", "three"]
        );
        assert_eq!(lines(&[b"dos\r\n"]), ["dos"]);
        assert!(lines(&[b""]).is_empty());
    }

    #[test]
    fn one_call_of_a_guest_writes_a_limited_number_of_bytes() {
        let mut writer = LogWriter::new(LogStream::Stdout, Arc::new(|_, _| {}));
        let lines = Bytes::from(vec![b'\n'; LOG_WRITE_BYTES_MAX + 1]);
        assert!(OutputStream::write(&mut writer, lines.clone()).is_err());

        let mut cx = Context::from_waker(std::task::Waker::noop());
        let written = Pin::new(&mut writer).poll_write(&mut cx, &lines);
        assert!(matches!(written, Poll::Ready(Ok(LOG_WRITE_BYTES_MAX))));
    }

    #[test]
    fn a_line_that_is_too_long_is_split() {
        let huge = vec![b'x'; 2 * LOG_LINE_BYTES_MAX + 1];
        let lengths: Vec<usize> = lines(&[&huge, b"\nend\n"])
            .iter()
            .map(String::len)
            .collect();
        assert_eq!(lengths, [LOG_LINE_BYTES_MAX, LOG_LINE_BYTES_MAX, 1, 3]);
    }

    #[test]
    fn a_line_of_exactly_the_maximum_length_is_not_split() {
        let full = vec![b'x'; LOG_LINE_BYTES_MAX];
        assert_eq!(lines(&[&full, b"\n"]).len(), 1);
    }
}
