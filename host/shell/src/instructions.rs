//! Expands the words of the instructions of a Dockerfile, which can run no command.
use crate::{Shell, parse};

/// Characters for private use, which stand in for those that would start a command.
const HIDDEN_DOLLAR: char = '\u{e000}';
const HIDDEN_BACKQUOTE: char = '\u{e001}';

impl Shell<'_> {
    /// Removes the quotes of a word and expands its variables, as an instruction of a Dockerfile does.
    pub fn expand_word(&mut self, text: &str) -> Option<String> {
        self.expand_parsed(parse::single_word(&without_substitutions(text)))
    }

    /// Returns the paths that match a pattern, or else the pattern itself.
    pub fn matching_paths(&self, pattern: &str) -> Vec<String> {
        self.file_names(&crate::pattern::Field::of(pattern, false))
    }

    /// Expands the variables of a text in which quotes are ordinary characters.
    pub fn expand_document(&mut self, text: &str) -> Option<String> {
        self.expand_parsed(parse::document(&without_substitutions(text)))
    }

    fn expand_parsed(&mut self, word: Result<crate::syntax::Word, String>) -> Option<String> {
        let mut word = word.ok()?;
        word.insert(0, parse::single_word("''").ok()?.pop()?);
        let text = self.text(&word).ok()?;
        Some(
            text.replace(HIDDEN_DOLLAR, "$")
                .replace(HIDDEN_BACKQUOTE, "`"),
        )
    }
}

fn without_substitutions(text: &str) -> String {
    let hidden = |rest: char| String::from_iter([HIDDEN_DOLLAR, rest]);
    text.replace("$(", &hidden('('))
        .replace("$'", &hidden('\''))
        .replace('`', &HIDDEN_BACKQUOTE.to_string())
}
