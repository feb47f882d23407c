//! `dotenv` and `env-cmd` in a JavaScript project. They run a command with the variables of a file.
use super::{Utility, node};
use crate::Refusal;
use crate::run::{Place, Ran, Shell};
use crate::syntax::is_name;

const DEFAULT_FILE: &str = ".env";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Tool {
    /// It keeps a variable that is set, and expands `$` in values.
    Dotenv,
    EnvCmd,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "dotenv" => |shell, args, place| run(shell, Tool::Dotenv, args, place),
        "env-cmd" => |shell, args, place| run(shell, Tool::EnvCmd, args, place),
        _ => return None,
    })
}

fn run(shell: &mut Shell<'_>, tool: Tool, mut args: &[String], place: Place) -> Option<Ran> {
    let (mut files, mut overrides) = (Vec::new(), tool == Tool::EnvCmd);
    let mut needs_files = tool == Tool::EnvCmd;
    while args.first()?.starts_with('-') {
        match (tool, args.split_off_first()?.as_str()) {
            (_, "--") => break,
            (Tool::Dotenv, "-e") | (Tool::EnvCmd, "-f" | "--file") => {
                files.push(args.split_off_first()?.as_str());
            }
            (Tool::Dotenv, "-o" | "--override") => overrides = true,
            (Tool::EnvCmd, "--no-override") => overrides = false,
            (Tool::EnvCmd, "--silent") => needs_files = false,
            _ => return None,
        }
    }
    args.first()?;
    if files.is_empty() {
        files.push(DEFAULT_FILE);
    }

    let mut state = shell.state.clone();
    for file in files {
        if node::skip_env_file(shell, file).is_some() {
            if needs_files {
                node::require_env_file(shell, file);
            }
            continue;
        }

        let content = shell.system.read(&shell.path(file)).ok()?;
        let variables = match parse(&String::from_utf8_lossy(&content), tool) {
            Ok(variables) => variables,
            Err(line) => {
                return Some(shell.refuse(Refusal::Script(format!(
                    "line {line} of {file} is not a plain NAME=VALUE: give its variables to the service, as with 'env_file'"
                ))));
            }
        };

        // The last line for a name counts.
        let before = state.env();
        for (name, value) in variables {
            if overrides || !before.contains_key(&name) {
                state.exported.insert(name.clone());
                state.variables.insert(name, value);
            }
        }
    }
    Some(shell.subshell(state, |shell| shell.execute(args, place)))
}

/// The error is the number of a line whose meaning differs among the versions of the tools.
fn parse(text: &str, tool: Tool) -> Result<Vec<(String, String)>, usize> {
    let mut variables = Vec::new();
    for (index, line) in text.trim_start_matches('\u{feff}').lines().enumerate() {
        let line = line.trim();
        if line.is_empty() || line.starts_with('#') {
            continue;
        }

        let variable = variable(line.strip_prefix("export ").unwrap_or(line));
        let variable = variable.filter(|it| tool == Tool::EnvCmd || !it.1.contains('$'));
        let (name, value) = variable.ok_or(index + 1)?;
        variables.push((name.to_owned(), value.to_owned()));
    }
    Ok(variables)
}

fn variable(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once('=')?;
    let (name, value) = (name.trim(), value.trim());
    let (value, rest) = match value.chars().next() {
        Some(quote @ ('"' | '\'' | '`')) => value[1..].split_once(quote)?,
        _ if value.contains('#') => {
            let (before, _) = value.split_once('#')?;
            (before.strip_suffix(' ')?.trim_end(), "")
        }
        _ => (value, ""),
    };

    let is_complete = rest.is_empty() || rest.trim_start().starts_with('#');
    (is_name(name) && is_complete && !value.contains('\\')).then_some((name, value))
}
