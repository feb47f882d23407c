//! The `minicloud` command line. It parses the command, calls the API of the node and prints the
//! answer. The hidden subcommand `daemon` runs the node itself, with `minicloud-daemon`.

/// Replaces the macro of the standard library in this package, so that every message is escaped
/// on a terminal. It must stay above the modules.
macro_rules! eprintln {
    () => { $crate::terminal::output::error_line(format_args!("")) };
    ($($text:tt)*) => { $crate::terminal::output::error_line(format_args!($($text)*)) };
}

mod backup;
mod commands;
mod flags;
mod format;
mod image;
mod input;
mod local_node;
mod project;
mod remote;
mod rollout;
mod runtime;
mod terminal;
mod usage;

use std::process::ExitCode;

use local_node::{data_dir, launch};
use terminal::interrupt::Interrupted;
use terminal::{exit, output};

/// Exit code for a command that failed.
const FAILED: u8 = 1;
/// The exit code after which the units in `packaging` do not restart the node.
const NO_RESTART: u8 = 78;
/// Exit code after Ctrl-C, as in a shell: 128 + SIGINT.
const INTERRUPTED: u8 = 130;

pub fn main() -> ExitCode {
    minicloud_engine::save_address_space();

    let words: Vec<_> = std::env::args_os().collect();
    // The hidden subcommands are not in the command tree, because only this program calls them.
    let outcome = match words.get(1).and_then(|word| word.to_str()) {
        Some(minicloud_daemon::SUBCOMMAND) => minicloud_daemon::background(),
        Some(minicloud_daemon::COMPILER_SUBCOMMAND) => return minicloud_engine::run_compiler(),
        Some(minicloud_daemon::SUPERVISOR_SUBCOMMAND) if words.len() == 3 => {
            let (log, started) = (launch::terminal_log, data_dir::register);
            minicloud_daemon::supervise(&words[2].to_string_lossy(), log, started)
        }
        Some(minicloud_daemon::SERVICE_SUBCOMMAND) if words.len() == 3 => {
            match minicloud_daemon::service(words[2].as_ref()) {
                Ok(Err(_)) => return ExitCode::from(NO_RESTART),
                result => result.map(drop),
            }
        }
        _ => match usage::parse(&words) {
            Ok(cli) => cli.run(),
            Err(message) => return message.print(),
        },
    };

    let outcome = outcome.map_err(remote::explain);
    remote::close();
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => report(&error),
    }
}

/// Prints the error on one line, and returns the exit code.
fn report(error: &anyhow::Error) -> ExitCode {
    if error.is::<output::Closed>() {
        return ExitCode::SUCCESS;
    }

    if let Some(exit) = error.downcast_ref::<exit::Exit>() {
        if let Some(reason) = &exit.reason {
            output::print_error(reason);
        }
        return ExitCode::from(exit.code);
    }

    if let Some(interrupted) = error.downcast_ref::<Interrupted>() {
        eprintln!("{interrupted}");
        return ExitCode::from(INTERRUPTED);
    }

    output::print_error(error);
    ExitCode::from(FAILED)
}
