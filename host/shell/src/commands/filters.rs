//! The utilities that take parts of their input, or pass it to a command.
use super::text::input;
use super::{Options, Utility};
use crate::escapes::{Escapes, unescaped};
use crate::run::{Place, Ran, Shell};

/// The commands of a pipe run one after the other, so `yes` must end.
const YES_LINES: usize = 1000;
/// As in `xargs`, if a command has failed.
const SOME_FAILED: u8 = 123;

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "head" => |shell, args, _| take_lines(shell, args, |count, _| 0..count),
        "tail" => |shell, args, _| take_lines(shell, args, |count, all| all - count..all),
        "cut" => cut,
        "tr" => translate,
        "wc" => |shell, args, _| {
            let data = (args == ["-l"]).then(|| shell.read_all())?;
            Some(shell.print(format!(
                "{}\n",
                data.iter().filter(|byte| **byte == b'\n').count()
            )))
        },
        "xargs" => xargs,
        "yes" => |shell, args, _| {
            let line = if args.is_empty() {
                "y".to_owned()
            } else {
                args.join(" ")
            };
            (line.len() < YES_LINES).then(|| shell.print((line + "\n").repeat(YES_LINES)))
        },
        _ => return None,
    })
}

/// `range` gets the number of lines to take, and that of all lines.
fn take_lines(
    shell: &mut Shell<'_>,
    args: &[String],
    range: fn(usize, usize) -> std::ops::Range<usize>,
) -> Option<Ran> {
    let short = args
        .first()
        .and_then(|it| it.strip_prefix('-')?.parse().ok());
    let options = Options::parse(&args[usize::from(short.is_some())..], "n=")?;
    let count = match options.value("n") {
        Some(text) => text.parse().ok().filter(|_| !text.starts_with('+'))?,
        None => short.unwrap_or(10),
    };
    if options.operands.len() > 1 {
        return None;
    }

    Some(
        input(shell, "head", &options.operands).map_or_else(Ok, |data| {
            let lines = Vec::from_iter(data.split_inclusive(|byte| *byte == b'\n'));
            shell.print(lines[range(lines.len().min(count), lines.len())].concat())
        }),
    )
}

fn cut(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "d= f=")?;
    let (delimiter, fields) = (options.value("d").unwrap_or("\t"), options.value("f")?);
    let skipped = fields
        .strip_suffix('-')
        .unwrap_or(fields)
        .parse::<usize>()
        .ok()?
        .checked_sub(1)?;
    let count = if fields.ends_with('-') { usize::MAX } else { 1 };
    if delimiter.len() != 1 {
        return None;
    }

    Some(
        input(shell, "cut", &options.operands).map_or_else(Ok, |data| {
            let text = String::from_utf8_lossy(&data);
            let lines = text
                .split_terminator('\n')
                .map(|line| match line.contains(delimiter) {
                    true => {
                        Vec::from_iter(line.split(delimiter).skip(skipped).take(count))
                            .join(delimiter)
                            + "\n"
                    }
                    false => format!("{line}\n"),
                });
            shell.print(String::from_iter(lines))
        }),
    )
}

fn translate(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let (from, to) = match args {
        [option, set] if option == "-d" => (characters(set)?, Vec::new()),
        [from, to] if !to.is_empty() && (from == "-" || !from.starts_with('-')) => {
            (characters(from)?, characters(to)?)
        }
        _ => return None,
    };

    let translated = shell.read_all().into_iter().filter_map(|byte| {
        match from.iter().rposition(|known| *known == byte) {
            Some(index) => to.get(index).or(to.last()).copied(),
            None => Some(byte),
        }
    });
    Some(shell.print(Vec::from_iter(translated)))
}

/// Expands a set of `tr`.
fn characters(set: &str) -> Option<Vec<u8>> {
    let set = match set {
        "[:lower:]" => "a-z",
        "[:upper:]" => "A-Z",
        "[:space:]" => "\t-\r ",
        other => other,
    };
    let set = Some(unescaped(set, Escapes::Format))
        .filter(|set| !set.contains(['[', '\\', char::REPLACEMENT_CHARACTER]))?;

    let (mut all, mut rest) = (Vec::new(), set.as_bytes());
    loop {
        rest = match rest {
            [] => return Some(all).filter(|all| !all.is_empty()),
            [first, b'-', last, rest @ ..] => {
                all.extend(*first..=*last);
                rest
            }
            [one, rest @ ..] => {
                all.push(*one);
                rest
            }
        };
    }
}

fn xargs(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let mut end = 0;
    while let Some(option) = args.get(end).filter(|arg| arg.starts_with('-')) {
        end += if matches!(option.as_str(), "-I" | "-n") {
            2
        } else {
            1
        };
    }
    let options = Options::parse(args.get(..end)?, "r no-run-if-empty I= n=")?;
    let command = &args[end..];

    let text = String::from_utf8(shell.read_all()).ok()?;
    let lines = text.lines().map(words).collect::<Option<Vec<_>>>()?;
    let calls = match (options.value("I"), options.value("n")) {
        (Some(mark), _) => {
            let lines = text
                .lines()
                .map(str::trim_start)
                .filter(|line| !line.is_empty());
            if text.contains(['"', '\'', '\\']) || mark.is_empty() {
                return None;
            }
            lines
                .map(|line| {
                    command
                        .iter()
                        .map(|word| word.replace(mark, line))
                        .collect()
                })
                .collect()
        }
        (None, count) => {
            let (words, count) = (
                lines.concat(),
                count.map_or(Some(usize::MAX), |it| it.parse().ok()),
            );
            let mut calls = Vec::from_iter(
                words
                    .chunks(count.filter(|it| *it > 0)?)
                    .map(|part| [command, part].concat()),
            );
            if calls.is_empty() && !options.has("r no-run-if-empty") {
                calls.push(command.to_vec());
            }
            calls
        }
    };
    Some(run_all(shell, &calls, command.is_empty().then_some("echo")))
}

fn run_all(shell: &mut Shell<'_>, calls: &[Vec<String>], default: Option<&str>) -> Ran {
    let mut code = 0;
    for call in calls {
        let args = Vec::from_iter(
            default
                .map(str::to_owned)
                .into_iter()
                .chain(call.iter().cloned()),
        );
        if shell.subshell(shell.state.clone(), |shell| {
            shell.execute(&args, Place::Inner)
        })? != 0
        {
            code = SOME_FAILED;
        }
    }
    Ok(code)
}

/// Splits a line as `xargs` does. Returns `None` if a quote is not closed.
pub(super) fn words(line: &str) -> Option<Vec<String>> {
    let (mut words, mut word, mut chars) = (Vec::new(), None::<String>, line.chars());
    while let Some(c) = chars.next() {
        match c {
            ' ' | '\t' => words.extend(word.take()),
            '\\' => word.get_or_insert_default().extend(chars.next()),
            '"' | '\'' => {
                let (quoted, rest) = chars.as_str().split_once(c)?;
                word.get_or_insert_default().push_str(quoted);
                chars = rest.chars();
            }
            _ => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    Some(words)
}
