//! `sed`, with addresses and the commands `s`, `d` and `p`.
use regex_lite::Regex;

use super::text::input;
use super::{Options, Utility};
use crate::Write;
use crate::escapes::{Escapes, unescaped};
use crate::limits::PIPE_BYTES_MAX;
use crate::posix::{self, Syntax};
use crate::run::{Place, Ran, Shell};

const OUTPUT_BYTES_MAX: usize = 16 * PIPE_BYTES_MAX;

struct Command {
    first: Option<Address>,
    last: Option<Address>,
    is_negated: bool,
    action: Action,
}

enum Address {
    Number(usize),
    End,
    Match(Regex),
}

enum Action {
    Delete,
    Print,
    Substitute {
        regex: Regex,
        replacement: String,
        /// 0 stands for all matches of a line.
        count: usize,
        prints: bool,
    },
}

struct Line {
    text: String,
    number: usize,
    is_last: bool,
}

struct Parser<'a> {
    rest: &'a str,
    syntax: Syntax,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    (name == "sed").then_some(sed)
}

fn sed(shell: &mut Shell<'_>, args: &[String], _: Place) -> Option<Ran> {
    let mut options = Options::parse(args, "i n E r e=")?;
    let mut scripts = options.values("e");
    if scripts.is_empty() {
        scripts.push((!options.operands.is_empty()).then(|| options.operands.remove(0))?);
    }
    let syntax = if options.has("E r") {
        Syntax::Extended
    } else {
        Syntax::Basic
    };
    let rest = &scripts.join("\n");
    let commands = Parser { rest, syntax }.commands()?;

    if options.has("i") {
        for name in &options.operands {
            let Ok(data) = input(shell, "sed", &[name]) else {
                return Some(Ok(2));
            };
            let text = edit(&commands, str::from_utf8(&data).ok()?, &options)?;
            let path = shell.path(name);
            if let Err(error) = shell.system.write(&path, text.as_bytes(), Write::Replace) {
                return Some(Ok(shell.complain(format_args!("sed: {name}: {error}"))));
            }
        }
        return (!options.operands.is_empty()).then_some(Ok(0));
    }

    // The files are one stream of lines.
    if options.operands.is_empty() {
        options.operands.push("-");
    }
    let mut stream = Vec::new();
    for name in &options.operands {
        let Ok(data) = input(shell, "sed", &[name]) else {
            return Some(Ok(2));
        };
        if !data.is_empty() && stream.last().is_some_and(|byte| *byte != b'\n') {
            stream.push(b'\n');
        }
        stream.extend(data);
    }
    Some(shell.print(edit(&commands, str::from_utf8(&stream).ok()?, &options)?))
}

/// Returns `None` if the result could become too long.
fn edit(commands: &[Command], text: &str, options: &Options<'_>) -> Option<String> {
    let (mut output, mut in_range) = (String::new(), vec![false; commands.len()]);
    let (count, mut before_last) = (text.split_terminator('\n').count(), 0);

    'lines: for (text, number) in text.split_terminator('\n').zip(1..) {
        let (text, is_last) = (text.to_owned(), number == count);
        let mut line = Line {
            text,
            number,
            is_last,
        };
        before_last = output.len();

        for (command, in_range) in commands.iter().zip(&mut in_range) {
            if command.selects(&line, in_range) == command.is_negated {
                continue;
            }
            let prints = match &command.action {
                Action::Delete => continue 'lines,
                Action::Print => true,
                Action::Substitute {
                    regex,
                    replacement,
                    count,
                    prints,
                } => {
                    if line.text.len().saturating_mul(replacement.len()) > OUTPUT_BYTES_MAX {
                        return None;
                    }
                    let prints = *prints && regex.is_match(&line.text);
                    line.text = regex.replacen(&line.text, *count, replacement).into_owned();
                    prints
                }
            };
            if prints {
                append(&mut output, &line)?;
            }
        }
        if !options.has("n") {
            append(&mut output, &line)?;
        }
    }

    if !text.ends_with('\n') && output.len() > before_last {
        output.pop();
    }
    Some(output)
}

fn append(output: &mut String, line: &Line) -> Option<()> {
    output.extend([&line.text, "\n"]);
    (output.len() <= OUTPUT_BYTES_MAX).then_some(())
}

impl Command {
    /// `in_range` says whether an earlier line has matched the first address, and none the last one.
    fn selects(&self, line: &Line, in_range: &mut bool) -> bool {
        let was_in_range = *in_range;
        if let (true, Some(Address::Number(last))) = (was_in_range, &self.last)
            && line.number > *last
        {
            *in_range = false;
        }
        if !*in_range && self.first.as_ref().is_some_and(|it| !it.matches(line)) {
            return false;
        }

        *in_range = match &self.last {
            None => false,
            Some(Address::Number(last)) => line.number < *last,
            Some(last) => !was_in_range || !last.matches(line),
        };
        true
    }
}

impl Address {
    fn matches(&self, line: &Line) -> bool {
        match self {
            Address::Number(number) => line.number == *number,
            Address::End => line.is_last,
            Address::Match(regex) => regex.is_match(&line.text),
        }
    }
}

impl Parser<'_> {
    fn commands(&mut self) -> Option<Vec<Command>> {
        let mut commands = Vec::new();
        loop {
            self.rest = self.rest.trim_start_matches([';', '\n', ' ']);
            if self.rest.is_empty() {
                return Some(commands);
            }

            let (mut first, mut last) = (None, None);
            if self
                .rest
                .starts_with(|c: char| c.is_ascii_digit() || "$/".contains(c))
            {
                first = Some(self.address()?);
                if self.take(',') {
                    last = Some(self.address()?);
                }
            }
            let (is_negated, action) = (self.take('!'), self.action()?);
            commands.push(Command {
                first,
                last,
                is_negated,
                action,
            });

            if !(self.take(';') || self.take('\n') || self.rest.is_empty()) {
                return None;
            }
        }
    }

    fn address(&mut self) -> Option<Address> {
        if self.take('$') {
            return Some(Address::End);
        }
        if self.take('/') {
            return self.regex('/').map(Address::Match);
        }
        let rest = self.rest.trim_start_matches(|c: char| c.is_ascii_digit());
        let number = self.rest.strip_suffix(rest)?.parse().ok()?;
        self.rest = rest;
        (number > 0).then_some(Address::Number(number))
    }

    fn action(&mut self) -> Option<Action> {
        match self.next()? {
            'd' => Some(Action::Delete),
            'p' => Some(Action::Print),
            's' => {
                let delimiter = self.next()?;
                Some(Action::Substitute {
                    regex: self.regex(delimiter)?,
                    replacement: self.replacement(delimiter)?,
                    count: usize::from(!self.take('g')),
                    prints: self.take('p'),
                })
            }
            _ => None,
        }
    }

    /// An empty expression would stand for the previous one.
    fn regex(&mut self, delimiter: char) -> Option<Regex> {
        let mut text = String::new();
        loop {
            match self.next()? {
                c if c == delimiter => break,
                '\\' => match self.next()? {
                    c if c == delimiter && ".*[^$".contains(c) => return None,
                    c if c == delimiter => text.push(c),
                    c => text.extend(['\\', c]),
                },
                c => text.push(c),
            }
        }
        Regex::new(&format!("(?s){}", posix::translate(&text, self.syntax)?))
            .ok()
            .filter(|_| !text.is_empty())
    }

    fn replacement(&mut self, delimiter: char) -> Option<String> {
        let mut text = String::new();
        loop {
            match self.next()? {
                c if c == delimiter => return Some(text),
                '\\' => match self.next()? {
                    digit @ '0'..='9' => text.push_str(&format!("${{{digit}}}")),
                    '$' => text.push_str("$$"),
                    c @ ('n' | 't' | 'r') => {
                        text.push_str(&unescaped(&format!("\\{c}"), Escapes::Format))
                    }
                    c => text.push(Some(c).filter(|it| !it.is_alphabetic())?),
                },
                '&' => text.push_str("${0}"),
                '$' => text.push_str("$$"),
                c => text.push(c),
            }
        }
    }

    fn next(&mut self) -> Option<char> {
        let mut chars = self.rest.chars();
        let next = chars.next();
        self.rest = chars.as_str();
        next
    }

    /// Skips spaces, and then `wanted` if it is there.
    fn take(&mut self, wanted: char) -> bool {
        self.rest = self.rest.trim_start_matches(' ');
        self.rest.starts_with(wanted) && self.next().is_some()
    }
}
