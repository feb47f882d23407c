//! Evaluates `$(( … ))`.
use crate::Shell;
use crate::limits::NESTING_MAX;

/// The binary operators, from the lowest precedence to the highest.
const LEVELS: [&[&str]; 6] = [
    &["||"],
    &["&&"],
    &["==", "!="],
    &["<=", ">=", "<", ">"],
    &["+", "-"],
    &["*", "/", "%"],
];

struct Evaluator<'a, 'b> {
    shell: &'a mut Shell<'b>,
    rest: &'a str,
    depth: usize,
}

/// Returns `None` for an invalid or unsupported expression.
pub(crate) fn evaluate(shell: &mut Shell<'_>, text: &str) -> Option<i64> {
    let mut evaluator = Evaluator {
        shell,
        rest: text,
        depth: 0,
    };
    let value = evaluator.binary(0)?;
    evaluator.rest.trim().is_empty().then_some(value)
}

impl<'a> Evaluator<'a, '_> {
    fn binary(&mut self, level: usize) -> Option<i64> {
        let Some(operators) = LEVELS.get(level) else {
            self.depth += 1;
            let value = (self.depth <= NESTING_MAX).then(|| self.operand())?;
            self.depth -= 1;
            return value;
        };

        let mut left = self.binary(level + 1)?;
        while let Some(operator) = operators.iter().find(|operator| self.eat(operator)) {
            let right = self.binary(level + 1)?;
            left = match *operator {
                "||" => (left != 0 || right != 0).into(),
                "&&" => (left != 0 && right != 0).into(),
                "==" => (left == right).into(),
                "!=" => (left != right).into(),
                "<=" => (left <= right).into(),
                ">=" => (left >= right).into(),
                "<" => (left < right).into(),
                ">" => (left > right).into(),
                "+" => left.wrapping_add(right),
                "-" => left.wrapping_sub(right),
                "*" => left.wrapping_mul(right),
                "/" => left.checked_div(right)?,
                _ => left.checked_rem(right)?,
            };
        }
        Some(left)
    }

    fn operand(&mut self) -> Option<i64> {
        for (operator, step) in [("++", 1), ("--", -1)] {
            if self.eat(operator) {
                let name = self.token();
                return self.assign(name, self.variable(name)?.wrapping_add(step));
            }
        }
        if self.eat("(") {
            return self.binary(0).filter(|_| self.eat(")"));
        } else if self.eat("-") {
            return Some(self.binary(LEVELS.len())?.wrapping_neg());
        } else if self.eat("!") {
            return Some((self.binary(LEVELS.len())? == 0).into());
        }

        let name = self.token();
        if !crate::syntax::is_name(name) {
            return number(name);
        }
        let old = self.variable(name)?;
        match () {
            () if self.eat("++") => self.assign(name, old.wrapping_add(1)).and(Some(old)),
            () if self.eat("--") => self.assign(name, old.wrapping_sub(1)).and(Some(old)),
            () if self.eat("+=") => self.assign_next(name, |value| old.wrapping_add(value)),
            () if self.eat("-=") => self.assign_next(name, |value| old.wrapping_sub(value)),
            () if !self.rest.starts_with("==") && self.eat("=") => self.assign_next(name, |it| it),
            () => Some(old),
        }
    }

    fn assign_next(&mut self, name: &str, combine: impl Fn(i64) -> i64) -> Option<i64> {
        let value = self.binary(0)?;
        self.assign(name, combine(value))
    }

    fn assign(&mut self, name: &str, value: i64) -> Option<i64> {
        self.shell.set(name, value.to_string());
        Some(value)
    }

    fn variable(&self, name: &str) -> Option<i64> {
        match self.shell.parameter(name).as_deref().map(str::trim) {
            None | Some("") => Some(0),
            Some(text) => number(text),
        }
    }

    fn token(&mut self) -> &'a str {
        let text = self.rest.trim_start();
        self.rest = text.trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        &text[..text.len() - self.rest.len()]
    }

    fn eat(&mut self, text: &str) -> bool {
        self.rest = self.rest.trim_start();
        let rest = self.rest.strip_prefix(text);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }
}

fn number(text: &str) -> Option<i64> {
    let radix = if text.starts_with('0') { 8 } else { 10 };
    i64::from_str_radix(text, radix).ok()
}
