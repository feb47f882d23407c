//! Signals while a command waits. After Ctrl-C, most operations continue in the background. A command
//! that must clean up first uses [`Signals`].
use std::{fmt, fs, io};

use tokio::signal::unix::{Signal, SignalKind, signal};

/// The user has interrupted the command with Ctrl-C.
#[derive(Debug)]
pub(crate) struct Interrupted {
    /// The command that shows the state of the operation.
    command: String,
}

impl Interrupted {
    pub(crate) fn service(service: &str) -> Self {
        Interrupted {
            command: format!("service ps {service}"),
        }
    }

    pub(crate) fn deployment(stack: &str) -> Self {
        Interrupted {
            command: format!("stack history {stack}"),
        }
    }

    pub(crate) fn preview() -> Self {
        Interrupted {
            command: "preview ls".to_owned(),
        }
    }

    pub(crate) fn upgrade() -> Self {
        Interrupted {
            command: "upgrade".to_owned(),
        }
    }

    pub(crate) fn node(node: &str) -> Self {
        Interrupted {
            command: format!("node ps {node}"),
        }
    }
}

impl fmt::Display for Interrupted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "the operation continues in the background; see 'minicloud {}'",
            self.command
        )
    }
}

impl std::error::Error for Interrupted {}

/// Resolves when the user presses Ctrl-C.
pub(crate) async fn interrupted() {
    if tokio::signal::ctrl_c().await.is_err() {
        std::future::pending().await
    }
}

/// The signals that end a command: SIGINT from Ctrl-C, SIGTERM, and SIGHUP from a closed terminal.
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
    /// `None` if the process ignores this signal.
    hang_up: Option<Signal>,
}

impl Signals {
    /// From now on, these signals do not end the process.
    pub(crate) fn listen() -> io::Result<Signals> {
        let hang_up = (!ignores_hang_up()).then(|| signal(SignalKind::hangup()));
        Ok(Signals {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
            hang_up: hang_up.transpose()?,
        })
    }

    /// Waits for the next signal. Returns its exit code, as in a shell: 128 plus its number.
    pub(crate) async fn next(&mut self) -> u8 {
        let hang_up = async {
            match &mut self.hang_up {
                Some(signal) => signal.recv().await,
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            _ = self.interrupt.recv() => 130,
            _ = self.terminate.recv() => 143,
            _ = hang_up => 129,
        }
    }
}

/// Whether `nohup` has started this process, so that it continues when the terminal is closed.
fn ignores_hang_up() -> bool {
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    let ignored = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let ignored = ignored.and_then(|mask| u64::from_str_radix(mask.trim(), 16).ok());
    // The lowest bit belongs to signal 1, which is SIGHUP.
    ignored.is_some_and(|mask| mask & 1 != 0)
}
