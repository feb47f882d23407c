//! The utilities that print and filter text.
use regex_lite::{Captures, Regex, RegexBuilder};

use super::{Options, Utility};
use crate::Refusal;
use crate::escapes::{Escapes, unescaped_bytes};
use crate::limits::PIPE_BYTES_MAX;
use crate::posix::{self, Syntax};
use crate::process::has_zone_file;
use crate::run::{Place, Ran, Shell};

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "echo" => echo,
        "printf" => printf,
        "cat" => cat,
        "grep" => grep,
        "envsubst" => substitute_variables,
        "seq" => seq,
        "date" => date,
        "printenv" => print_variables,
        "hostname" => |shell, args, _| {
            let name = shell.variable("HOSTNAME").unwrap_or("localhost").to_owned();
            args.is_empty().then(|| shell.print(name + "\n"))
        },
        // Scripts only choose downloads and system packages by these, and often fail for other answers.
        "arch" => |shell, _, _| Some(shell.print("x86_64\n")),
        "uname" => |shell, args, _| match args.concat().as_str() {
            "" | "-s" => Some(shell.print("Linux\n")),
            "-m" => Some(shell.print("x86_64\n")),
            _ => None,
        },
        "nproc" => |shell, _, _| Some(shell.print("1\n")),
        _ => return None,
    })
}

/// The `sh` of Debian's images always replaces escapes, and Bash and BusyBox only with `-e`.
fn echo(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let is_option = |arg: &&String| match arg.as_str() {
        "-e" | "-E" | "-ne" | "-en" => !shell.is_dash(),
        other => other == "-n",
    };
    let (options, words) = args.split_at(args.iter().take_while(is_option).count());
    let (options, text) = (options.concat(), words.join(" "));

    let mut bytes = text.clone().into_bytes();
    if options.contains('e') || !(shell.state.is_bash || shell.is_busybox()) {
        if text.contains(r"\c") {
            return None;
        }
        bytes = unescaped_bytes(&text, Escapes::Echo);
    }
    bytes.extend((!options.contains('n')).then_some(b'\n'));
    Some(shell.print(bytes))
}

fn print_variables(shell: &mut Shell<'_>, names: &[String], _: Place) -> Option<Ran> {
    if names.first()?.starts_with('-') {
        return None;
    }
    let env = shell.state.env();
    let values = Vec::from_iter(names.iter().filter_map(|name| env.get(name)));
    let lines = String::from_iter(values.iter().map(|value| format!("{value}\n")));
    let code = u8::from(values.len() < names.len());
    Some(shell.print(lines).map(|written| written.max(code)))
}

fn printf(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let args = args.strip_prefix(&["--".to_owned()]).unwrap_or(args);
    let (format, mut values) = args.split_first().filter(|(format, _)| *format != "-v")?;
    let (format, mut text) = (unescaped_bytes(format, Escapes::Format), Vec::new());

    loop {
        let (mut chars, before) = (format.iter().copied(), values.len());
        while let Some(c) = chars.next() {
            match Some(c).filter(|c| *c == b'%').and_then(|_| chars.next()) {
                Some(b'%') | None => text.push(c),
                Some(b's') => text.extend(values.split_off_first().map_or("", |it| it).bytes()),
                Some(b'd') => {
                    let digits = values
                        .split_off_first()
                        .filter(|it| !it.is_empty())
                        .map_or("0", |it| it);
                    // Other spellings mean other bases.
                    digits
                        .parse::<i64>()
                        .ok()
                        .filter(|it| it.to_string() == digits)?;
                    text.extend(digits.bytes());
                }
                Some(_) => return None,
            }
        }

        if values.is_empty() || values.len() == before || text.len() > PIPE_BYTES_MAX {
            return Some(shell.print(text));
        }
    }
}

/// Returns the content of the files, or of standard input. The error is an exit code.
pub(super) fn input(shell: &mut Shell<'_>, utility: &str, names: &[&str]) -> Result<Vec<u8>, u8> {
    let mut data = Vec::new();
    for name in if names.is_empty() { &["-"] } else { names } {
        data.extend(match *name {
            "-" | "/dev/stdin" => shell.read_all(),
            "/dev/null" => Vec::new(),
            _ => (shell.system.read(&shell.path(name)))
                .map_err(|error| shell.complain(format_args!("{utility}: {name}: {error}")))?,
        });
    }
    Ok(data)
}

fn cat(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let names = Options::parse(args, "")?.operands;
    let (mut data, mut code) = (Vec::new(), 0);
    for name in if names.is_empty() { &["-"] } else { &names[..] } {
        match input(shell, "cat", &[name]) {
            Ok(content) => data.extend(content),
            Err(failure) => code = failure,
        }
    }
    Some(shell.print(data).map(|written| written.max(code)))
}

fn grep(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "q s i v x o E F")?;
    let (pattern, names) = options.operands.split_first().filter(|it| it.1.len() < 2)?;
    let mut pattern = match () {
        () if options.has("F") => regex_lite::escape(pattern),
        () if options.has("E") => posix::translate(pattern, Syntax::Extended)?,
        () => posix::translate(pattern, Syntax::Basic)?,
    }
    // Each line of the pattern is an alternative.
    .replace('\n', "|");
    if options.has("x") {
        pattern = format!("^(?:{pattern})$");
    }
    let regex = RegexBuilder::new(&pattern)
        .case_insensitive(options.has("i"))
        .build()
        .ok()?;

    let Ok(data) = input(shell, "grep", names) else {
        return Some(Ok(2));
    };
    let text = String::from_utf8_lossy(&data);
    let mut found = Vec::from_iter(text.split_terminator('\n'));
    found.retain(|line| regex.is_match(line) != options.has("v"));
    if options.has("o") {
        found = Vec::from_iter(
            found
                .iter()
                .flat_map(|it| regex.find_iter(it))
                .map(|it| it.as_str())
                .filter(|it| !it.is_empty()),
        );
    }
    Some(match found.is_empty() || options.has("q") {
        true => Ok(u8::from(found.is_empty())),
        false => shell.print(found.join("\n") + "\n"),
    })
}

/// An operand names the only variables to replace.
fn substitute_variables(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let variable = Regex::new(r"\$(?:([A-Za-z_]\w*)|\{([A-Za-z_]\w*)\})").ok()?;
    let name_of = |found: &Captures<'_>| found[0].trim_matches(['$', '{', '}']).to_owned();
    let wanted = match Options::parse(args, "")?.operands[..] {
        [] => None,
        [list] => Some(Vec::from_iter(
            variable.captures_iter(list).map(|it| name_of(&it)),
        )),
        _ => return None,
    };

    let (env, text) = (shell.state.env(), String::from_utf8(shell.read_all()).ok()?);
    let mut size = text.len();
    let text = variable.replace_all(&text, |found: &Captures<'_>| {
        let name = name_of(found);
        if size > PIPE_BYTES_MAX || wanted.as_ref().is_some_and(|it| !it.contains(&name)) {
            return found[0].to_owned();
        }
        let value = env.get(&name).cloned().unwrap_or_default();
        size += value.len();
        value
    });
    (size <= PIPE_BYTES_MAX).then(|| shell.print(text.into_owned()))
}

fn seq(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let numbers: Option<Vec<u16>> = args.iter().map(|text| text.parse().ok()).collect();
    let range = match numbers?[..] {
        [last] => 1..=last,
        [first, last] => first..=last,
        _ => return None,
    };
    Some(shell.print(String::from_iter(range.map(|number| format!("{number}\n")))))
}

/// Whether a value of `TZ` means UTC.
pub fn is_utc(zone: &str) -> bool {
    let name = zone.trim_start_matches(':').trim_start_matches("Etc/");
    matches!(
        name,
        "" | "UTC" | "UTC0" | "GMT" | "GMT0" | "/etc/localtime"
    )
}

/// It knows only UTC.
fn date(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let options = Options::parse(args, "u")?;
    let of_file = || has_zone_file(shell.system).then(|| "that of /etc/localtime".to_owned());
    let zone = shell
        .state
        .env()
        .remove("TZ")
        .or_else(of_file)
        .unwrap_or_default();
    if !is_utc(&zone) && !options.has("u") && options.operands != ["+%s"] {
        let problem = format!("the shell's 'date' does not support TZ={zone:.60}: use 'date -u'");
        return Some(shell.refuse(Refusal::Script(problem)));
    }

    let format = match options.operands[..] {
        [] => "%F %T UTC",
        [format] => format.strip_prefix('+')?,
        _ => return None,
    };

    let seconds = shell.system.now().as_secs();
    let (mut year, mut month, mut day) = (1970, 1, seconds / 86_400);
    loop {
        let is_leap = year % 4 == 0 && (year % 100 != 0 || year % 400 == 0);
        let length = match month {
            2 => 28 + u64::from(is_leap),
            4 | 6 | 9 | 11 => 30,
            _ => 31,
        };
        if day < length {
            break;
        }
        (year, month, day) = (year + month / 12, month % 12 + 1, day - length);
    }

    let mut text = format.replace("%F", "%Y-%m-%d").replace("%T", "%H:%M:%S");
    let time = [
        ("%H", seconds / 3600 % 24),
        ("%M", seconds / 60 % 60),
        ("%S", seconds % 60),
    ];
    for (name, value) in [
        ("%Y", year),
        ("%m", month),
        ("%d", day + 1),
        ("%s", seconds),
    ]
    .into_iter()
    .chain(time)
    {
        text = text.replace(name, &format!("{value:02}"));
    }
    (!text.contains('%')).then(|| shell.print(text + "\n"))
}
