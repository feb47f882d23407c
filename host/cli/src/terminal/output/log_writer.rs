//! Prints logs and the output of tasks. Unlike other text, they keep their colours on a terminal.
use std::io;

use minicloud_core::task::LogStream;

use super::escape::ColourFilter;
use super::{STDERR_IS_TERMINAL, is_terminal, raw, raw_error};

/// When control characters are escaped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) enum Escaping {
    #[default]
    OnTerminal,
    Never,
}

impl Escaping {
    /// The meaning of the flag `--raw`.
    pub(crate) fn unless(raw: bool) -> Escaping {
        if raw {
            Escaping::Never
        } else {
            Escaping::OnTerminal
        }
    }
}

/// Writes to standard output or standard error.
pub(crate) struct LogWriter {
    stream: LogStream,
    /// `None` if the bytes are passed on unchanged.
    filter: Option<ColourFilter>,
}

impl LogWriter {
    pub(crate) fn new(stream: LogStream, escaping: Escaping) -> LogWriter {
        let is_terminal = match stream {
            LogStream::Stdout => is_terminal(),
            LogStream::Stderr => *STDERR_IS_TERMINAL,
        };
        let is_filtered = is_terminal && escaping == Escaping::OnTerminal;
        LogWriter {
            stream,
            filter: is_filtered.then(ColourFilter::default),
        }
    }

    /// Prints the next bytes. They can end anywhere, even within a character.
    pub(crate) fn print(&mut self, bytes: &[u8]) -> anyhow::Result<()> {
        match self.filter.as_mut().map(|filter| filter.push(bytes)) {
            Some(text) => self.send(text.as_bytes()),
            None => self.send(bytes),
        }
    }

    fn send(&self, bytes: &[u8]) -> anyhow::Result<()> {
        match self.stream {
            LogStream::Stdout => raw(bytes),
            LogStream::Stderr => raw_error(bytes),
        }
    }
}

impl Drop for LogWriter {
    fn drop(&mut self) {
        if let Some(rest) = self.filter.as_mut().map(ColourFilter::finish) {
            let _ = self.send(rest.as_bytes());
        }
    }
}

impl io::Write for LogWriter {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.print(bytes).map_err(io::Error::other)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Prints complete lines of a log on standard output.
pub(crate) fn log_lines(lines: &str, escaping: Escaping) -> anyhow::Result<()> {
    LogWriter::new(LogStream::Stdout, escaping).print(lines.as_bytes())
}
