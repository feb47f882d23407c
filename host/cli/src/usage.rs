//! Parses the command line, and explains the mistakes in it.
use std::ffi::OsString;
use std::io::IsTerminal;
use std::process::ExitCode;

use clap::builder::ValueParser;
use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Arg, ArgAction, Command, FromArgMatches};

use crate::commands::{Cli, tree};
use crate::flags::parse;
use crate::terminal::output;

/// Exit code for a command line that cannot be parsed.
const USAGE_ERROR: u8 = 2;

/// What to print when there is no command to run.
pub(crate) enum Message {
    /// The user asked for help or for the version.
    Help(String),
    /// The command line is invalid.
    Error(String),
}

impl Message {
    pub(crate) fn print(self) -> ExitCode {
        match self {
            Message::Help(text) => {
                let _ = output::raw(format!("{}\n", text.trim_end()).as_bytes());
                ExitCode::SUCCESS
            }
            Message::Error(text) => {
                eprintln!("{}", text.trim_end());
                ExitCode::from(USAGE_ERROR)
            }
        }
    }
}

/// Parses the command line.
pub(crate) fn parse(words: &[OsString]) -> Result<Cli, Message> {
    with_boolean_values(tree())
        .try_get_matches_from(words)
        .and_then(|matches| Cli::from_arg_matches(&matches))
        .map_err(|error| explain(error, words))
}

/// Makes every flag accept `=true` and `=false` too, as in Docker.
///
/// Help and completions use the unchanged tree, so that they show plain flags.
fn with_boolean_values(command: Command) -> Command {
    command
        .mut_args(accept_boolean_value)
        .mut_subcommands(with_boolean_values)
}

fn accept_boolean_value(arg: Arg) -> Arg {
    if !matches!(arg.get_action(), ArgAction::SetTrue) {
        return arg;
    }

    arg.action(ArgAction::Set)
        .num_args(0..=1)
        .require_equals(true)
        .default_missing_value("true")
        .default_value("false")
        .value_parser(ValueParser::new(parse::boolean))
}

/// Turns an error of clap into a message. Errors without an explanation of our own keep clap's
/// text.
fn explain(error: clap::Error, words: &[OsString]) -> Message {
    let explanation = match error.kind() {
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion => {
            return Message::Help(help(words).unwrap_or_else(|| rendered(&error)));
        }
        // A command without its subcommand, such as `minicloud service`, shows its help.
        ErrorKind::MissingSubcommand => {
            return match help(&[words, &["--help".into()]].concat()) {
                Some(help) => Message::Help(help),
                None => Message::Error(error.render().to_string()),
            };
        }
        ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            return Message::Error(error.render().to_string());
        }
        ErrorKind::UnknownArgument => unknown_flag(&error, words),
        ErrorKind::InvalidSubcommand => unknown_command(&error, words),
        ErrorKind::ValueValidation | ErrorKind::InvalidValue => invalid_value(&error),
        _ => None,
    };

    let text = explanation.unwrap_or_else(|| condensed(&error, words));
    Message::Error(output::one_line(&text))
}

/// The message and the tips of clap, with the command for help in place of the usage.
fn condensed(error: &clap::Error, words: &[OsString]) -> String {
    let text = error.render().to_string();
    let is_footer = |part: &str| part.starts_with("Usage:") || part.starts_with("For more");
    let parts = text.split("\n\n").take_while(|part| !is_footer(part));
    let text = Vec::from_iter(parts.flat_map(str::split_whitespace)).join(" ");

    let top = tree();
    let (mut command, mut path) = (&top, top.get_name().to_owned());
    for word in words.iter().skip(1) {
        if let Some(inner) = command.find_subcommand(word) {
            (command, path) = (inner, format!("{path} {}", inner.get_name()));
        }
    }
    format!("{}; see '{path} --help'", text.replace(" tip: ", "; "))
}

/// Renders the help again from the unchanged tree, which shows plain flags.
fn help(words: &[OsString]) -> Option<String> {
    let error = tree().try_get_matches_from(words).err()?;
    let is_help = matches!(
        error.kind(),
        ErrorKind::DisplayHelp | ErrorKind::DisplayVersion
    );

    is_help.then(|| rendered(&error))
}

/// The text of `error`, with colours if standard output is a terminal.
fn rendered(error: &clap::Error) -> String {
    let text = error.render();
    if std::io::stdout().is_terminal() {
        text.ansi().to_string()
    } else {
        text.to_string()
    }
}

/// Explains a value that looks like a flag, and a flag that only Docker has. Returns `None` for any
/// other unknown flag.
fn unknown_flag(error: &clap::Error, words: &[OsString]) -> Option<String> {
    let unknown = context(error, ContextKind::InvalidArg)?;
    if let Some(text) = value_like_a_flag(unknown, words) {
        return Some(format!("error: {text}"));
    }

    if top_level_command(words).is_some_and(|command| command == "login") {
        return Some(format!("error: {}", crate::commands::REGISTRY_HINT));
    }

    let is_compose = top_level_command(words).is_some_and(|command| command == "compose");
    unsupported::flag(unknown, is_compose).map(|text| format!("error: {text}"))
}

/// Explains how to give a flag a value that begins with a dash, as in `--name -x`. Returns `None`
/// if the word before `unknown` is not a flag with a value.
fn value_like_a_flag(unknown: &str, words: &[OsString]) -> Option<String> {
    let position = words.iter().position(|word| word == unknown)?;
    let flag = words[..position].last()?.to_str()?;
    if !takes_value(flag, &words[..position]) {
        return None;
    }
    Some(format!(
        "{flag}: the value '{unknown}' looks like a flag: use {flag}={unknown}"
    ))
}

/// Whether `flag` needs a value in the command that `words` begin.
fn takes_value(flag: &str, words: &[OsString]) -> bool {
    let root = tree();
    let mut command = &root;
    for word in words {
        command = command.find_subcommand(word).unwrap_or(command);
    }

    // The arguments of the root, such as `--data-dir`, are valid for every command.
    let mut arguments = command.get_arguments().chain(root.get_arguments());
    arguments.any(|arg| {
        let long = arg.get_long().map(|long| format!("--{long}"));
        let short = arg.get_short().map(|short| format!("-{short}"));
        let is_flag = long.as_deref() == Some(flag) || short.as_deref() == Some(flag);
        is_flag && arg.get_action().takes_values()
    })
}

/// Explains a command that only Docker has. Returns `None` for any other unknown command.
fn unknown_command(error: &clap::Error, words: &[OsString]) -> Option<String> {
    let name = context(error, ContextKind::InvalidSubcommand)?;
    let position = words
        .iter()
        .position(|word| word == name)
        .unwrap_or(words.len());

    let explanation = match top_level_command(&words[..position]) {
        None => unsupported::command(name),
        Some(command) => unsupported::subcommand(&command, name),
    };
    explanation.map(|text| format!("error: {text}"))
}

/// The first word that is a command, such as `service` in `minicloud service ls`.
fn top_level_command(words: &[OsString]) -> Option<String> {
    let root = tree();
    let names: Vec<&str> = root.get_subcommands().map(Command::get_name).collect();

    for word in words {
        if let Some(name) = names.iter().find(|name| word == *name) {
            return Some((*name).to_owned());
        }
    }
    None
}

/// One line with the flag and the reason why its value is invalid.
fn invalid_value(error: &clap::Error) -> Option<String> {
    // An optional argument, such as `[TEMPLATE]`, has no name before its bracket.
    let shown = context(error, ContextKind::InvalidArg)?;
    let flag = shown.split([' ', '[']).next();
    let flag = flag.filter(|name| !name.is_empty()).unwrap_or(shown);
    if let Some(source) = std::error::Error::source(error) {
        return Some(format!("error: {flag}: {source}"));
    }

    match error.get(ContextKind::ValidValue)? {
        ContextValue::Strings(known) if !known.is_empty() => Some(format!(
            "error: {flag}: invalid value '{}': use one of {}",
            context(error, ContextKind::InvalidValue)?,
            known.join(", ")
        )),
        _ => None,
    }
}

fn context(error: &clap::Error, kind: ContextKind) -> Option<&str> {
    match error.get(kind)? {
        ContextValue::String(text) => Some(text),
        _ => None,
    }
}

#[cfg(test)]
mod advice;
#[cfg(test)]
mod promised;
#[cfg(test)]
mod reference;
mod unsupported;

#[cfg(test)]
mod tests;
