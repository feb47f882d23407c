//! Passes a command on to the newer program that an upgrade has left in the data directory.
//!
//! A node may be unable to replace its installed binary. Only the owner of the newer program runs it: whoever can change that
//! file would otherwise get the rights, the variables and the terminal of another user, such as root.
use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;
use minicloud_node::worker::program::Programs;

use super::data_dir::{self, Choice};
use crate::terminal::output::warn;

/// Tells the newer program that it must not pass the command on again.
const PASSED_ON: &str = "MINICLOUD_PASSED_ON";
/// These act on the machine or on the files of its user. `start` and `recover` choose the program of the node themselves.
const KEPT_COMMANDS: [&str; 12] = [
    "completion",
    "context",
    "demo",
    "init",
    "join",
    "leave",
    "login",
    "new",
    "recover",
    "start",
    "stop",
    "system",
];

/// Returns only if this program should run the command.
pub(crate) fn pass_on(words: &[OsString]) -> anyhow::Result<()> {
    let line = Line::scan(words);
    let is_kept = line
        .command
        .is_some_and(|name| KEPT_COMMANDS.iter().any(|kept| name == *kept));
    if is_kept || std::env::var_os(PASSED_ON).is_some() {
        return Ok(());
    }

    let choice = Choice::new(line.data_dir.or_else(data_dir::from_env));
    let Ok(folder) = choice.for_running() else {
        return Ok(());
    };
    let newer = Programs::of(&folder).chosen(env!("CARGO_PKG_VERSION"));
    let Some(newer) = newer.filter(|newer| !newer.is_trial()) else {
        return Ok(());
    };
    if !newer.is_own() {
        warn(&[format!(
            "an upgrade has given the node in {} a newer version than this command has; install that version on this machine",
            folder.display()
        )]);
        return Ok(());
    }

    let mut command = Command::new(newer.file());
    command
        .arg0(&words[0])
        .args(&words[1..])
        .env(PASSED_ON, "1");
    Err(command.exec()).with_context(|| format!("cannot run {}", newer.file().display()))
}

/// The command line can have flags that only the newer program knows, so it is not parsed.
#[derive(Debug, Default, PartialEq)]
struct Line<'a> {
    command: Option<&'a OsStr>,
    data_dir: Option<PathBuf>,
}

impl Line<'_> {
    fn scan(words: &[OsString]) -> Line<'_> {
        let mut line = Line::default();
        let mut words = words
            .iter()
            .skip(1)
            .map(OsString::as_os_str)
            .take_while(|word| *word != "--");
        while let Some(word) = words.next() {
            let text = word.to_str().unwrap_or_default();
            let (name, value) = text.split_once('=').unzip();
            let mut value = || value.map(OsStr::new).or_else(|| words.next());
            match name.unwrap_or(text) {
                "--context" => _ = value(),
                "--data-dir" => line.data_dir = line.data_dir.or(value().map(PathBuf::from)),
                other if other.starts_with('-') => {}
                _ => line.command = line.command.or(Some(word)),
            }
        }
        line
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_and_its_target_are_found_beside_unknown_flags() {
        for text in [
            "minicloud --data-dir /n --context local service ls --later",
            "minicloud service --later --data-dir=/n --context local -- --data-dir /other",
        ] {
            let words = Vec::from_iter(text.split(' ').map(OsString::from));
            let expected = Line {
                command: Some("service".as_ref()),
                data_dir: Some("/n".into()),
            };
            assert_eq!(Line::scan(&words), expected, "{text}");
        }
    }
}
