//! The `minicloud` command line. It parses the command, calls the API of the node and prints the
//! answer. The hidden subcommand `daemon` runs the node itself, with `minicloud-daemon`.
//!
//! A node needs Linux. On other systems, `cfg(has_node)` is not set, and `local_node::no_node` takes its place.
#![cfg_attr(
    not(has_node),
    expect(
        dead_code,
        reason = "the shared modules also serve the commands of a node"
    )
)]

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
mod one_off;
mod project;
mod remote;
mod rollout;
mod runtime;
mod terminal;
mod usage;

use std::process::ExitCode;

use terminal::interrupt::Interrupted;
use terminal::{exit, output};

/// Exit code for a command that failed.
const FAILED: u8 = 1;
/// Exit code after Ctrl-C, as in a shell: 128 + SIGINT.
const INTERRUPTED: u8 = 130;

pub fn main() -> ExitCode {
    minicloud_engine::save_address_space();

    let words: Vec<_> = std::env::args_os().collect();
    let outcome = match local_node::run_hidden(&words) {
        Some(outcome) => outcome,
        #[cfg(has_node)]
        None if let Err(error) = local_node::newer::pass_on(&words) => Err(error),
        None => match usage::parse(&words) {
            Ok(cli) => cli.run().map(|()| ExitCode::SUCCESS),
            Err(message) => return message.print(),
        },
    };

    let outcome = outcome.map_err(remote::explain);
    remote::close();
    outcome.unwrap_or_else(|error| report(&error))
}

/// Prints the error on one line, with its obstacles below, and returns the exit code.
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

    match error.downcast_ref::<minicloud_build::Obstacles>() {
        Some(obstacles) => {
            let text = format!("{error:#}");
            output::print_error(&text.trim_end_matches(&obstacles.in_one_line()));
            for obstacle in &obstacles.0 {
                eprintln!("  {}", output::one_line(obstacle));
            }
        }
        None => output::print_error(error),
    }
    ExitCode::from(FAILED)
}
