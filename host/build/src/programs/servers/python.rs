//! The options and variables of the interpreter itself.
use minicloud_keys::Table;

use super::{COMMAND, Check, table_file};

const DEFAULTS: &str = table_file!("python.defaults");
const TABLE: Table = Table::new("python", table_file!("python.keys"));

/// What precedes the program in a command of `python`.
#[derive(Default)]
pub(super) struct Command<'a> {
    /// Those without a value.
    flags: String,
    /// That of `-m`, with its arguments.
    pub module: Option<(&'a str, &'a [String])>,
}

impl Command<'_> {
    pub(super) fn parse(words: &[String]) -> Command<'_> {
        let mut command = Command::default();
        let mut rest = match words {
            [name, rest @ ..] if name.starts_with("python") => rest,
            _ => return command,
        };

        while let Some(flags) = rest.split_off_first().and_then(|it| it.strip_prefix('-')) {
            let end = flags.find(['c', 'm', 'W', 'X', '-']).unwrap_or(flags.len());
            command.flags += &flags[..end];
            let Some((option, mut value)) = flags[end..].split_at_checked(1) else {
                continue;
            };
            if value.is_empty() {
                value = rest.split_off_first().map_or("", String::as_str);
            }
            if !"WX".contains(option) {
                command.module = (option == "m").then_some((value, rest));
                break;
            }
        }
        command
    }
}

pub(super) fn check(command: &Command<'_>, check: &mut Check<'_>) {
    let program = check.program;
    for (name, value) in &program.env {
        let is_listed = name.starts_with("PYTHON") && TABLE.entries().any(|(key, _)| key == name);
        let setting = format!("{name}={value}");
        if is_listed && !value.is_empty() && !DEFAULTS.lines().any(|it| it == setting) {
            check.key(TABLE, name, name);
        }
    }

    let path = program.env.get("PYTHONPATH").filter(|it| !it.is_empty());
    for flag in command.flags.chars() {
        if "Oi".contains(flag) || path.is_some() && "EI".contains(flag) {
            check.key(TABLE, COMMAND, &format!("-{flag}"));
        }
    }
}
