//! Parses a word: its quotes, parameters and substitutions.
use super::{Parsed, Parser, SEPARATORS};
use crate::escapes::{Escapes, unescaped};
use crate::syntax::{Part, Piece, Word};

/// The longer ones come first.
const OPERATORS: [&str; 17] = [
    ":-", ":=", ":?", ":+", "##", "%%", ",,", "^^", "//", "-", "=", "?", "+", "#", "%", "/", ":",
];

impl Parser<'_> {
    pub(super) fn word(&mut self) -> Parsed<Word> {
        self.word_until(SEPARATORS)
    }

    pub(super) fn word_until(&mut self, ends: &str) -> Parsed<Word> {
        let mut word = Word::new();
        while let Some(c) = self.next_unless(ends) {
            match c {
                '\'' => {
                    let (text, rest) = self.rest.split_once('\'').ok_or("a quote is not closed")?;
                    self.rest = rest;
                    push(&mut word, text, true);
                }
                '"' => {
                    word.extend(self.quoted("\"", "$`\"\\")?);
                    self.next_unless("").ok_or("a quote is not closed")?;
                }
                '\\' => match self.next_unless("") {
                    Some('\n') => {}
                    escaped => push(&mut word, &escaped.unwrap_or(c).to_string(), true),
                },
                '$' if self.rest.starts_with('\'') => {
                    self.rest = &self.rest[1..];
                    let (text, rest) = self.rest.split_once('\'').ok_or("a quote is not closed")?;
                    self.rest = rest;
                    push(&mut word, &unescaped(text, Escapes::Format), true);
                }
                c => self.character(c, &mut word, false)?,
            }
        }
        Ok(word)
    }

    pub(super) fn document_text(&mut self) -> Parsed<Word> {
        self.quoted("", "$`\\")
    }

    /// Parses up to the `))` that closes an arithmetic expression.
    pub(super) fn arithmetic(&mut self) -> Parsed<Word> {
        let mut open = 0usize;
        for (index, c) in self.rest.char_indices() {
            match c {
                '(' => open += 1,
                ')' if open > 0 => open -= 1,
                ')' if self.rest[index..].starts_with("))") => {
                    let mut inner = Parser::new(&self.rest[..index], self.depth);
                    self.rest = &self.rest[index + 2..];
                    return inner.nested(Parser::document_text);
                }
                _ => {}
            }
        }
        Err("'((' is not closed".to_owned())
    }

    /// A backslash is special only before the characters of `escaped`.
    fn quoted(&mut self, ends: &str, escaped: &str) -> Parsed<Word> {
        let mut word = Word::new();
        while let Some(c) = self.next_unless(ends) {
            match self.rest.chars().next().filter(|_| c == '\\') {
                Some('\n') => self.rest = &self.rest[1..],
                Some(next) if escaped.contains(next) => {
                    push(&mut word, &self.rest[..1], true);
                    self.rest = &self.rest[1..];
                }
                _ => self.character(c, &mut word, true)?,
            }
        }
        if word.is_empty() {
            push(&mut word, "", true);
        }
        Ok(word)
    }

    /// Returns the command up to the closing '`', without the backslashes that only protect a character from it.
    fn backquoted(&mut self, is_quoted: bool) -> Parsed<String> {
        let (mut text, mut chars) = (String::new(), self.rest.chars());
        loop {
            let c = chars.next().ok_or("a '`' is not closed")?;
            match (c, chars.clone().next()) {
                ('`', _) => break,
                ('\\', Some(next)) if "$`\\".contains(next) || next == '"' && is_quoted => {
                    text.extend(chars.next());
                }
                _ => text.push(c),
            }
        }
        self.rest = chars.as_str();
        Ok(text)
    }

    fn character(&mut self, c: char, word: &mut Word, is_quoted: bool) -> Parsed<()> {
        let piece = match c {
            '$' => self.nested(|parser| parser.expansion(is_quoted))?,
            '`' => {
                let text = self.backquoted(is_quoted)?;
                Some(Piece::Substitution(Parser::new(&text, self.depth).whole()?))
            }
            _ => None,
        };
        match piece {
            Some(piece) => word.push(Part { piece, is_quoted }),
            None => push(word, c.encode_utf8(&mut [0; 4]), is_quoted),
        }
        Ok(())
    }

    /// Parses what follows a `$`. Returns `None` if that is an ordinary character.
    fn expansion(&mut self, is_quoted: bool) -> Parsed<Option<Piece>> {
        let piece = if self.take("((") {
            Piece::Arithmetic(self.arithmetic()?)
        } else if self.take("(") {
            Piece::Substitution(self.list_until(")")?)
        } else if self.take("{") {
            let piece = self.braced(is_quoted)?;
            self.take("}")
                .then_some(piece)
                .ok_or_else(|| self.unexpected())?
        } else {
            return Ok(self.name(1).map(|name| Piece::Parameter(name, None)));
        };
        Ok(Some(piece))
    }

    fn braced(&mut self, is_quoted: bool) -> Parsed<Piece> {
        let is_length = !self.rest.starts_with("#}") && self.take("#");
        let is_indirect = !self.rest.starts_with("!}") && self.take("!");
        let name = self.name(usize::MAX).ok_or_else(|| self.unexpected())?;
        let name = match is_indirect {
            true => format!("!{name}"),
            false => name + &self.index()?,
        };
        if is_length {
            return Ok(Piece::Length(name));
        }

        let Some(operator) = OPERATORS.into_iter().find(|operator| self.take(operator)) else {
            return Ok(Piece::Parameter(name, None));
        };
        // Within double quotes, a single quote in a default value is an ordinary character.
        let is_literal = is_quoted
            && operator.ends_with(['-', '=', '+'])
            && !self
                .rest
                .split('}')
                .next()
                .unwrap_or_default()
                .contains('"');
        let operand = match is_literal {
            true => self.quoted("}", "$`\"\\}")?,
            false => self.word_until("}")?,
        };
        Ok(Piece::Parameter(name, Some((operator, operand))))
    }

    fn name(&mut self, digits_max: usize) -> Option<String> {
        let run = |is_part: fn(&u8) -> bool| self.rest.bytes().take_while(is_part).count();
        let length = match self.rest.chars().next()? {
            '@' | '*' | '#' | '?' | '$' | '!' | '-' => 1,
            '0'..='9' => run(u8::is_ascii_digit).min(digits_max),
            _ => run(|byte| byte.is_ascii_alphanumeric() || *byte == b'_'),
        };

        let (name, rest) = self.rest.split_at(length);
        self.rest = rest;
        (length > 0).then(|| name.to_owned())
    }

    fn take(&mut self, text: &str) -> bool {
        let rest = self.rest.strip_prefix(text);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn next_unless(&mut self, ends: &str) -> Option<char> {
        let c = self.rest.chars().next().filter(|c| !ends.contains(*c))?;
        self.rest = &self.rest[c.len_utf8()..];
        Some(c)
    }
}

pub(super) fn push(word: &mut Word, text: &str, is_quoted: bool) {
    match word.last_mut() {
        Some(Part {
            piece: Piece::Text(last),
            is_quoted: was_quoted,
        }) if *was_quoted == is_quoted => last.push_str(text),
        _ => word.push(Part {
            piece: Piece::Text(text.to_owned()),
            is_quoted,
        }),
    }
}
