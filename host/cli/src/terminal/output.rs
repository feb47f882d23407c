//! Writes to standard output and standard error.
//!
//! The reader can close standard output, as in `minicloud deploy | head -1`. That is no error, and must
//! not leave work half done: [`say!`] and [`text`] drop their output. A command that would print for
//! ever ends with [`Closed`], from [`raw`] or [`check_open`].
//!
//! Tasks, registries and other users choose much of what is printed, and must not control the
//! terminal with it. On a terminal, [`say!`], [`text`], `eprintln!` and [`LogWriter`] therefore
//! escape control characters. Pipes and files get the text unchanged.
mod escape;
mod log_writer;

use std::borrow::Cow;
use std::fmt;
use std::io::{self, IsTerminal, Write};
use std::sync::LazyLock;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::Context;

pub(crate) use escape::escaped;
pub(crate) use log_writer::{Escaping, LogWriter, log_lines};

// Unit tests get the same results whether or not they run on a terminal.
static STDOUT_IS_TERMINAL: LazyLock<bool> =
    LazyLock::new(|| !cfg!(test) && io::stdout().is_terminal());
static STDERR_IS_TERMINAL: LazyLock<bool> =
    LazyLock::new(|| !cfg!(test) && io::stderr().is_terminal());
static STDOUT_IS_CLOSED: AtomicBool = AtomicBool::new(false);

/// The reader of standard output has closed it.
#[derive(Debug)]
pub(crate) struct Closed;

impl fmt::Display for Closed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("standard output is closed")
    }
}

impl std::error::Error for Closed {}

/// Whether standard output is a terminal.
pub(crate) fn is_terminal() -> bool {
    *STDOUT_IS_TERMINAL
}

/// The text as standard output shows it. Use this before you measure text or add colours to it.
pub(crate) fn shown(text: &str) -> Cow<'_, str> {
    if is_terminal() {
        escaped(text).into()
    } else {
        text.into()
    }
}

/// Replaces line breaks and tabs with spaces. Other control characters are escaped for a terminal,
/// and otherwise become spaces too.
pub(crate) fn one_line(text: &str) -> String {
    let line = text.trim_end().replace("\r\n", "  ");
    shown(&line).replace(char::is_control, " ")
}

/// Writes one line. The macro [`say!`] calls this function.
pub(crate) fn line(line: fmt::Arguments<'_>) -> anyhow::Result<()> {
    text(&format!("{line}\n"))
}

/// Writes text that contains its own line ends.
pub(crate) fn text(text: &str) -> anyhow::Result<()> {
    match raw(shown(text).as_bytes()) {
        Err(error) if error.is::<Closed>() => {
            STDOUT_IS_CLOSED.store(true, Ordering::Relaxed);
            Ok(())
        }
        written => written,
    }
}

/// Fails with [`Closed`] if [`text`] has found that nobody reads.
pub(crate) fn check_open() -> Result<(), Closed> {
    match STDOUT_IS_CLOSED.load(Ordering::Relaxed) {
        true => Err(Closed),
        false => Ok(()),
    }
}

/// Writes one line to standard error. A failure is ignored, because it cannot be reported.
pub(crate) fn error_line(line: fmt::Arguments<'_>) {
    let mut line = format!("{line}\n");
    if *STDERR_IS_TERMINAL {
        line = escaped(&line);
    }
    let _ = raw_error(line.as_bytes());
}

/// Writes bytes unchanged, even to a terminal. The caller must escape what others have written.
pub(crate) fn raw(bytes: &[u8]) -> anyhow::Result<()> {
    let mut stdout = io::stdout().lock();
    check(stdout.write_all(bytes).and_then(|()| stdout.flush()))
}

/// Writes bytes unchanged to standard error. If its reader has closed it, they are dropped.
fn raw_error(bytes: &[u8]) -> anyhow::Result<()> {
    match io::stderr().write_all(bytes) {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
        written => written.context("cannot write to standard error"),
    }
}

/// Turns a closed pipe into [`Closed`].
fn check(result: io::Result<()>) -> anyhow::Result<()> {
    match result {
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Err(Closed.into()),
        Err(error) => Err(anyhow::Error::new(error).context("cannot write to standard output")),
        Ok(()) => Ok(()),
    }
}

/// Like `println!`, but returns the error to the caller.
macro_rules! say {
    ($($text:tt)*) => { $crate::terminal::output::line(format_args!($($text)*))? };
}
pub(crate) use say;

/// Prints warnings on standard error, so that scripts read only the result from standard output.
pub(crate) fn warn(warnings: &[String]) {
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
}

/// Prints an error and its causes on one line of standard error.
pub(crate) fn print_error(error: &impl fmt::Display) {
    eprintln!("error: {}", one_line(&format!("{error:#}")));
}
