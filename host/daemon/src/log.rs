//! The log of the node: its filter, and where its lines go.
use std::io::{IsTerminal, Write};
use std::path::Path;

use anyhow::Context;
use serde::{Deserialize, Serialize};
use tracing_subscriber::EnvFilter;

use crate::log_file::LogFile;
use crate::log_queue::LogQueue;
use crate::log_repeats::LimitRepeats;

/// The filter of the log, unless `MINICLOUD_LOG` contains one. On a distant network, each lost packet makes a
/// heartbeat late.
const LOG_FILTER: &str = "info,openraft=warn,openraft::core::heartbeat=error,quinn=warn,wasmtime=warn,wasmtime_wasi_http=error,cranelift=warn";

pub(crate) static LOG: LogQueue = LogQueue::new();

/// Where the log of the node goes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LogMode {
    File,
    /// Standard output of a supervised node. Otherwise, the terminal.
    Output,
    /// The file, and standard output for the journal of systemd.
    Both,
}

/// Creates the writer for each line of the log that does not go to the file.
pub(crate) type LogWriter = fn() -> Box<dyn Write>;

/// Waits for the last lines when it is dropped.
#[must_use]
pub(crate) struct DrainLog;

impl Drop for DrainLog {
    fn drop(&mut self) {
        LOG.drain();
    }
}

pub(crate) fn start_log(
    data_dir: &Path,
    mode: LogMode,
    output: LogWriter,
) -> anyhow::Result<DrainLog> {
    let (filter, mistake) = match std::env::var("MINICLOUD_LOG").map(EnvFilter::try_new) {
        Ok(Ok(filter)) => (filter, None),
        Ok(Err(error)) => (EnvFilter::new(LOG_FILTER), Some(error)),
        Err(_) => (EnvFilter::new(LOG_FILTER), None),
    };

    let installed = tracing_subscriber::fmt()
        .with_env_filter(filter)
        .with_writer(|| &LOG)
        .with_ansi(mode == LogMode::Output && std::io::stderr().is_terminal())
        .event_format(LimitRepeats::default())
        .try_init();
    if installed.is_err() {
        // The process has a log already.
        return Ok(DrainLog);
    }
    if let Some(error) = mistake {
        tracing::warn!(%error, "invalid MINICLOUD_LOG; using the default filter");
    }

    // A failed write cannot be reported anywhere.
    let mut file = LogFile {
        data_dir: data_dir.to_owned(),
    };
    let write = move |line: &[u8]| {
        if mode != LogMode::File {
            let _ = output().write_all(line);
        }
        if mode != LogMode::Output {
            let _ = file.write_all(line);
        }
    };
    let thread = std::thread::Builder::new().name("log".into());
    thread
        .spawn(|| LOG.run(write))
        .context("cannot start the log")?;
    Ok(DrainLog)
}
