//! Expands the value of an assignment.
use crate::run::{Flow, Shell};
use crate::syntax::{Part, Piece};

impl Shell<'_> {
    /// Expands the value of an assignment, in which a `~` can also follow a colon.
    pub(crate) fn assigned(&mut self, word: &[Part]) -> Result<String, Flow> {
        self.with_homes(word, 0)
    }

    /// Expands `NAME=VALUE`.
    pub(crate) fn declared(&mut self, word: &[Part]) -> Result<String, Flow> {
        let start = match word.first().map(|part| &part.piece) {
            Some(Piece::Text(text)) => text.find('=').map_or(0, |at| at + 1),
            _ => 0,
        };
        self.with_homes(word, start)
    }

    /// The value begins at the byte `start` of the first part.
    fn with_homes(&mut self, word: &[Part], start: usize) -> Result<String, Flow> {
        let mut value = String::new();
        for (index, part) in word.iter().enumerate() {
            let (Piece::Text(text), false) = (&part.piece, part.is_quoted) else {
                value += &self.text(std::slice::from_ref(part))?;
                self.check_size(value.len())?;
                continue;
            };

            for (at, c) in text.char_indices() {
                let is_home = c == '~'
                    && ((index, at) == (0, start) || text[..at].ends_with(':'))
                    && match &text[at + 1..] {
                        "" => index + 1 == word.len(),
                        rest => rest.starts_with(['/', ':']),
                    };
                match is_home {
                    true => value += self.variable("HOME").unwrap_or("/root"),
                    false => value.push(c),
                }
                self.check_size(value.len())?;
            }
        }
        Ok(value)
    }
}
