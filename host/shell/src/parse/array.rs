//! Parses the assignment of an array, and the index of an element.
use super::{Parsed, Parser};
use crate::syntax::{Array, is_name};

impl Parser<'_> {
    /// Consumes nothing if the next command is another one.
    pub(super) fn array(&mut self) -> Parsed<Option<Array>> {
        let start = self.rest;
        let is_local = self.keyword("local") || self.keyword("declare");
        if is_local || self.keyword("readonly") {
            self.keyword("-a");
        }
        self.skip_blanks();

        let after = self
            .rest
            .trim_start_matches(|c: char| c.is_ascii_alphanumeric() || c == '_');
        let name = &self.rest[..self.rest.len() - after.len()];
        let appends = after.starts_with('+');
        let Some(rest) = after[usize::from(appends)..]
            .strip_prefix("=(")
            .filter(|_| is_name(name))
        else {
            self.rest = start;
            return Ok(None);
        };
        self.rest = rest;

        let mut words = Vec::new();
        while {
            self.skip_lines()?;
            !self.eat(")")
        } {
            if self.is_at_separator() || self.rest.starts_with('[') {
                return Err(self.unexpected());
            }
            words.push(self.word()?);
        }
        Ok(Some(Array {
            name: name.to_owned(),
            words,
            appends,
            is_local,
        }))
    }

    /// Returns `[@]`, `[*]`, `[NUMBER]` or `[NAME]`, or an empty text.
    pub(super) fn index(&mut self) -> Parsed<String> {
        let Some((index, rest)) = self
            .rest
            .strip_prefix('[')
            .and_then(|it| it.split_once(']'))
        else {
            return Ok(String::new());
        };
        let index = index
            .strip_prefix('$')
            .filter(|it| is_name(it))
            .unwrap_or(index);
        if !(matches!(index, "@" | "*") || is_name(index) || index.parse::<i32>().is_ok()) {
            return Err(self.unexpected());
        }
        self.rest = rest;
        Ok(format!("[{index}]"))
    }
}
