//! The commands that run another command: shells, `exec`, `env`, and those for signals and environments.
use super::Utility;
use super::builtins::set_options;
use crate::Refusal;
use crate::run::{Flow, Place, Ran, Shell, State};
use crate::syntax::is_name;

/// Of these tools, the shell has only the subcommand `run`.
pub(super) const TOOLS: [&str; 4] = ["pdm", "pipenv", "poetry", "uv"];
/// The options of `uv run` that only choose how it updates the environment.
const UV_OPTIONS: [&str; 7] = [
    "--frozen",
    "--locked",
    "--no-sync",
    "--no-dev",
    "--no-cache",
    "--active",
    "--",
];

const NOT_INTERACTIVE: &str =
    "a task has no interactive shell: use sh -c 'COMMAND', or 'minicloud volume cp' for its files";

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "sh" | "ash" | "dash" => |shell, args, place| script(shell, args, place, false),
        "bash" => |shell, args, place| script(shell, args, place, true),
        "exec" => exec,
        "env" => env,
        "command" => command,
        "which" | "type" => |shell, args, _| Some(locate(shell, args.first()?)),
        // In Bash it is a keyword, so it also runs a function.
        "time" => |shell, args, place| {
            let is_plain = !args.first()?.starts_with('-');
            is_plain.then(|| shell.call(args, place))
        },
        "nohup" | "sudo" => |shell, args, place| {
            let is_plain = !args.first()?.starts_with('-');
            is_plain.then(|| shell.execute(args, place))
        },
        "tini" | "dumb-init" | "catatonit" => |shell, args, place| {
            let start = args.iter().position(|arg| !arg.starts_with('-'))?;
            Some(shell.execute(&args[start..], place))
        },
        _ if TOOLS.contains(&name) => run_in_environment,
        _ => return None,
    })
}

fn script(shell: &mut Shell<'_>, args: &[String], place: Place, is_bash: bool) -> Option<Ran> {
    let mut state = State::of_process(shell.state.env(), &shell.state.folder);
    (state.is_bash, state.user) = (is_bash, shell.state.user.clone());
    state.started = shell.system.now();
    let args = set_options(&mut state, args)?;
    let args = args.strip_prefix(&["--".to_owned()]).unwrap_or(args);

    let (text, names) = match args {
        [text, names @ ..] if state.options.remove(&'c') => (text.clone().into_bytes(), names),
        [name, ..] if shell.system.kind(&shell.path(name)).is_none() => {
            return Some(Ok(shell.miss(name)));
        }
        [name, ..] => match shell.system.read(&shell.path(name)) {
            Ok(content) => (content, args),
            Err(error) => return Some(Ok(shell.complain(format_args!("{name}: {error}")))),
        },
        [] if shell.streams.input.is_some() => (shell.read_all(), args),
        [] => return Some(shell.refuse(Refusal::Script(NOT_INTERACTIVE.to_owned()))),
    };
    if let Some((name, arguments)) = names.split_first() {
        (state.name, state.arguments) = (name.clone(), arguments.to_vec());
    }
    Some(shell.run_script(&String::from_utf8_lossy(&text), state, place))
}

fn exec(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    if args.is_empty() {
        shell.keeps_streams = true;
        return Some(Ok(0));
    }

    let place = if place == Place::Background {
        place
    } else {
        Place::Last
    };
    shell.state.exit_trap = None;
    Some(
        shell
            .execute(args, place)
            .and_then(|code| Err(Flow::Exit(code))),
    )
}

pub(super) fn env(shell: &mut Shell<'_>, mut args: &[String], place: Place) -> Option<Ran> {
    let mut state = shell.state.clone();
    while let [first, rest @ ..] = args {
        match first.split_once('=').filter(|(name, _)| is_name(name)) {
            Some((name, value)) => {
                state.variables.insert(name.to_owned(), value.to_owned());
                state.exported.insert(name.to_owned());
            }
            None if first == "-S" => {}
            None if first.starts_with('-') => return None,
            None => break,
        }
        args = rest;
    }

    if args.is_empty() {
        let lines = state
            .env()
            .into_iter()
            .map(|(name, value)| format!("{name}={value}\n"));
        return Some(shell.print(String::from_iter(lines)));
    }
    Some(shell.subshell(state, |shell| shell.execute(args, place)))
}

fn command(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    Some(match args {
        [option, name] if option == "-v" => locate(shell, name),
        _ => shell.execute(args, place),
    })
}

fn locate(shell: &mut Shell<'_>, name: &str) -> Ran {
    let is_known = super::find(name).is_some() || shell.system.has_program(name);
    let path = is_known.then(|| format!("/usr/local/bin/{name}"));
    match path.or_else(|| shell.find_file(name)) {
        Some(path) => shell.print(path + "\n"),
        None => Ok(1),
    }
}

/// An image has only one environment.
fn run_in_environment(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let args = args.strip_prefix(&["run".to_owned()])?;
    let start = args
        .iter()
        .position(|arg| !UV_OPTIONS.contains(&arg.as_str()))?;
    let mut args = args[start..].to_vec();
    if args[0].ends_with(".py") || args[0] == "-m" {
        args.insert(0, "python".to_owned());
    }
    (!args[0].starts_with('-')).then(|| shell.execute(&args, place))
}
