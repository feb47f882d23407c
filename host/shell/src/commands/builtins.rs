//! The commands that change the shell itself.
use super::{Options, Utility};
use crate::FileKind;
use crate::run::{Flow, Place, Ran, Shell, State};
use crate::syntax::is_name;

/// The long names of the options of `set`.
const OPTIONS: [(&str, char); 7] = [
    ("allexport", 'a'),
    ("errexit", 'e'),
    ("errtrace", 'E'),
    ("noglob", 'f'),
    ("nounset", 'u'),
    ("pipefail", 'p'),
    ("xtrace", 'x'),
];
const UNKNOWN_INPUT: &str =
    "a program before 'read' may have read the same input: add '< /dev/null' to that program";
/// A container has these files, so their absence must not end a script.
const OF_BASE_IMAGE: [&str; 4] = ["/etc/profile", "/etc/os-release", "/.profile", "/.bashrc"];

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        // A task has one user, and its node sets the limits.
        ":" | "true" | "chown" | "chgrp" | "ulimit" | "sync" | "hash" => |_, _, _| Some(Ok(0)),
        "false" => |_, _, _| Some(Ok(1)),
        "exit" => |shell, args, _| Some(Err(Flow::Exit(code(args, shell.state.status)?))),
        "return" => |shell, args, _| Some(Err(Flow::Return(code(args, shell.state.status)?))),
        "break" => |_, args, _| Some(Err(Flow::Break(code(args, 1)?.max(1)))),
        "continue" => |_, args, _| Some(Err(Flow::Continue(code(args, 1)?.max(1)))),
        "cd" => change_folder,
        "export" => export,
        "local" => local,
        "readonly" => |shell, args, _| declare(shell, args).map(|_| Ok(0)),
        "unset" => unset,
        "set" => set,
        "shift" => shift,
        "read" => |shell, args, place| match shell.is_input_unknown() {
            true => Some(Err(shell.give_up(UNKNOWN_INPUT.to_owned()))),
            false => read(shell, args, place),
        },
        "eval" => |shell, args, place| Some(shell.evaluate(&args.join(" "), "eval", place)),
        "." => source,
        "source" => |shell, args, place| match shell.is_dash() {
            true => Some(Ok(shell.lack_in_dash("source"))),
            false => source(shell, args, place),
        },
        "trap" => trap,
        "wait" => wait,
        _ => return None,
    })
}

fn code(args: &[String], default: u8) -> Option<u8> {
    let number = args
        .first()
        .map_or(Ok(default.into()), |text| text.parse::<i64>());
    Some(number.ok()?.to_le_bytes()[0])
}

fn change_folder(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let name = match Options::parse(args, "L P")?.operands[..] {
        [] => shell.variable("HOME")?,
        ["-"] => shell.variable("OLDPWD")?,
        [name] => name,
        _ => return None,
    };
    let path = shell.path(name);
    if shell.system.kind(&path) != Some(FileKind::Folder) {
        return Some(Ok(
            shell.complain(format_args!("cd: no such folder: {path}"))
        ));
    }

    let old = std::mem::replace(&mut shell.state.folder, path.clone());
    shell.set("OLDPWD", old);
    shell.set("PWD", path);
    Some(Ok(0))
}

/// Sets the variables that have a value, and returns all names.
fn declare<'a>(shell: &mut Shell<'_>, args: &'a [String]) -> Option<Vec<&'a str>> {
    let mut names = Vec::new();
    for arg in args {
        let name = arg.split('=').next().filter(|name| is_name(name))?;
        if let Some((_, value)) = arg.split_once('=') {
            shell.set(name, value.to_owned());
        }
        names.push(name);
    }
    Some(names)
}

fn export(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let names = declare(shell, args)?;
    shell
        .state
        .exported
        .extend(names.into_iter().map(str::to_owned));
    Some(Ok(0))
}

fn local(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    for name in args.iter().filter_map(|arg| arg.split('=').next()) {
        shell.make_local(name)?;
    }
    declare(shell, args).map(|_| Ok(0))
}

fn unset(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    for name in Options::parse(args, "v")?.operands {
        shell.unset(Some(name).filter(|name| is_name(name))?);
        shell.state.exported.remove(name);
    }
    Some(Ok(0))
}

fn set(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    match set_options(&mut shell.state, args)? {
        [] => {}
        [dashes, rest @ ..] if dashes == "--" => shell.state.arguments = rest.to_vec(),
        rest => shell.state.arguments = rest.to_vec(),
    }
    Some(Ok(0))
}

/// Returns the arguments after the options. `c` is one of them, for `sh -c`.
pub(super) fn set_options<'a>(state: &mut State, mut args: &'a [String]) -> Option<&'a [String]> {
    while let [first, rest @ ..] = args
        && let Some(letters) = first.strip_prefix(['-', '+']).filter(|it| *it != "-")
    {
        args = rest;
        for mut letter in letters.replace("-login", "l").chars() {
            if letter == 'o' {
                let (name, rest) = args.split_first()?;
                letter = OPTIONS.iter().find(|(known, _)| known == name)?.1;
                args = rest;
            } else if !"acefluxEm".contains(letter) {
                return None;
            }

            match first.starts_with('-') {
                true => state.options.insert(letter),
                false => state.options.remove(&letter),
            };
        }
    }
    Some(args)
}

fn shift(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let count = usize::from(code(args, 1)?);
    if count > shell.state.arguments.len() {
        if shell.state.is_bash || shell.is_busybox() {
            return Some(Ok(1));
        }
        shell.complain("shift: there are not so many arguments");
        return Some(Err(Flow::Exit(2)));
    }
    shell.state.arguments.drain(..count);
    Some(Ok(0))
}

fn read(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "r")?;
    let (last, others) = options.operands.split_last()?;
    let separators = shell.variable("IFS").unwrap_or(" \t").to_owned();
    let is_blank = |c: char| c.is_whitespace() && separators.contains(c);

    let line = String::from_utf8_lossy(&shell.read_line()).into_owned();
    // Without the option, a backslash would be an escape.
    if line.contains('\\') && !options.has("r") {
        return None;
    }
    let mut rest = line.trim_end_matches('\n').trim_matches(is_blank);
    for name in others {
        let (field, after) = rest
            .split_once(|c| separators.contains(c))
            .unwrap_or((rest, ""));
        shell.set(name, field.to_owned());
        rest = after.trim_start_matches(is_blank);
    }
    shell.set(last, rest.to_owned());
    Some(Ok(u8::from(!line.ends_with('\n'))))
}

fn source(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let [name] = args else {
        return None;
    };
    // The packages of an image need no virtual environment.
    if name.ends_with("bin/activate") {
        return Some(Ok(0));
    }

    let content = match shell.system.read(&shell.path(name)) {
        Ok(content) => content,
        Err(error) => {
            let code = shell.complain(format_args!("cannot read {name}: {error}"));
            let goes_on = shell.state.is_bash || OF_BASE_IMAGE.iter().any(|it| name.ends_with(it));
            return Some(if goes_on {
                Ok(code)
            } else {
                Err(Flow::Exit(2))
            });
        }
    };
    let outer = shell.state.source.replace(name.clone());
    let ran = shell.evaluate(&String::from_utf8_lossy(&content), name, place);
    shell.state.source = outer;

    Some(match ran {
        Err(Flow::Return(code)) => Ok(code),
        other => other,
    })
}

/// A task that stops asks each of its programs to end, so a script need not pass a signal on.
fn trap(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let (action, events) = args.split_first()?;
    for event in events {
        match event.trim_start_matches("SIG") {
            "EXIT" | "0" => shell.state.exit_trap = Some(action.clone()).filter(|it| it != "-"),
            "TERM" | "INT" | "HUP" | "QUIT" | "1" | "2" | "3" | "15" => {}
            _ => return None,
        }
    }
    Some(Ok(0))
}

fn wait(shell: &mut Shell<'_>, args: &[String], place: Place) -> Option<Ran> {
    let numbers: Option<Vec<u32>> = args.iter().map(|text| text.parse().ok()).collect();
    let numbers = numbers?;
    if place == Place::Last {
        shell.system.enter_last_loop();
    }

    let is_wanted = |job: &mut u32| numbers.is_empty() || numbers.contains(job);
    let mut code = 0;
    for job in Vec::from_iter(shell.jobs.extract_if(.., is_wanted)) {
        code = match shell.sleeps.remove(&job) {
            Some(end) => {
                shell.system.sleep(end.saturating_sub(shell.system.now()));
                0
            }
            None => shell.system.wait(job).code,
        };
    }
    Some(Ok(if numbers.is_empty() { 0 } else { code }))
}
