//! Passes a command on to the newer program that an upgrade has left in the data directory.
//!
//! A node under systemd may not replace its installed binary. That user can change the newer program, so root never runs it
//! with its own rights: the command runs as the user of the service.
use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;

use anyhow::Context;
use minicloud_node::worker::program::Programs;
use rustix::process::geteuid;

use super::data_dir::{self, Choice};
use super::service::become_owner;
use crate::remote::context::{self, LOCAL};

/// Tells the newer program that it must not pass the command on again. The value is `root` if it has lost those rights.
const PASSED_ON_BY: &str = "MINICLOUD_PASSED_ON_BY";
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
    if is_kept || std::env::var_os(PASSED_ON_BY).is_some() {
        return Ok(());
    }

    let given = line.data_dir.or_else(data_dir::from_env);
    let Ok(folder) = Choice::new(given.clone()).for_running() else {
        return Ok(());
    };
    let newer = Programs::of(&folder).chosen(env!("CARGO_PKG_VERSION"));
    let Some(newer) = newer.filter(|newer| !newer.is_trial()) else {
        return Ok(());
    };
    let is_remote = match line.context {
        Some(name) => name != LOCAL,
        None => given.is_none() && context::current()?.is_some(),
    };
    if is_remote {
        return Ok(());
    }

    let user = geteuid();
    become_owner(&folder)?;
    if !newer.is_own() {
        return Ok(());
    }

    let mut command = Command::new(newer.file());
    command
        .arg0(&words[0])
        .args(&words[1..])
        .env(PASSED_ON_BY, "user");
    if geteuid() != user {
        command
            .env(PASSED_ON_BY, "root")
            .env(data_dir::VARIABLE, &folder)
            .env("HOME", &folder);
    }
    Err(command.exec()).with_context(|| format!("cannot run {}", newer.file().display()))
}

/// Adds advice to an error that comes from the lost rights of root.
pub(crate) fn explain(error: anyhow::Error) -> anyhow::Error {
    let mut causes = error
        .chain()
        .filter_map(|cause| cause.downcast_ref::<std::io::Error>());
    let is_denied = causes.any(|cause| cause.kind() == std::io::ErrorKind::PermissionDenied);
    if !is_denied || std::env::var_os(PASSED_ON_BY).is_none_or(|user| user != "root") {
        return error;
    }
    anyhow::anyhow!(
        "{error:#}; since the upgrade, commands run as the user of the service: install minicloud {} to run them as root",
        env!("CARGO_PKG_VERSION")
    )
}

/// The command line can have flags that only the newer program knows, so it is not parsed.
#[derive(Debug, Default, PartialEq)]
struct Line<'a> {
    command: Option<&'a OsStr>,
    context: Option<&'a OsStr>,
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
                "--context" => line.context = line.context.or(value()),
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
            "minicloud --data-dir /n --context=local service ls --later",
            "minicloud service --later --data-dir=/n --context local -- --data-dir /other",
        ] {
            let words = Vec::from_iter(text.split(' ').map(OsString::from));
            let expected = Line {
                command: Some("service".as_ref()),
                context: Some("local".as_ref()),
                data_dir: Some("/n".into()),
            };
            assert_eq!(Line::scan(&words), expected, "{text}");
        }
    }
}
