//! Writes to standard output. When the reader closes it, as in `minicloud node ls | head -1`, the
//! command ends without an error.
use std::fmt;
use std::io::{self, Write};

use anyhow::Context;

/// The reader of standard output has closed it.
#[derive(Debug)]
pub struct Closed;

impl fmt::Display for Closed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("standard output is closed")
    }
}

impl std::error::Error for Closed {}

/// Writes one line. The macro [`say!`] calls this function.
pub fn line(text: fmt::Arguments<'_>) -> anyhow::Result<()> {
    let mut stdout = io::stdout().lock();
    check(writeln!(stdout, "{text}"))
}

/// Writes bytes unchanged.
pub fn raw(bytes: &[u8]) -> anyhow::Result<()> {
    let mut stdout = io::stdout().lock();
    check(stdout.write_all(bytes).and_then(|()| stdout.flush()))
}

/// Writes bytes unchanged to standard error. If its reader has closed it, they are dropped.
pub fn raw_error(bytes: &[u8]) -> anyhow::Result<()> {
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
    ($($text:tt)*) => { $crate::output::line(format_args!($($text)*))? };
}
pub(crate) use say;

/// Prints warnings on standard error, so that scripts read only the result from standard output.
pub fn warn(warnings: &[String]) {
    for warning in warnings {
        eprintln!("warning: {warning}");
    }
}
