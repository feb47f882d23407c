//! Splits a command line into words, with the quotes and backslashes of a POSIX shell.
//!
//! No shell reads the `command` of a service, so [`split`] knows no comments and no operators. A shell
//! does read the test of a health check, so [`tokens`] knows both.
use std::iter::Peekable;
use std::str::Chars;

const BLANKS: &str = " \t\n";
const OPERATORS: &str = "|&;<>()";

/// A part of a command line for a shell.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Token {
    Word(String),
    /// Such as `||` or `>`. The number in `2>` is left out, and a line break is a `;`.
    Operator(String),
}

/// Splits `text` into words. `#` is an ordinary character. Returns `None` if a quote is not closed, or
/// if the text ends with a backslash.
pub fn split(text: &str) -> Option<Vec<String>> {
    let mut chars = text.chars().peekable();
    let mut words = Vec::new();

    while chars.peek().is_some() {
        if chars.next_if(|c| BLANKS.contains(*c)).is_none() {
            words.extend(word(&mut chars, "")?);
        }
    }
    Some(words)
}

/// Like [`split`], as a shell reads the text.
pub(crate) fn tokens(text: &str) -> Option<Vec<Token>> {
    let mut chars = text.trim().chars().peekable();
    let mut tokens = Vec::new();

    while let Some(&next) = chars.peek() {
        if next == '#' {
            while chars.next_if(|c| *c != '\n').is_some() {}
        } else if BLANKS.contains(next) {
            chars.next();
            if next == '\n' && matches!(tokens.last(), Some(Token::Word(_))) {
                tokens.push(Token::Operator(";".to_owned()));
            }
        } else if OPERATORS.contains(next) {
            let operator = std::iter::from_fn(|| chars.next_if(|c| OPERATORS.contains(*c)));
            tokens.push(Token::Operator(operator.collect()));
        } else if let Some(word) = word(&mut chars, OPERATORS)? {
            let is_descriptor = matches!(word.as_str(), "1" | "2") && chars.peek() == Some(&'>');
            if !is_descriptor {
                tokens.push(Token::Word(word));
            }
        }
    }
    Some(tokens)
}

/// Reads up to a blank or one of `ends`. The inner `None` means that only a line was continued.
fn word(chars: &mut Peekable<Chars>, ends: &str) -> Option<Option<String>> {
    let mut word = String::new();
    let mut has_quotes = false;

    while let Some(c) = chars.next_if(|c| !BLANKS.contains(*c) && !ends.contains(*c)) {
        match c {
            '\'' | '"' => {
                has_quotes = true;
                quoted(chars, c, &mut word)?;
            }
            '\\' => word.extend(Some(chars.next()?).filter(|c| *c != '\n')),
            c => word.push(c),
        }
    }
    Some((has_quotes || !word.is_empty()).then_some(word))
}

/// Adds the text up to the closing `quote` to `word`.
fn quoted(chars: &mut Peekable<Chars>, quote: char, word: &mut String) -> Option<()> {
    loop {
        match chars.next()? {
            c if c == quote => return Some(()),
            '\\' if quote == '"' => match chars.next()? {
                '\n' => {}
                c @ ('$' | '`' | '"' | '\\') => word.push(c),
                c => word.extend(['\\', c]),
            },
            c => word.push(c),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_has_quotes_but_no_comments() {
        for (text, expected) in [
            (
                "--colour #ff8800 --size 3",
                &["--colour", "#ff8800", "--size", "3"][..],
            ),
            ("#a\n# b", &["#a", "#", "b"]),
            (" a'b c'\t\"\" d\\ e ", &["ab c", "", "d e"]),
            (r#""a\"\$\d" 'b\'"#, &[r#"a"$\d"#, r"b\"]),
            ("a \\\n b\\\nc", &["a", "bc"]),
            ("a|b ;", &["a|b", ";"]),
            ("", &[]),
        ] {
            assert_eq!(split(text).unwrap(), expected, "{text}");
        }

        for unclosed in ["'a", "\"a\\\"", "a\\"] {
            assert_eq!(split(unclosed), None, "{unclosed}");
        }
    }
}
