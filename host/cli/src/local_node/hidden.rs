//! The subcommands that only this program calls. They are not in the command tree.
use std::ffi::OsString;
use std::process::ExitCode;

use super::{data_dir, launch};

/// The exit code after which the units in `packaging` do not restart the node.
const NO_RESTART: u8 = 78;

/// Returns `None` for any other command.
pub(crate) fn run_hidden(words: &[OsString]) -> Option<anyhow::Result<ExitCode>> {
    let outcome = match words.get(1)?.to_str()? {
        minicloud_daemon::SUBCOMMAND => minicloud_daemon::background(),
        minicloud_daemon::COMPILER_SUBCOMMAND => return Some(Ok(minicloud_engine::run_compiler())),
        minicloud_daemon::SUPERVISOR_SUBCOMMAND if words.len() == 3 => {
            let (log, started) = (launch::terminal_log, data_dir::register);
            minicloud_daemon::supervise(&words[2].to_string_lossy(), log, started)
        }
        minicloud_daemon::SERVICE_SUBCOMMAND if words.len() == 3 => {
            match minicloud_daemon::service(words[2].as_ref()) {
                Ok(Err(_)) => return Some(Ok(ExitCode::from(NO_RESTART))),
                result => result.map(drop),
            }
        }
        _ => return None,
    };
    Some(outcome.map(|()| ExitCode::SUCCESS))
}
