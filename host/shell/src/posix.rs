//! Translates the regular expressions of `sed` and `grep` to the syntax of `regex_lite`.
//!
//! One difference remains: of several alternatives, the first that matches wins, and not the longest.

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Syntax {
    Basic,
    Extended,
}

/// The letters that mean the same after a backslash in both syntaxes.
const ESCAPES: &str = "bBnrsStwW<>";
/// A basic expression needs a backslash before these to make them operators.
const OPERATORS: &str = "(){}|+?";

/// Returns `None` for an expression that would mean something else.
pub(crate) fn translate(text: &str, syntax: Syntax) -> Option<String> {
    let (mut result, mut rest) = (String::new(), text);
    let (mut is_start, mut is_repeated) = (true, false);

    while let Some(first) = take(&mut rest) {
        let is_escaped = first == '\\';
        let c = if is_escaped { take(&mut rest)? } else { first };
        let is_special = match (c, syntax) {
            (_, Syntax::Extended) => !is_escaped && "(){}|+?*.[^$".contains(c),
            _ if OPERATORS.contains(c) => is_escaped,
            _ if is_escaped => false,
            ('^', _) => is_start && !result.ends_with('^'),
            ('$', _) => rest.is_empty() || rest.starts_with(r"\)") || rest.starts_with(r"\|"),
            ('*', _) => !is_start,
            _ => ".[".contains(c),
        };

        match c {
            // In other dialects, this takes the shortest match.
            '?' if is_special && is_repeated => return None,
            '[' if is_special => result.push_str(&bracket(&mut rest)?),
            _ if is_special => result.push(c),
            _ if is_escaped && ESCAPES.contains(c) => result.extend(['\\', c]),
            _ if is_escaped && (c.is_alphanumeric() || c == '`' || c == '\'') => return None,
            _ => result.push_str(&regex_lite::escape(&c.to_string())),
        }
        is_start = is_special && "(|^".contains(c);
        is_repeated = is_special && "*+?}".contains(c);
    }
    Some(result)
}

/// Reads a bracket expression after its `[`. A backslash is an ordinary character there, except in `\n`, `\r` and `\t`.
fn bracket(rest: &mut &str) -> Option<String> {
    let mut result = "[".to_owned();
    if rest.starts_with('^') {
        result.extend(take(rest));
    }

    let empty = result.len();
    loop {
        match take(rest)? {
            ']' if result.len() > empty => return Some(result + "]"),
            '[' if rest.starts_with(':') => {
                let (name, after) = rest.split_once(":]")?;
                result.extend(["[", name, ":]"]);
                *rest = after;
            }
            '[' if rest.starts_with(['.', '=']) => return None,
            '\\' if rest.starts_with(['n', 'r', 't']) => result.push('\\'),
            c @ ('[' | ']' | '\\' | '&' | '~' | '^') => result.extend(['\\', c]),
            c => result.push(c),
        }
    }
}

fn take(rest: &mut &str) -> Option<char> {
    let mut chars = rest.chars();
    let next = chars.next();
    *rest = chars.as_str();
    next
}
