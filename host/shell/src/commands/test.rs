//! `test`, `[` and `[[`.
use super::Utility;
use crate::limits::NESTING_MAX;
use crate::pattern::Field;
use crate::run::{Ran, Shell};
use crate::syntax::{Word, is_name};
use crate::{FileKind, Refusal};

const BINARY: [&str; 12] = [
    "=", "==", "!=", "=~", "<", ">", "-eq", "-ne", "-lt", "-le", "-gt", "-ge",
];

struct Test<'a, 'b> {
    shell: &'a Shell<'b>,
    rest: &'a [Field],
    /// Whether an operand was no number. The test then fails, with or without `!`.
    is_invalid: bool,
    brackets: Brackets,
    /// The groups of the last `=~`.
    groups: Option<Vec<String>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Brackets {
    Single,
    Double,
}

pub(super) fn find(name: &str) -> Option<Utility> {
    Some(match name {
        "test" => |shell, args, _| plain_test(shell, args),
        "[" => |shell, args, _| plain_test(shell, args.strip_suffix(&["]".to_owned()])?),
        _ => return None,
    })
}

fn plain_test(shell: &mut Shell<'_>, args: &[String]) -> Option<Ran> {
    if args.iter().skip(1).rev().skip(1).any(|arg| arg == "==") && shell.is_dash() {
        shell.complain("[: ==: unexpected operator");
        return Some(Ok(2));
    }

    let fields = Vec::from_iter(args.iter().map(|arg| Field::of(arg, true)));
    let code = evaluate(shell, &fields, Brackets::Single);

    // An unset variable without quotes leaves an operator alone. Scripts rely on that being false.
    let lacks_operand = args.iter().any(|arg| BINARY.contains(&arg.as_str()));
    code.or(lacks_operand.then_some(2)).map(Ok)
}

pub(crate) fn extended_test(shell: &mut Shell<'_>, words: &[Word]) -> Ran {
    let fields: Result<Vec<_>, _> = words.iter().map(|word| shell.field(word)).collect();
    let fields = fields?;
    evaluate(shell, &fields, Brackets::Double)
        .map(Ok)
        .unwrap_or_else(|| {
            let test = Vec::from_iter(fields.iter().map(Field::text)).join(" ");
            shell.refuse(Refusal::Usage(
                "[[".to_owned(),
                format!("[[ {test:.120} ]]"),
            ))
        })
}

fn evaluate(shell: &mut Shell<'_>, fields: &[Field], brackets: Brackets) -> Option<u8> {
    let mut test = Test {
        shell,
        rest: fields,
        is_invalid: false,
        brackets,
        groups: None,
    };
    let holds = !fields.is_empty() && test.any(0)?;
    let code = if test.is_invalid { 2 } else { u8::from(!holds) };
    let is_complete = test.rest.is_empty();

    if let Some(groups) = test.groups {
        shell.set_array("BASH_REMATCH", &groups);
    }
    is_complete.then_some(code)
}

impl Test<'_, '_> {
    fn any(&mut self, depth: usize) -> Option<bool> {
        let mut holds = self.all(depth)?;
        while self.eat("-o") || self.eat("||") {
            let was_invalid = self.is_invalid;
            let is_decided = holds;
            holds |= self.all(depth)?;
            self.is_invalid = if is_decided {
                was_invalid
            } else {
                self.is_invalid
            };
        }
        Some(holds)
    }

    fn all(&mut self, depth: usize) -> Option<bool> {
        let mut holds = self.primary(depth)?;
        while self.eat("-a") || self.eat("&&") {
            holds &= self.primary(depth)?;
        }
        Some(holds)
    }

    fn primary(&mut self, depth: usize) -> Option<bool> {
        if let [left, operator, right, rest @ ..] = self.rest
            && BINARY.contains(&operator.text().as_str())
        {
            self.rest = rest;
            return self.binary(&left.text(), &operator.text(), right);
        }

        let (first, rest) = self.rest.split_first().filter(|_| depth < NESTING_MAX)?;
        self.rest = rest;
        match (first.text().as_str(), rest) {
            (text, []) => Some(!text.is_empty()),
            ("!", _) => Some(!self.primary(depth + 1)?),
            ("(", _) => self.any(depth + 1).filter(|_| self.eat(")")),
            (option, [operand, rest @ ..]) if option.len() == 2 && option.starts_with('-') => {
                self.rest = rest;
                self.unary(option, &operand.text())
            }
            (text, _) => Some(!text.is_empty()),
        }
    }

    fn unary(&self, option: &str, operand: &str) -> Option<bool> {
        let (system, path) = (&self.shell.system, self.shell.path(operand));
        let kind = || {
            system
                .kind(&path)
                .filter(|_| self.shell.operand(operand).is_ok())
        };
        Some(match option {
            "-z" => operand.is_empty(),
            "-n" => !operand.is_empty(),
            "-v" => self.shell.variable(operand).is_some(),
            "-e" | "-r" | "-w" => kind().is_some(),
            "-x" => kind().is_some() || system.has_program(crate::path::file_name(operand)),
            "-f" => kind() == Some(FileKind::File),
            "-d" => kind() == Some(FileKind::Folder),
            "-s" => kind().is_some() && !system.read(&path).is_ok_and(|it| it.is_empty()),
            "-L" | "-h" => system.is_link(&path),
            "-S" | "-p" | "-t" => false,
            _ => return None,
        })
    }

    fn binary(&mut self, left: &str, operator: &str, right: &Field) -> Option<bool> {
        let text = right.text();
        let is_equal = || {
            if right.has_wildcard() {
                right.matches(left)
            } else {
                left == text
            }
        };
        match operator {
            "=" | "==" => return Some(is_equal()),
            "!=" => return Some(!is_equal()),
            "=~" => {
                let found = right.regex()?.captures(left);
                let groups = found.iter().flat_map(|all| all.iter());
                self.groups = Some(Vec::from_iter(
                    groups.map(|it| it.map_or("", |it| it.as_str()).to_owned()),
                ));
                return Some(found.is_some());
            }
            "<" => return Some(left < text.as_str()),
            ">" => return Some(left > text.as_str()),
            _ => {}
        }

        let (Some(left), Some(right)) = (self.number(left), self.number(&text)) else {
            self.is_invalid = true;
            return Some(false);
        };
        Some(match operator {
            "-eq" => left == right,
            "-ne" => left != right,
            "-lt" => left < right,
            "-le" => left <= right,
            "-gt" => left > right,
            _ => left >= right,
        })
    }

    /// Double brackets calculate, so a name stands for its variable, and nothing for 0.
    fn number(&self, text: &str) -> Option<i64> {
        let text = text.trim();
        if self.brackets == Brackets::Single || !(text.is_empty() || is_name(text)) {
            return text.parse().ok();
        }
        let value = self.shell.parameter(text).filter(|it| !it.is_empty());
        value.map_or(Some(0), |it| it.trim().parse().ok())
    }

    fn eat(&mut self, text: &str) -> bool {
        let is_next = self.rest.first().is_some_and(|first| first.text() == text);
        self.rest = &self.rest[usize::from(is_next)..];
        is_next
    }
}
